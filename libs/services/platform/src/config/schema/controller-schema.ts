import { isValidEndpointPattern } from '@etcd-kloset/etcd';
import * as z from 'zod';
import { ENDPOINT_PATTERN_RULE, labelsSchema } from '../definition-schema.ts';
import { findUrlProblem } from './api-schema.ts';
import { choiceSchema, filePathSchema, textSchema, integerSchema, booleanSchema } from './scalars.ts';

const LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;

const kubeconfigFileSchema = (description: string) => filePathSchema().optional().meta({ description });

const rule = z.strictObject({
  namespaces: z
    .array(
      textSchema({
        pattern: /^[a-z0-9*-]{1,63}$/,
        patternMessage: 'is not a namespace name, optionally with the wildcard `*`',
      }),
    )
    .min(1)
    .max(1000)
    .meta({ description: 'The namespaces that the rule applies to. `*` is a wildcard.' }),
  clusters: z
    .array(textSchema())
    .min(1)
    .optional()
    .meta({ description: 'Limits the rule to these entries of `controller.clusters`. Default: all.' }),
  stores: z
    .array(textSchema({ maxLength: 40 }))
    .min(1)
    .meta({ description: 'The stores that clusters in these namespaces may be backed up to.' }),
  allowedEndpoints: z
    .array(
      textSchema({
        maxLength: 230,
        findProblem: (pattern) =>
          isValidEndpointPattern(pattern.replaceAll('{namespace}', 'shop'))
            ? undefined
            : ENDPOINT_PATTERN_RULE,
      }),
    )
    .max(100)
    .default([])
    .meta({
      description:
        'Addresses that clusters in these namespaces may use besides the Services of their own namespace: host names with `*` and `{namespace}`, IP addresses and CIDR ranges, each with an optional `:PORT`.',
    }),
  maxClusters: integerSchema(1, 100_000).prefault(250).meta({
    description: 'How many clusters each of these namespaces may declare.',
  }),
  allowRestores: booleanSchema().prefault(false).meta({
    description: 'Whether these namespaces may restore their own clusters with a `RestoreRun`.',
  }),
  allowAcceptRetention: booleanSchema().optional().meta({
    description:
      'Whether these namespaces may release the restore points that an incident of their own clusters holds. Default: no.',
  }),
  inheritBackups: z
    .array(textSchema({ pattern: /^[0-9a-f-]{36}$/, patternMessage: 'is not the UID of a namespace' }))
    .max(1000)
    .default([])
    .meta({
      description:
        'The UIDs of namespaces that may use the backups of an earlier namespace with their name, or backups with other `labels`.',
    }),
  labels: labelsSchema.default({}).meta({
    description: 'Labels that are forced onto every cluster in these namespaces.',
  }),
  retentions: z
    .array(textSchema({ maxLength: 63 }))
    .max(100)
    .default([])
    .meta({
      description:
        'The values that resources in these namespaces may use for `retention`. The value becomes the label `etcd-kloset.io/retention`, which `stores.NAME.retentionFor` can select.',
    }),
});

const KINDS = [
  'kamaji',
  'hypershift',
  'etcd-druid',
  'k0smotron',
  'vcluster',
  'etcd-operator',
  'cozystack-etcd-operator',
  'aenix-etcd-operator',
  'statefulset',
] as const;

const discovery = z.strictObject({
  kind: choiceSchema(KINDS).meta({ description: 'The product that hosts the control planes.' }),
  selector: textSchema()
    .optional()
    .meta({ description: 'A label selector, as for `kubectl get --selector`.' }),
  spec: z.record(z.string(), z.unknown()).meta({
    description:
      'The `spec` of each generated `BackupTarget` apart from endpoints and certificates, such as `store` and `schedule`.',
  }),
});

const restores = z.strictObject({
  enabled: booleanSchema()
    .prefault(false)
    .meta({ description: 'Whether the controller executes `RestoreRun` resources.' }),
  image: textSchema()
    .optional()
    .meta({ description: 'The image of the Jobs. It must contain `etcd-kloset` and `etcdutl`.' }),
  imagePullSecrets: z.array(textSchema()).max(20).prefault([]).meta({
    description: 'Secrets for pulling that image, in the namespace of the `RestoreRun`.',
  }),
  apiUrl: textSchema({ findProblem: findUrlProblem }).optional().meta({
    description: 'The URL at which the Jobs reach the API. Default: `controller.apiUrl`.',
  }),
  jobMemory: textSchema({
    pattern: /^[1-9]\d{0,6}[MG]i$/,
    patternMessage: 'is not a quantity such as 512Mi or 2Gi',
  })
    .prefault('1Gi')
    .meta({ description: 'The memory limit of each Job.' }),
});

export const controllerSchema = z
  .strictObject({
    apiUrl: textSchema({ findProblem: findUrlProblem })
      .prefault('http://127.0.0.1:8080')
      .meta({ description: 'The URL of the API.' }),
    apiKeyFile: filePathSchema().optional().meta({ description: 'The API key of the controller.' }),
    apiPublicKeyFile: filePathSchema().optional().meta({
      description:
        'The public key of `api.tls.signingKeyFile`. The controller and its Jobs trust it in addition to the system’s CAs.',
    }),
    kubeconfigFile: kubeconfigFileSchema(
      'A kubeconfig for the cluster that the services run in. Default: the in-cluster configuration.',
    ),
    bindRoles: z.array(textSchema()).max(10).prefault([]).meta({
      description:
        'ClusterRoles that the controller binds to itself in a namespace that denies it a request. The chart sets this, with an admission policy that limits the namespaces.',
    }),
    clusterDomain: textSchema({
      pattern: /^([a-z0-9-]{1,63}\.)*[a-z][a-z0-9-]*$/,
      patternMessage: 'is not a DNS domain',
    })
      .prefault('cluster.local')
      .meta({ description: 'The DNS domain of the Kubernetes cluster that the services run in.' }),
    clusters: z
      .record(
        z.string().regex(LABEL, 'has an invalid name: use only lower-case letters, digits and dashes'),
        z.strictObject({
          kubeconfigFile: kubeconfigFileSchema('Its kubeconfig. Default: `controller.kubeconfigFile`.'),
        }),
      )
      .optional()
      .meta({
        description:
          'The Kubernetes clusters whose resources the controller watches. Declared clusters are named `NAME.namespace.resource`. Default: only the cluster that the services run in, without `NAME`.',
      }),
    rules: z.array(rule).max(1000).prefault([]).meta({
      description:
        'Which namespaces may declare clusters, and which stores and addresses they may use. The first matching rule applies.',
    }),
    restores: restores.prefault({}).meta({ description: 'Restores of hosted control planes.' }),
    discover: z
      .array(discovery)
      .max(100)
      .prefault([])
      .meta({ description: 'Hosted control planes for which a `BackupTarget` is created automatically.' }),
  })
  .meta({
    description: 'Settings of the `controller`, which registers clusters that Kubernetes resources declare.',
  });
