import { describeRedis, DESTINATION_KINDS, EVENT_SOURCE } from '@etcd-kloset/jobs/internal';
import * as z from 'zod';
import { isKlosetError } from '@etcd-kloset/errors';
import {
  choiceSchema,
  durationSchema,
  filePathSchema,
  byteSizeSchema,
  textSchema,
  booleanSchema,
  integerSchema,
} from './scalars.ts';

const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error'] as const;

export type LogLevel = (typeof LOG_LEVELS)[number];

const listenHostSchema = (fallback: string) =>
  textSchema({
    maxLength: 253,
    pattern: /^[A-Za-z0-9.:_%-]+$/,
    patternMessage: 'is not an address to listen on, such as 0.0.0.0',
  })
    .prefault(fallback)
    .meta({
      description: 'The address to listen on. `::` means all addresses, and `0.0.0.0` all IPv4 addresses.',
    });

const portSchema = (fallback: number) =>
  integerSchema(0, 65_535).prefault(fallback).meta({ description: 'The port. 0 picks a free one.' });

const redisTls = z
  .strictObject({
    caFile: filePathSchema()
      .optional()
      .meta({ description: 'The trusted CAs. Default: those of the system.' }),
    certFile: filePathSchema().optional().meta({ description: 'Client certificate.' }),
    keyFile: filePathSchema().optional().meta({ description: 'Key of the client certificate.' }),
    serverName: textSchema({ maxLength: 253 })
      .optional()
      .meta({ description: "The name to expect in Redis' certificate, if it differs from the URL's host." }),
    insecureSkipVerify: booleanSchema()
      .prefault(false)
      .meta({ description: "Do not verify Redis' certificate. For tests." }),
  })
  .meta({ description: 'PEM files for `rediss://`, read again for every connection.' });

export const redisSchema = z
  .strictObject({
    url: textSchema({ findProblem: findRedisUrlProblem }).optional().meta({
      description:
        'Default: `redis://127.0.0.1:6379`. With TLS: `rediss://…`. With Sentinel: `redis+sentinel://HOST:26379,…/MASTER`.',
    }),
    urlFile: filePathSchema().optional().meta({
      description:
        'A file with the URL on its first line, for a URL that contains a password. A new password needs no restart.',
    }),
    tls: redisTls.optional(),
    prefix: textSchema({
      pattern: /^[A-Za-z0-9._-]{1,60}$/,
      patternMessage: 'must consist of up to 60 letters, digits, dots, dashes and underscores',
    })
      .prefault('etcd-kloset')
      .meta({ description: 'The prefix of every Redis key.' }),
    allowNoPersistence: booleanSchema().prefault(false).meta({
      description: 'Accepts a Redis without persistence, which loses its jobs on restart. For tests.',
    }),
  })
  .meta({ description: 'The Redis that holds the queues.' });

/** The minimum size of the staging area. A chunk has up to 8 MiB, and several chunks are staged at once. */
const LEAST_STAGING = '32MiB';

export const limitsSchema = z
  .strictObject({
    stagingBytes: byteSizeSchema(LEAST_STAGING, '1TiB')
      .prefault('256MiB')
      .meta({ description: 'The Redis memory for chunks that are not stored yet (the staging area).' }),
    stagingBytesPerStore: byteSizeSchema(LEAST_STAGING, '1TiB').optional().meta({
      description: 'The staging limit per store. Default: `stagingBytes` divided by the number of stores.',
    }),
    stagingBytesPerBackup: byteSizeSchema(LEAST_STAGING, '1TiB').optional().meta({
      description: 'The staging limit per backup. Default: 64MiB, or the limit per store if that is smaller.',
    }),
    stagingExpiry: durationSchema('10m', '7d')
      .prefault('6h')
      .meta({ description: 'Staged data that no worker has picked up expires after this time.' }),
    storeOutage: durationSchema('1m', '7d')
      .prefault('1h')
      .meta({ description: 'How long a backup waits for an unavailable store before it fails.' }),
    storeGiveUp: durationSchema('1s', '10m').prefault('20s').meta({
      description: 'The retry timeout of one storage request. Afterwards the job returns to its queue.',
    }),
    stallTimeout: durationSchema('1s', '1h')
      .prefault('1m')
      .meta({ description: 'A snapshot stream from etcd is aborted after stalling for this long.' }),
    drain: durationSchema('1s', '1h')
      .prefault('25s')
      .meta({ description: 'How long a service may finish running work at shutdown.' }),
    spoolFolder: filePathSchema().optional().meta({
      description:
        'The folder for private temporary files, which can be as large as a database. Default: the system’s temporary folder, or memory for backups if enough is free.',
    }),
    spoolBytes: byteSizeSchema('1MiB', '1TiB').optional().meta({
      description:
        'The disk space that a service may use in its spool folder. Backups, drills and downloads that need more are refused. Default: the free space.',
    }),
    downloadSpoolBytes: byteSizeSchema('1MiB', '1TiB').prefault('1GiB').meta({
      description:
        'The disk space that the API may use to buffer downloads of slow clients while other downloads wait, and the values of large diffs.',
    }),
    cacheFolder: filePathSchema().optional().meta({
      description: 'A local cache for the encrypted records and tables of remote stores. Default: no cache.',
    }),
    cacheBytes: byteSizeSchema('16MiB', '1TiB')
      .prefault('512MiB')
      .meta({ description: 'The size of the cache. The least recently used entries are evicted.' }),
  })
  .meta({ description: 'Size limits and timeouts.' });

