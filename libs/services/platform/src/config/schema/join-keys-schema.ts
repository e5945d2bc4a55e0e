import * as z from 'zod';
import { clusterDefinitionSchema } from '../definition-schema.ts';
import { deriveSettings } from './derived-settings.ts';
import { buildDurationSchemas } from './policy-settings-schema.ts';
import { integerSchema, textSchema } from './scalars.ts';

/** The fields of a definition that a join key sets under their usual names. */
export const joinedFieldsSchema = clusterDefinitionSchema.pick({
  schedule: true,
  followSeconds: true,
  fullEverySeconds: true,
  labels: true,
});

const derivedSettings = deriveSettings(joinedFieldsSchema);

/** What a join key decides about the clusters that join with it, and about the job that runs in them. */
export const joinKeySettings = {
  store: z.string().meta({ description: 'The name of the store that the backups go to.' }),
  maxClusters: integerSchema(1, 100_000).prefault(1000).meta({
    description: 'How many clusters may have joined with this key. Retired clusters do not count.',
  }),
  ...derivedSettings,
  schedule: derivedSettings.schedule
    .unwrap()
    .prefault({ cron: '17 * * * *', jitter: '30m' })
    .meta({ description: 'The backup schedule. Default: hourly, spread over half an hour.' }),
  fullEvery: derivedSettings.fullEvery.unwrap().prefault('1d').meta({
    description: 'The interval between full snapshots. Backups in between are incremental.',
  }),
  rpo: buildDurationSchemas('cluster').rpo,
  image: textSchema({ pattern: /^[\w][\w./:@-]*$/, patternMessage: 'is not the name of an image' })
    .optional()
    .meta({
      description: 'The image of the join job. It is required, but the Helm chart sets it to its own image.',
      examples: ['registry.example.net/etcd-kloset:VERSION'],
    }),
  imagePullSecrets: z
    .array(textSchema({ pattern: /^[a-z0-9][a-z0-9.-]*$/, patternMessage: 'is not the name of a Secret' }))
    .max(10)
    .default([])
    .meta({
      description: "The Secrets in each cluster's `kube-system` with which the job's image is pulled.",
    }),
  env: z
    .record(z.string().regex(/^[A-Za-z_]\w*$/, 'is not the name of a variable'), z.string().max(4096))
    .default({})
    .meta({
      description: 'Environment variables of the join job.',
      examples: [{ HTTPS_PROXY: 'http://proxy.example.net:3128' }],
    }),
  ca: z
    .string()
    .regex(/-----BEGIN CERTIFICATE-----/, 'is not a certificate in PEM form')
    .optional()
    .meta({
      description:
        'The certificate of a private CA with which the join job verifies `api.publicUrl`, in PEM form.',
    }),
  hostFolders: z
    .array(textSchema({ pattern: /^(\/[^/]+)+$/, patternMessage: 'is not an absolute path' }))
    .max(20)
    .default([])
    .meta({
      description:
        'Further folders or files that a static pod reads. The join job always sees `/etc/kubernetes` and the files of the kubelet.',
    }),
};
