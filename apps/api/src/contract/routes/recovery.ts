import { DESTINATION_KINDS } from '@etcd-kloset/jobs/internal';
import { RECOVERED_DISTRIBUTIONS } from '@etcd-kloset/restore';
import * as z from 'zod';
import {
  cluster,
  snapshotParams,
  optionalIntegerSchema,
  optionalTimeSchema,
  proof,
  booleanQuerySchema,
  revision,
  snapshotId,
  store,
  STORE_UNAVAILABLE,
  time,
  snapshotScope,
  RESTORE_POINT_ERRORS,
} from '../common.ts';
import { defineRoute } from '../route.ts';

const recoveryStoreSchema = z
  .object({
    name: store,
    kind: z.enum(DESTINATION_KINDS),
    api: z.string().optional().meta({
      description: 'Set if the commands read the store through the API at this address, with an API key.',
    }),
    address: z.string().optional().meta({
      description:
        'The store’s address, without references to this service’s files. Shown only to operators and administrators. For other roles the commands have `STORE` instead.',
    }),
    machine: z.string().optional().meta({
      description: 'The host that has the folder of a local store. Shown only with `address`.',
    }),
    keys: z
      .array(z.object({ name: z.string(), opensWith: z.enum(['identity', 'passphrase']) }))
      .optional()
      .meta({
        description: 'The store’s owner keys. A restore needs one of them. Shown only with `address`.',
      }),
  })
  .meta({ id: 'ToldStore' });

const hostSchema = z.object({
  name: z.string(),
  address: z.string().optional().meta({ description: 'The host’s peer address.' }),
});

const stepSchema = z
  .object({
    title: z.string(),
    on: z.enum(['first', 'others', 'all', 'elsewhere']).meta({
      description:
        'Where to run the step: on the `first` control-plane host, on the `others` one at a time, on `all` of them, or `elsewhere`, on an administrator’s machine.',
    }),
    hosts: z.array(hostSchema).meta({ description: 'The known hosts for this step.' }),
    command: z.string().meta({
      description: 'Shell commands, one per line. Replace words in capitals and `…` with your values.',
    }),
    next: z.string().meta({ description: 'What the step does, and what to check before the next one.' }),
  })
  .meta({ id: 'RecoveryStep' });

export const recoverySchema = z
  .object({
    snapshot: snapshotId,
    cluster,
    time,
    revision,
    proof,
    writtenAt: time.optional().meta({
      description: 'The revision had been written by this time. It is absent if that is unknown.',
    }),
    newerChanges: z.object({ revision, time }).optional().meta({
      description: 'The newest stored write, if these commands leave it out. Request `latest` to include it.',
    }),
    warnings: z.array(z.string()).meta({
      description:
        'The warnings of the restore plan that need no owner key. `restore-plan` and the commands themselves show all of them.',
    }),
    store: recoveryStoreSchema,
    distribution: z.enum(RECOVERED_DISTRIBUTIONS),
    certain: z.boolean().meta({
      description:
        'True if the distribution was requested or identified from the snapshot. False if it is a guess.',
    }),
    hosts: z.array(hostSchema).meta({ description: 'The cluster’s hosts at the time of the snapshot.' }),
    ways: z
      .array(
        z
          .object({
            name: z.enum(['restore-run', 'snapshot', 'ssh', 'download', 'alone', 'member', 'folder']).meta({
              description:
                '`alone`, `member` and `folder` are no longer offered, because they need the owner key on a host.',
            }),
            title: z.string(),
            when: z.string().meta({ description: 'When this procedure applies.' }),
            steps: z.array(stepSchema),
            download: z.object({ bumpRevision: z.int().optional() }).optional().meta({
              description:
                'Set if GET /v1/snapshots/{snapshot}/download can replace the first step. Pass it these parameters and the restore point.',
            }),
          })
          .meta({ id: 'RecoveryWay' }),
      )
      .meta({ description: 'Alternative recovery procedures. The usual one comes first.' }),
    remarks: z.array(z.string()).meta({ description: 'Notes to read before starting.' }),
    sheet: z.string().meta({
      description:
        'The recovery sheet of the cluster: one page of text to keep outside the cluster. It contains no secret.',
    }),
  })
  .meta({ id: 'Recovery' });
export type RecoveryView = z.infer<typeof recoverySchema>;
export type RecoveryStoreView = z.infer<typeof recoveryStoreSchema>;

