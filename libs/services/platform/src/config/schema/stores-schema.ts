import { detectStorageKind, REMOTE_BACKENDS, STORAGE_BACKENDS } from '@etcd-kloset/storage/backends';
import * as z from 'zod';
import { type DestinationKind, storeName } from '@etcd-kloset/jobs/internal';
import { recogniseOtherToolAddress } from '@etcd-kloset/storage';
import {
  maintenanceSchema,
  retentionForSchema,
  storeRetentionSchema,
  massDeletionSchema,
} from './retention-schema.ts';
import { filePathSchema, textSchema } from './scalars.ts';

const storeNameKeySchema = z
  .string()
  .refine(
    (name) => storeName.safeParse(name).success,
    'is not a valid store name: up to 40 lower-case letters, digits and hyphens, with no hyphen at its ends',
  );

const variableNameSchema = () =>
  textSchema({
    pattern: /^[A-Za-z_][A-Za-z0-9_]*$/,
    patternMessage: 'is not the name of a variable',
  }).optional();

const s3Schema = z
  .strictObject({
    accessKeyIdFile: filePathSchema().optional().meta({ description: 'A file with the access key id.' }),
    secretAccessKeyFile: filePathSchema()
      .optional()
      .meta({ description: 'A file with the secret access key.' }),
    sessionTokenFile: filePathSchema()
      .optional()
      .meta({ description: 'A file with the session token. The files are reread every minute.' }),
    accessKeyIdEnv: variableNameSchema().meta({
      description: 'An environment variable with the access key id.',
    }),
    secretAccessKeyEnv: variableNameSchema().meta({
      description: 'An environment variable with the secret access key.',
    }),
    sessionTokenEnv: variableNameSchema().meta({
      description: 'An environment variable with the session token.',
    }),
  })
  .meta({
    description:
      'The credentials of this S3 store. Default: those of the environment, a profile (`?profile=`) or the instance.',
  });

const sftpSchema = z
  .strictObject({
    identityFile: filePathSchema().optional().meta({ description: 'An SSH private key.' }),
    passphraseFile: filePathSchema()
      .optional()
      .meta({ description: 'The passphrase of that key, in a file.' }),
    passwordFile: filePathSchema().optional().meta({ description: 'A password, in a file.' }),
    knownHostsFile: filePathSchema()
      .optional()
      .meta({ description: 'Replaces the user’s known_hosts file.' }),
    fingerprint: textSchema({ maxLength: 60 }).optional().meta({
      description: 'The host key’s fingerprint as `ssh-keygen -l` prints it, instead of known_hosts.',
    }),
  })
  .meta({ description: 'The credentials of this SFTP store. They can also be given in the URL.' });

const azblobSchema = z
  .strictObject({
    accountKeyFile: filePathSchema()
      .optional()
      .meta({ description: 'A key of the storage account, in a file.' }),
    sasTokenFile: filePathSchema().optional().meta({ description: 'A SAS token, in a file.' }),
    connectionStringFile: filePathSchema()
      .optional()
      .meta({ description: 'A connection string, in a file. Files are read again every minute.' }),
  })
  .meta({
    description:
      'The credentials of this Azure Blob Storage store, as one of these files. Default: the environment, a workload identity or a managed identity.',
  });

export const storesSchema = z
  .record(
    storeNameKeySchema,
    z.strictObject({
      url: textSchema({
        findProblem: findStoreUrlProblem,
      }).meta({
        description: 'Where the store is: a folder, or a URL.',
        examples: ['/srv/backups/etcd', ...REMOTE_BACKENDS.map(({ example }) => example)],
      }),
      id: textSchema({ pattern: /^[0-9a-f]{32}$/, patternMessage: "is not a store's id of 32 hex digits" })
        .optional()
        .meta({
          description:
            'The store id that `etcd-kloset init` printed. A different store at the same URL is refused. A writer key also implies the id.',
        }),
      writerKeyFile: filePathSchema()
        .optional()
        .meta({ description: 'A writer key (`etcd-kloset keys writer`), which can back up and list.' }),
      maintenanceKeyFile: filePathSchema().optional().meta({
        description:
          'A maintenance key (`etcd-kloset keys maintenance`), which can apply retention, prune and check. Only the maintenance worker reads it.',
      }),
      identityFile: filePathSchema().optional().meta({
        description:
          'The owner’s age identity, which decrypts backups. Only `drill-worker` needs it, and the API for downloads and browsing.',
      }),
      passphraseFile: filePathSchema().optional().meta({
        description: "The owner's passphrase, in the first line of the file, instead of an identity.",
      }),
      replicateTo: z
        .array(textSchema({ maxLength: 40 }))
        .min(1)
        .optional()
        .meta({
          description:
            'The stores to replicate each snapshot to. They need the same keys (`etcd-kloset init --copy-keys-from`).',
        }),
      retention: storeRetentionSchema,
      retentionFor: retentionForSchema,
      maintenance: maintenanceSchema,
      massDeletion: massDeletionSchema,
      s3: s3Schema.optional(),
      sftp: sftpSchema.optional(),
      azblob: azblobSchema.optional(),
    }),
  )
  .meta({ description: 'Stores by name. Each was made with `etcd-kloset init`.' });

const SCHEMES = Object.values(STORAGE_BACKENDS)
  .map(({ scheme }) => `${scheme}:`)
  .join(', ')
  .replace(/, (?!.*,)/, ' or ');

function findStoreUrlProblem(url: string): string | undefined {
  const otherToolAddress = recogniseOtherToolAddress(url);
  if (otherToolAddress !== undefined)
    return `${otherToolAddress.problem}${otherToolAddress.equivalent === undefined ? '' : `: use ${otherToolAddress.equivalent} instead`}`;
  return detectStoreKind(url) === undefined ? `is neither a folder nor a URL with ${SCHEMES}` : undefined;
}

/**
 * The storage backend of a URL, or undefined for an unsupported scheme. The type annotation makes compilation fail if a
 * storage backend is not a `DestinationKind`, and so has no job queues.
 */
export const detectStoreKind: (url: string) => DestinationKind | undefined = detectStorageKind;
