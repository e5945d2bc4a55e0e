import * as z from 'zod';
import { PROOF_SCOPES } from '../cluster-definition.ts';
import {
  cronSchema,
  endpointSchema,
  labelsSchema,
  nameSchema,
  timeZoneSchema,
} from '../definition-schema.ts';
import { retentionSchema } from './retention-schema.ts';
import { choiceSchema, durationSchema, filePathSchema, textSchema, booleanSchema } from './scalars.ts';
import { buildDurationSchemas } from './policy-settings-schema.ts';

const tls = z
  .strictObject({
    caFile: filePathSchema()
      .optional()
      .meta({ description: 'The CA that verifies the members’ certificates. Default: the system’s CAs.' }),
    certFile: filePathSchema().optional().meta({ description: 'Client certificate.' }),
    keyFile: filePathSchema().optional().meta({ description: 'Key of the client certificate.' }),
    serverName: textSchema({ maxLength: 253 }).optional().meta({
      description:
        "The name to expect in the members' certificates, if it differs from the host of the endpoint.",
    }),
    insecureSkipVerify: booleanSchema()
      .prefault(false)
      .meta({ description: "Do not verify the members' certificates. For tests." }),
  })
  .meta({
    description: 'PEM files, reread for every connection. With `tls`, endpoints without a scheme use TLS.',
  });

const auth = z
  .strictObject({
    user: textSchema({ maxLength: 200 }).meta({ description: 'The etcd user.' }),
    passwordFile: filePathSchema()
      .optional()
      .meta({ description: 'A file with the password on its first line. It is read for every backup.' }),
    passwordEnv: textSchema({
      pattern: /^[A-Za-z_]\w*$/,
      patternMessage: 'is not the name of a variable: give the name, not the password',
    })
      .optional()
      .meta({ description: 'The environment variable that holds the password, instead of a file.' }),
  })
  .meta({ description: 'For a cluster with authentication.' });

const schedule = z
  .strictObject({
    cron: cronSchema,
    timeZone: timeZoneSchema.default('UTC'),
    jitter: durationSchema('0s', '1d').prefault('0s').meta({
      description:
        'The maximum delay that is added to each scheduled backup to spread the load. Each cluster always gets the same delay.',
    }),
    paused: booleanSchema().prefault(false).meta({ description: 'Pauses the schedule.' }),
  })
  .meta({ description: 'The backup schedule.' });

const clusterFileSchema = z.strictObject({
  store: z.string().meta({ description: 'The name of the store that its backups go to.' }),
  endpoints: z
    .array(endpointSchema)
    .min(1)
    .max(50)
    .default([])
    .meta({
      description: 'Client URLs of its members.',
      examples: [['https://10.0.0.1:2379']],
    }),
  onlyEndpoints: booleanSchema().prefault(false).meta({
    description: 'Connects only to the configured endpoints, not to the URLs that members advertise.',
  }),
  tls: tls.optional(),
  auth: auth.optional(),
  schedule: schedule.optional(),
  ...buildDurationSchemas('cluster'),
  follow: durationSchema('1s', '1h')
    .optional()
    .meta({
      description:
        'Enables continuous backup: a `follower` stores all changes at this interval. Default: off.',
      examples: ['1m'],
    }),
  labels: labelsSchema.default({}).meta({
    description:
      'Labels that are stored with each snapshot. An API key can be limited to clusters with certain labels.',
  }),
  retention: retentionSchema.optional().meta({
    description: 'The retention policy of this cluster. It overrides the `retention` of its store.',
  }),
  proof: choiceSchema(PROOF_SCOPES).prefault('all').meta({
    description:
      'Which members verify each snapshot by their hash: all voters, the member that was read, or none.',
  }),
  requireProof: booleanSchema()
    .prefault(false)
    .meta({ description: 'Counts a backup as failed if it is stored but not verified.' }),
  fullEvery: durationSchema('1h', '7d')
    .optional()
    .meta({
      description:
        'The interval between full snapshots. Backups in between are incremental. Default: every backup is full.',
      examples: ['24h'],
    }),
  attach: z.array(filePathSchema()).max(50).optional().meta({
    description: 'Files and folders on the snapshot worker to attach, encrypted, to each snapshot.',
  }),
  hostFiles: filePathSchema().optional().meta({
    description:
      'The file in which the Helm chart collects the files of a control-plane host for each snapshot. The chart sets it.',
  }),
});

export const clustersSchema = z.record(nameSchema, clusterFileSchema).meta({
  description:
    'Clusters by their name in the store. More can be registered through the API. One without `endpoints` backs itself up.',
});