const tag = 'Recovery';
const problems = ['snapshot.not-found', 'redis.unreachable', ...STORE_UNAVAILABLE] as const;

export const readRecovery = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/recovery',
  tag,
  summary: 'Get the commands that restore a whole cluster from a snapshot',
  description:
    'The commands are listed in sequence, and filled in for the distribution, the hosts and the store. The owner key is used only on your workstation. For a StatefulSet that the controller declared, the first procedure creates a RestoreRun with kubectl instead. The API itself restores nothing.',
  role: 'viewer',
  params: snapshotParams,
  query: z.strictObject({
    ...snapshotScope,
    distribution: z
      .enum(RECOVERED_DISTRIBUTIONS)
      .optional()
      .meta({ description: 'The Kubernetes distribution. Default: detected from the snapshot.' }),
    host: z
      .string()
      .max(253)
      .regex(/^[A-Za-z0-9][A-Za-z0-9._-]*$/, 'is neither a name nor an address of a host')
      .optional()
      .meta({
        description:
          'The host to restore first, by member name or address. It can be a new host. Default: the host that the snapshot was taken from.',
        examples: ['10.0.0.1'],
      }),
    revision: optionalIntegerSchema().meta({
      description: 'The revision to restore, from the snapshot or the change log after it.',
    }),
    time: optionalTimeSchema().meta({
      description:
        'Restores the state at this time, instead of `revision`; `now` is the newest stored write. If only the owner key can resolve the time, the commands contain `--time`, and `revision` in the answer is that of the snapshot.',
    }),
  }),
  answers: { 200: { description: 'The recovery procedures.', schema: recoverySchema } },
  problems: [...problems, 'snapshot.ambiguous', ...RESTORE_POINT_ERRORS],
});

const commandText = z.string().optional();
const commandsSchema = z
  .object({
    snapshot: snapshotId,
    cluster,
    store: recoveryStoreSchema,
    commands: z.object({
      levels: commandText.meta({ description: 'Lists the keys under the prefix, like a directory.' }),
      export: commandText.meta({ description: 'Exports objects as manifests.' }),
      value: commandText,
      manifest: commandText.meta({ description: 'Restores the object.' }),
      versions: commandText.meta({ description: 'Lists the key’s versions in this snapshot.' }),
      history: commandText.meta({ description: 'Lists the key’s versions in all snapshots.' }),
      diff: commandText,
      changes: commandText.meta({ description: 'Lists the cluster’s recent changes, to revert one.' }),
    }),
  })
  .meta({ id: 'LookCommands' });
export type LookCommandsView = z.infer<typeof commandsSchema>;

const LONGEST_KEY = 1000;

export const readLookCommands = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/commands',
  tag,
  summary: 'Get the commands that read and restore single keys of a snapshot',
  description:
    'Use these if you have the owner key and the API does not. Pass `key` for the commands about one key, and `before` or `beforeRevision` for a comparison. The API does not check that the key exists.',
  role: 'viewer',
  params: snapshotParams,
  query: z.strictObject({
    ...snapshotScope,
    key: z
      .string()
      .min(1)
      .max(LONGEST_KEY)
      .optional()
      .meta({
        description: 'An etcd key, or a Kubernetes object named as in kubectl.',
        examples: ['/registry/deployments/shop/web', 'deployment/web'],
      }),
    prefix: z.string().max(LONGEST_KEY).optional().meta({ description: 'Only keys with this prefix.' }),
    base64: booleanQuerySchema().meta({ description: 'Key and prefix are given in base64.' }),
    namespace: z.string().min(1).max(63).optional().meta({ description: 'A Kubernetes namespace.' }),
    revision: optionalIntegerSchema().meta({ description: 'The revision to read.' }),
    time: optionalTimeSchema().meta({ description: 'The point in time to read, instead of `revision`.' }),
    before: snapshotId
      .optional()
      .meta({ description: 'The snapshot with the old state. Default: the same snapshot.' }),
    beforeRevision: optionalIntegerSchema().meta({ description: 'The revision with the old state.' }),
    beforeTime: optionalTimeSchema().meta({
      description: 'The time of the old state, instead of `beforeRevision`.',
    }),
  }),
  answers: { 200: { description: 'The commands.', schema: commandsSchema } },
  problems,
});
