import { parseArgs, type ParseArgsOptionsConfig } from 'node:util';
import { EmbeddedError } from './errors.ts';

const text = { type: 'string' } as const;

/** The command-line options. All other settings are in the configuration file. */
const OPTIONS = {
  config: { type: 'string', short: 'c' },
  state: text,
  listen: text,
  store: text,
  'writer-key-file': text,
  'identity-file': text,
  'passphrase-file': text,
  cluster: text,
  endpoints: text,
  cacert: text,
  cert: text,
  key: text,
  'tls-server-name': text,
  'insecure-skip-tls-verify': { type: 'boolean' },
  user: text,
  'password-file': text,
  schedule: text,
  demo: { type: 'boolean' },
  help: { type: 'boolean', short: 'h' },
} as const satisfies ParseArgsOptionsConfig;

export const USAGE = `Usage: npm start -- [options]

Runs the API and all workers in one process. It also starts a Redis, unless REDIS_URL is set.

  -c, --config FILE            the configuration file (default: ETCD_KLOSET_CONFIG, ./etcd-kloset.yaml)
  --state FOLDER               holds the Redis data, the generated API key and the default store
                               (default: ETCD_KLOSET_STATE, ./etcd-kloset-data)
  --listen HOST:PORT           where the API listens (default: 127.0.0.1:8080)

Add a store to those in the configuration file:
  --store STORE                a folder or a URL
  --writer-key-file FILE       a key that can back up (see \`etcd-kloset keys writer\`)
  --identity-file FILE         the owner's key, which downloads need
  --passphrase-file FILE       the owner's passphrase, instead of an identity file

Add a cluster to those in the configuration file:
  --cluster NAME               the cluster's name in the store
  --endpoints HOST:PORT,…      client URLs of its members
  --cacert FILE, --cert FILE, --key FILE, --tls-server-name NAME, --insecure-skip-tls-verify
  --user NAME, --password-file FILE
  --schedule CRON              the backup schedule, such as '17 * * * *'

  --demo                       start demo clusters with a month of backups (in ./etcd-kloset-demo)
  -h, --help                   show this help
`;

type RawOptions = ReturnType<typeof parseRawArguments>['values'];
export type Options = { readonly [Name in keyof typeof OPTIONS]?: RawOptions[Name] };

/** @throws EmbeddedError `start.usage` */
export function parseOptions(argv: readonly string[]): Options {
  try {
    return parseRawArguments(argv).values;
  } catch (error) {
    throw usageError((error as Error).message);
  }
}

function parseRawArguments(argv: readonly string[]) {
  return parseArgs({ args: [...argv], options: OPTIONS });
}

export function usageError(message: string, advice = 'See npm start -- --help.'): EmbeddedError {
  return new EmbeddedError('start.usage', message, { advice });
}
