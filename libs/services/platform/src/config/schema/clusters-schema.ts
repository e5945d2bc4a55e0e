import * as z from 'zod';
import { clusterDefinitionSchema, endpointSchema, nameSchema } from '../definition-schema.ts';
import { deriveSettings } from './derived-settings.ts';
import { retentionSchema } from './retention-schema.ts';
import { filePathSchema, textSchema, booleanSchema } from './scalars.ts';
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

/**
 * The fields that the file takes over from the API. It has no `allowedEndpoints`, and declares the other omitted fields
 * itself, because it may name any file of the host and has its own names for the RPO.
 */
export const sharedFieldsSchema = clusterDefinitionSchema.omit({
  name: true,
  store: true,
  endpoints: true,
  allowedEndpoints: true,
  tls: true,
  auth: true,
  objectiveSeconds: true,
  attach: true,
});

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
  tls: tls.optional(),
  auth: auth.optional(),
  ...buildDurationSchemas('cluster'),
  ...deriveSettings(sharedFieldsSchema),
  retention: retentionSchema.optional().meta({
    description: 'The retention policy of this cluster. It overrides the `retention` of its store.',
  }),
  attach: z.array(filePathSchema()).max(50).optional().meta({
    description: 'Files and folders on the snapshot worker to attach, encrypted, to each snapshot.',
  }),
});

export const clustersSchema = z.record(nameSchema, clusterFileSchema).meta({
  description:
    'Clusters by their name in the store. More can be registered through the API. One without `endpoints` backs itself up.',
});
