import { encryptedHostFilesSchema, MAX_JOINED_HOST_FILES_BYTES } from '@etcd-kloset/backup';
import { clusterRequestSchema, endpointSchema, nameSchema } from '@etcd-kloset/platform';
import * as z from 'zod';
import { clusterParams, failure, time } from '../common.ts';
import { defineRoute } from '../route.ts';

const tag = 'Join';

const memberName = z.string().min(1).max(253);
const digest = z.string().min(1).max(64).meta({
  description: 'Changes whenever the credentials or the host files of this host change.',
});

const reportSchema = z.strictObject({
  secret: z
    .string()
    .regex(/^[0-9a-f]{64}$/)
    .meta({
      description: 'Proves which cluster sends the request. Its digest is `join.id` of the definition.',
      writeOnly: true,
    }),
  etcdClusterId: z.string().regex(/^[0-9a-f]{1,16}$/),
  members: z
    .array(z.strictObject({ name: memberName, endpoint: endpointSchema }))
    .min(1)
    .max(50)
    .meta({ description: 'The voting members of etcd.' }),
  member: memberName.meta({ description: 'The member on the host that sends the request.' }),
});
export type JoinReport = z.infer<typeof reportSchema>;

const checkSchema = reportSchema
  .extend({
    digest: digest.optional(),
    lacksHostFiles: z.boolean().optional().meta({ description: 'The host cannot send its files.' }),
  })
  .meta({ id: 'JoinCheck' });

const pem = z
  .string()
  .min(1)
  .max(32 * 1024)
  .meta({ writeOnly: true });

const updateSchema = reportSchema
  .extend({
    digest,
    credentials: z.strictObject({ ca: pem, cert: pem, key: pem }),
    apiServer: z
      .strictObject({
        url: clusterRequestSchema.shape.portForward.unwrap().shape.server,
        ca: pem,
        token: pem,
        renewAt: time,
      })
      .optional()
      .meta({ description: 'Required if the join key has `portForward`.' }),
    hostFiles: encryptedHostFilesSchema.optional().meta({
      description: 'Encrypted with `encryptionKey`. If they are omitted, the stored files are kept.',
    }),
  })
  .meta({ id: 'JoinUpdate' });

const obstacle = failure.optional().meta({ description: 'Why the services cannot back up the cluster.' });

const checkResultSchema = z
  .object({
    needsUpdate: z.boolean().meta({
      description:
        'Whether this host must send its credentials and files. It must not if another host supplies them, or if `digest` is the stored one.',
    }),
    portForward: z.boolean(),
    encryptionKey: z
      .object({ store: z.string(), clusterId: z.string(), epoch: z.int(), publicKey: z.base64() })
      .meta({ description: 'The public key of the store, with which the host encrypts its files.' }),
    obstacle,
  })
  .meta({ id: 'JoinCheckResult' });
export type JoinCheckResult = z.infer<typeof checkResultSchema>;

const updateResultSchema = z.object({ isNew: z.boolean(), obstacle }).meta({ id: 'JoinUpdateResult' });
export type JoinUpdateResult = z.infer<typeof updateResultSchema>;

const example = {
  secret: '5f'.repeat(32),
  etcdClusterId: 'cdf818194e3a8c32',
  members: [{ name: 'cp1', endpoint: 'https://10.0.0.1:2379' }],
  member: 'cp1',
};

export const readJoinManifest = defineRoute({
  method: 'get',
  path: '/v1/join/manifest',
  tag,
  summary: 'Get the Kubernetes manifest that joins a kubeadm cluster',
  description:
    'The manifest contains the join key in a Secret. Without `cluster`, it serves any number of clusters.',
  role: 'join',
  audit: { exempt: 'It changes nothing, and reveals only the key of the caller.' },
  query: z.strictObject({
    cluster: nameSchema
      .optional()
      .meta({ description: 'Default: the name that kubeadm has for the cluster.' }),
  }),
  answers: { 200: { description: 'The manifest.', type: 'application/yaml' } },
  problems: [],
});

export const checkJoin = defineRoute({
  method: 'post',
  path: '/v1/join/clusters/{cluster}/checks',
  tag,
  summary: 'Ask whether a host must update its cluster',
  description: '`etcd-kloset join` begins each round with this request.',
  role: 'join',
  audit: { exempt: 'It writes nothing to the store, and reveals no keys.' },
  params: clusterParams,
  body: { schema: checkSchema, example },
  answers: { 200: { description: 'What the host must do.', schema: checkResultSchema } },
  problems: ['join.name-taken', 'join.other-etcd', 'redis.unreachable', 'storage.unreachable'],
});

export const joinCluster = defineRoute({
  method: 'put',
  path: '/v1/join/clusters/{cluster}',
  tag,
  summary: 'Register the calling cluster, or update its connection and its host files',
  description: 'The API then tests the connection, and starts a backup.',
  role: 'join',
  audit: [{ action: 'cluster', detail: 'changed' }],
  params: clusterParams,
  body: {
    schema: updateSchema,
    example: { ...example, digest: 'c0ffee', credentials: { ca: 'PEM', cert: 'PEM', key: 'PEM' } },
    extraBytes: MAX_JOINED_HOST_FILES_BYTES + 128 * 1024,
  },
  hasQuota: true,
  answers: { 200: { description: 'The definition is stored.', schema: updateResultSchema } },
  problems: [
    ...checkJoin.problems,
    'cluster.exists',
    'cluster.conflict',
    'cluster.invalid',
    'store.bad-definition',
  ],
});
