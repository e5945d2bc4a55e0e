import {
  type ConfigurationInput,
  buildConfigurationFromObject,
  createServiceInfrastructure,
  createLogger,
  hashApiKey,
  newApiKey,
  type Boot,
} from '@etcd-kloset/platform';
import { type Api, createApi } from '../api.ts';
import { type TestStore } from './test-store.ts';

const SHOP: string[] = ['/registry/configmaps/shop/', '/registry/secrets/shop/'];

/** Keys of each role, and of a team that sees its own clusters only. */
const KEYS = {
  viewer: { role: 'viewer' },
  requester: { role: 'requester' },
  reader: { role: 'reader' },
  operator: { role: 'operator' },
  admin: { role: 'admin' },
  'secrets-reader': { role: 'reader', showSecrets: true },
  'shop-reader': { role: 'reader', keyPrefixes: SHOP },
  'red-viewer': { role: 'viewer', clusters: { team: 'red' } },
  'red-reader': { role: 'reader', clusters: { team: 'red' } },
  'red-operator': { role: 'operator', clusters: { team: 'red' } },
  'red-admin': { role: 'admin', clusters: { team: 'red' } },
  'green-admin': { role: 'admin', clusters: { team: 'green' }, secretsFolder: 'green' },
} as const;
export type KeyName = keyof typeof KEYS;

export interface TestApi {
  readonly boot: Boot;
  readonly url: string;
  readonly tokens: Readonly<Record<KeyName, string>>;
  /** The API's log lines. */
  readonly lines: readonly string[];
  close(): Promise<void>;
}

export interface TestApiOptions {
  readonly redisUrl: string;
  readonly stores: Readonly<
    Record<
      string,
      TestStore & {
        readonly withOwner?: boolean;
        readonly replicateTo?: string[];
        readonly keepRetiredFor?: string;
      }
    >
  >;
  /** Additional configuration. */
  readonly config?: ConfigurationInput;
  readonly storeScanMs?: number;
  /** The API keys of another replica. By default new ones are generated. */
  readonly tokens?: Partial<TestApi['tokens']>;
}

/** Starts the real API on a free port. */
export async function startTestApi(options: TestApiOptions): Promise<TestApi> {
  const { redisUrl, stores, config: more = {}, storeScanMs = 200, tokens: given = {} } = options;
  const tokens = Object.fromEntries(
    Object.keys(KEYS).map((name) => [name, given[name as KeyName] ?? newApiKey(name).token]),
  ) as TestApi['tokens'];
  const config = buildConfigurationFromObject({
    ...more,
    redis: { url: redisUrl, allowNoPersistence: true },
    stores: Object.fromEntries(
      Object.entries(stores).map(
        ([name, { url, writerKeyFile, identityFile, replicateTo, keepRetiredFor, withOwner = true }]) => [
          name,
          {
            url,
            writerKeyFile,
            ...(withOwner ? { identityFile } : {}),
            ...(replicateTo === undefined ? {} : { replicateTo }),
            maintenance: { keepRetiredFor },
          },
        ],
      ),
    ),
    api: {
      listen: { host: '127.0.0.1', port: 0 },
      rateLimit: { requestsPerMinute: 100_000, unauthenticatedPerMinute: 100_000 },
      ...more.api,
      keys: Object.entries(KEYS).map(([name, key]) => ({
        name,
        ...key,
        hash: hashApiKey(tokens[name as KeyName]),
      })),
    },
  });
  const lines: string[] = [];
  const log = createLogger({
    service: 'api',
    level: 'debug',
    destination: { write: (line: string) => lines.push(line) },
  });
  const boot = await createServiceInfrastructure({
    service: 'api',
    config: { ...config, api: { ...config.api, storeScan: storeScanMs } },
    log,
  });
  let api: Api;
  try {
    api = await createApi(boot);
    await api.listen();
  } catch (error) {
    await boot.close();
    throw error;
  }
  return {
    boot,
    url: api.url,
    tokens,
    lines,
    async close() {
      boot.shutdownController.requestShutdown();
      await api.close();
      await boot.close();
    },
  };
}
