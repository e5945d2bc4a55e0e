import path from 'node:path';
import { CHART, helmTemplate, replaceHelmReleaseNames } from '@etcd-kloset/testing';
import { parseAllDocuments } from 'yaml';
import { type KubeObject } from './kube-object.ts';
import { type Kustomization } from './kustomize.ts';

/** The objects that the chart renders for one set of values. */
export interface ChartVariant extends Kustomization {
  /** The kustomization in k8s/ that should produce the same objects. */
  readonly overlay: string | undefined;
  /** The same objects with the names that they have in k8s/. */
  readonly plain: readonly KubeObject[];
}

interface Choice {
  readonly overlay?: string;
  /** File names in charts/etcd-kloset/examples. */
  readonly examples?: readonly string[];
  readonly values?: object;
}

/** Values that turn on many options at once. */
const EVERYTHING = {
  commonLabels: { 'example.net/owner': 'platform' },
  readinessProbe: { periodSeconds: 3 },
  image: { repository: 'registry.example.net/kloset', tag: '1.2.3', pullSecrets: [{ name: 'registry' }] },
  clusterSecrets: { folders: { payments: 'payments-etcd-clients' } },
  redis: { enabled: true },
  config: {
    webhooks: [
      { name: 'slack', format: 'slack', urlFile: '/etc/etcd-kloset/webhooks/slack-url' },
      {
        name: 'mail',
        format: 'email',
        url: 'smtps://mail.example.net',
        email: { from: 'a@example.net', to: ['b@example.net'] },
      },
    ],
    redis: {
      tls: { caFile: '/etc/etcd-kloset/redis/ca.crt', certFile: '/ca/tls.crt', keyFile: '/ca/tls.key' },
    },
  },
  persistence: { existingClaim: 'backups' },
  podAnnotations: { team: 'platform' },
  podLabels: { 'example.net/cost-centre': '42' },
  nodeSelector: { 'kubernetes.io/os': 'linux' },
  tolerations: [{ key: 'infra', operator: 'Exists' }],
  priorityClassName: 'system-cluster-critical',
  extraEnv: [{ name: 'NODE_EXTRA_CA_CERTS', value: '/ca/ca.crt' }],
  extraVolumes: [{ name: 'ca', configMap: { name: 'ca' } }],
  extraVolumeMounts: [{ name: 'ca', mountPath: '/ca', readOnly: true }],
  serviceAccount: { annotations: { 'eks.amazonaws.com/role-arn': 'arn:aws:iam::111122223333:role/kloset' } },
  api: { nodeSelector: { 'kubernetes.io/arch': 'amd64' }, podAnnotations: { only: 'api' } },
  service: { annotations: { a: 'b' } },
  ingress: {
    enabled: true,
    className: 'nginx',
    hosts: [{ host: 'backups.example.net' }],
    tls: [{ hosts: ['backups.example.net'], secretName: 'backups-tls' }],
  },
  networkPolicy: {
    identity: ['pod', 'machine'],
    extraEgress: [{ ports: [{ protocol: 'TCP', port: 8200 }] }],
  },
  serviceMonitor: { enabled: true },
  prometheusRule: { enabled: true },
  dashboard: { enabled: true },
  controller: {
    enabled: true,
    config: {
      rules: [{ namespaces: ['payments-*'], stores: ['main'], labels: { team: 'payments' } }],
      discover: [{ kind: 'kamaji', spec: { store: 'main' } }],
    },
    secretNamespaces: ['payments'],
  },
};

const CHOICES: Readonly<Record<string, Choice>> = {
  'the chart as it is': {},
  'the chart, small': { overlay: 'overlays/small', examples: ['clusters', 'small'] },
  'the chart, large': { overlay: 'overlays/large', examples: ['clusters', 'large'] },
  'the chart, large with HPA': {
    overlay: 'overlays/large-hpa',
    examples: ['clusters', 'large'],
    values: { autoscaling: { type: 'hpa' } },
  },
  'the chart, on S3': { overlay: 'overlays/s3', examples: ['clusters', 's3'] },
  'the chart, replicated': {
    overlay: 'overlays/replicated',
    examples: ['clusters', 'small', 'replicated'],
  },
  'the chart with everything': { values: EVERYTHING },
};

const CLUSTER_WIDE = ['ClusterRole', 'ClusterRoleBinding', 'CustomResourceDefinition'];

export function chartVariants(): Promise<ChartVariant[]> {
  return Promise.all(
    Object.entries(CHOICES).map(async ([name, { overlay, examples = [], values = {} }]) => {
      const files = examples.flatMap((example) => [
        '--values',
        path.join(CHART, 'examples', `${example}.yaml`),
      ]);
      const text = await helmTemplate(
        // The manifests in k8s/ assume that they have the namespace to themselves.
        overlay === undefined ? values : { networkPolicy: { wholeNamespace: true }, ...values },
        files,
      );
      const objects = parseObjects(text).map((object) => ({
        ...object,
        // `helm install` adds the namespace in the same way.
        metadata: {
          ...(CLUSTER_WIDE.includes(object.kind) ? {} : { namespace: 'etcd-kloset' }),
          ...object.metadata,
        },
      }));
      return { name, overlay, objects, plain: parseObjects(replaceHelmReleaseNames(text)) };
    }),
  );
}

export function parseObjects(text: string): KubeObject[] {
  return parseAllDocuments(text)
    .map((document) => document.toJS() as KubeObject | null)
    .filter((object) => object !== null);
}
