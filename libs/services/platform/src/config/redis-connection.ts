import { normalizePem } from '@etcd-kloset/errors';
import { type ConnectRedisOptions } from '@etcd-kloset/jobs/internal';
import { type Configuration } from './configuration.ts';
import { readSecretSync } from './source/variables.ts';

/** Where and how to connect to the Redis of the services. The URL's file is read for each connection. */
export function buildRedisConnectionOptions(
  redis: Configuration['redis'],
): Pick<ConnectRedisOptions, 'url' | 'readUrl' | 'prefix' | 'tls'> {
  const { url, urlFile, prefix } = redis;
  const readUrl = urlFile === undefined ? undefined : (): string => readSecretSync(urlFile, 'redis.urlFile');
  return { url, readUrl, prefix, ...buildRedisTlsOptions(redis) };
}

/** The TLS files are read for each connection, so that renewed certificates take effect. */
function buildRedisTlsOptions({ tls }: Configuration['redis']): Pick<ConnectRedisOptions, 'tls'> {
  if (tls === undefined) return {};
  const { serverName, insecureSkipVerify } = tls;
  const readPem = (key: 'caFile' | 'certFile' | 'keyFile'): string | undefined =>
    tls[key] === undefined ? undefined : normalizePem(readSecretSync(tls[key], `redis.tls.${key}`));
  return {
    tls: () => ({
      ca: readPem('caFile'),
      cert: readPem('certFile'),
      key: readPem('keyFile'),
      ...(serverName === undefined ? {} : { servername: serverName }),
      rejectUnauthorized: !insecureSkipVerify,
    }),
  };
}
