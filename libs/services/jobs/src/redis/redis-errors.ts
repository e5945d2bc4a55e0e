import { isKlosetError } from '@etcd-kloset/errors';
import { JobsError } from '../errors.ts';

/** Messages from ioredis and sockets that mean Redis is unavailable or timed out. */
const UNREACHABLE =
  /^(Command timed out|Connection is closed|Stream isn't writeable|Reached the max retries|Socket timeout|Command aborted|connect |read |write |getaddrinfo |LOADING |MASTERDOWN |UNBLOCKED |CLUSTERDOWN |MOVED |ASK |TRYAGAIN |None of startup nodes|All sentinels)|ECONN|EPIPE|ETIMEDOUT|EHOSTUNREACH/;
const DENIED = /^(WRONGPASS|NOAUTH|NOPERM|ERR invalid password|ERR AUTH)/;
const READ_ONLY = /(^|[ -])READONLY /;
const REDIS_FULL = /^(OOM |MISCONF )|OOM command not allowed|MISCONF /;

/**
 * Converts an ioredis or BullMQ error into a {@link JobsError} if it concerns Redis itself, and returns
 * `undefined` otherwise. The cause is rebuilt from the message, because ioredis attaches the command's
 * arguments to its errors, and for AUTH those include the password.
 */
export function toRedisError(error: unknown): JobsError | undefined {
  if (error instanceof JobsError) return error.code.startsWith('redis.') ? error : undefined;
  // Leave the product's own errors alone, because errors from etcd or a store can contain the same socket messages as
  // Redis errors.
  if (isKlosetError(error) || !hasMessage(error)) return undefined;
  const firstError = unwrapFirstError(error);
  const { message } = hasMessage(firstError) ? firstError : error;
  // Replace ioredis's "Reached the max retries" message, which names an ioredis option instead of the problem.
  const cause = new Error(
    message.startsWith('Reached the max retries') ? 'no connection can be made' : message,
  );
  if (DENIED.test(message)) {
    return new JobsError('redis.denied', 'Redis rejected the credentials or denied a command.', {
      advice: 'Check the user name and password in the Redis URL, and the permissions of that user.',
      retryable: true,
      cause,
    });
  }
  if (REDIS_FULL.test(message)) {
    return new JobsError('redis.full', 'Redis rejects writes because its memory or disk is full.', {
      advice: 'Give Redis more memory (maxmemory), or check the disk that it writes to.',
      retryable: true,
      cause,
    });
  }
  if (READ_ONLY.test(message)) {
    return new JobsError('redis.read-only', 'Redis is a read-only replica.', {
      advice: 'Use an address that always points to the Redis master, including after a failover.',
      retryable: true,
      cause,
    });
  }
  if (isTlsError(firstError)) {
    return new JobsError('redis.tls', 'The TLS connection to Redis failed.', {
      advice:
        'Check the trusted CA, the client certificate if Redis requires one, and that the port uses TLS.',
      retryable: true,
      cause,
    });
  }
  if (UNREACHABLE.test(message)) {
    return new JobsError('redis.unreachable', 'Redis does not answer.', {
      advice:
        'Check that Redis is running, that its address is correct, and whether it requires TLS (rediss://).',
      retryable: true,
      cause,
    });
  }
  return undefined;
}

/** Matches Node's codes for untrusted certificates and OpenSSL's codes for other TLS failures. */
function isTlsError(error: unknown): boolean {
  const code = typeof error === 'object' && error !== null && 'code' in error ? error.code : undefined;
  return typeof code === 'string' && /^ERR_(SSL|TLS|OSSL)_|CERT|^UNABLE_TO_/.test(code);
}

/**
 * Unwraps an aggregate error. A host name with several addresses has one error per address, and a rejected
 * transaction (`EXECABORT`) has one per command.
 */
function unwrapFirstError(error: object): unknown {
  const nestedErrors = 'previousErrors' in error ? error.previousErrors : 'errors' in error && error.errors;
  return Array.isArray(nestedErrors) ? nestedErrors[0] : error;
}

/** Avoids `instanceof Error`, which fails for Node's socket errors inside a test sandbox. */
function hasMessage(error: unknown): error is { message: string } {
  return (
    typeof error === 'object' && error !== null && 'message' in error && typeof error.message === 'string'
  );
}

/** Awaits `work` and converts errors that concern Redis itself into a {@link JobsError}. */
export async function orRedisError<Result>(work: Promise<Result>): Promise<Result> {
  try {
    return await work;
  } catch (error) {
    throw toRedisError(error) ?? error;
  }
}

/** Returns the replies of a pipeline or transaction. Throws the error of the first command that failed. */
export async function unwrapReplies(work: Promise<[Error | null, unknown][] | null>): Promise<unknown[]> {
  const results = (await orRedisError(work)) ?? [];
  return results.map(([error, result]) => {
    if (error !== null) throw error;
    return result;
  });
}