export const replicationSchema = z
  .strictObject({
    lagAfter: durationSchema('1s', '30d')
      .prefault('1h')
      .meta({ description: 'Emits `copy.lagging` when a snapshot is still not replicated after this time.' }),
  })
  .meta({ description: 'Replication to other stores. See `stores.NAME.replicateTo`.' });

const storeNames = z.array(textSchema({ maxLength: 40 })).min(1);

export const workersSchema = z
  .strictObject({
    snapshot: z
      .strictObject({
        concurrency: integerSchema(1, 100).prefault(2).meta({ description: 'Concurrent backups per store.' }),
        stores: storeNames.optional().meta({ description: 'Serve only these stores.' }),
      })
      .prefault({})
      .meta({ description: 'Settings of `snapshot-worker`.' }),
    chunk: z
      .strictObject({
        concurrency: integerSchema(1, 256)
          .optional()
          .meta({ description: 'Concurrent chunks. Default: the number of processors.' }),
      })
      .prefault({})
      .meta({ description: 'Settings of `chunk-worker`.' }),
    storage: z
      .strictObject({
        concurrency: integerSchema(1, 256).prefault(4).meta({ description: 'Concurrent writes per store.' }),
        kinds: z
          .array(choiceSchema(DESTINATION_KINDS))
          .min(1)
          .optional()
          .meta({ description: 'Serve stores of these kinds only.' }),
        stores: storeNames.optional().meta({ description: 'Serve these stores only.' }),
        copies: integerSchema(1, 64)
          .prefault(2)
          .meta({ description: 'Concurrent snapshot copies per target store.' }),
      })
      .prefault({})
      .meta({ description: 'Settings of `storage-writer`.' }),
    maintenance: z
      .strictObject({
        stores: storeNames.optional().meta({ description: 'Maintain only these stores.' }),
      })
      .prefault({})
      .meta({ description: 'Settings of the maintenance worker.' }),
    drill: z
      .strictObject({
        stores: storeNames.optional().meta({ description: 'Run drills only for these stores.' }),
        etcd: filePathSchema()
          .optional()
          .meta({ description: 'The etcd executable. Default: the one on PATH.' }),
        etcdutl: filePathSchema()
          .optional()
          .meta({ description: 'The etcdutl executable. Default: the one on PATH.' }),
        probe: textSchema().optional().meta({
          description:
            'A command that checks the restored etcd and exits with 0 on success. The variable `DRILL_ENDPOINT` holds its `unix://` address.',
        }),
      })
      .prefault({})
      .meta({ description: 'Settings of `drill-worker`.' }),
  })
  .meta({ description: 'The concurrency of each worker, and the stores that it serves.' });

export const secretsSchema = z
  .strictObject({
    folder: filePathSchema().prefault('/etc/etcd-kloset/secrets/clusters').meta({
      description:
        'The folder for the certificate and password files of clusters that are registered through the API. Put nothing else there.',
    }),
  })
  .meta({ description: 'Secrets of clusters that are registered over the API.' });

export const definitionsSchema = z
  .strictObject({
    signingKeyFile: filePathSchema().optional().meta({
      description:
        'The private key with which the API signs cluster definitions. Create it with `etcd-kloset services signing-key`. Only the API reads it.',
    }),
    publicKeyFile: filePathSchema().optional().meta({
      description:
        'The matching public key. The API, snapshot workers, followers and maintenance workers use only definitions that it verifies. List two keys during a rotation.',
    }),
    credentialsKeyFile: filePathSchema().optional().meta({
      description:
        'A file with additional secrets that encrypt stored cluster credentials, one per line. The first secret encrypts, and all of them can decrypt. The API, the snapshot workers and the followers need the same file. Without it, a writer key is enough to decrypt the credentials.',
    }),
  })
  .meta({
    description: 'Keys that protect the definitions of clusters that are registered through the API.',
  });

export const eventsSchema = z
  .strictObject({
    source: textSchema({
      maxLength: 500,
      findProblem: (source) =>
        /\s/.test(source) || !URL.canParse(source, 'https://source.invalid')
          ? 'is not a URI, such as /etcd-kloset/berlin or https://backups.example.net'
          : undefined,
    })
      .prefault(EVENT_SOURCE)
      .meta({
        description:
          'The `source` of every event. Use a different one for each installation that shares an event consumer.',
      }),
  })
  .meta({ description: 'Events about backups, clusters and stores.' });

export const opsSchema = z
  .strictObject({
    host: listenHostSchema('127.0.0.1'),
    port: portSchema(9464),
    requiredStores: z
      .array(textSchema({ maxLength: 40 }))
      .prefault([])
      .meta({
        description:
          'A service is not ready while one of these stores is unreachable. Default: none, and `/readyz` only reports the stores.',
      }),
  })
  .meta({
    description: 'Where each service serves `/healthz`, `/readyz` and `/metrics`, without authentication.',
  });

export const logSchema = z
  .strictObject({
    level: choiceSchema(LOG_LEVELS).prefault('info').meta({ description: 'The minimum log level.' }),
  })
  .meta({ description: 'The log: JSON on standard output.' });

export const listenSchema = z
  .strictObject({ host: listenHostSchema('127.0.0.1'), port: portSchema(8080) })
  .prefault({})
  .meta({ description: 'Where the API listens.' });

/** The error message for an invalid Redis URL, which never includes the URL. Undefined if it is valid. */
export function findRedisUrlProblem(url: string): string | undefined {
  try {
    describeRedis(url);
    return undefined;
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return `is not a Redis URL. ${error.advice ?? ''}`.trim();
  }
}
