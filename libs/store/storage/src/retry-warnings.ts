import { describeError } from '@etcd-kloset/errors';
import { formatDuration } from '@etcd-kloset/timing';
import { DEFAULT_RETRY_TIMEOUT_MS, type RetryPolicy } from './storage-wrappers.ts';

/**
 * Adds warnings to a retry policy. Each kind of failure is reported once per retry timeout, however many requests it
 * affects, and with its cause, which has the server's address.
 */
export function withRetryWarnings(policy: RetryPolicy, warn: (sentence: string) => void): RetryPolicy {
  const { giveUpAfterMs = DEFAULT_RETRY_TIMEOUT_MS, clock = () => performance.now() } = policy;
  const warnedAtByCode = new Map<string, number>();
  return {
    ...policy,
    onRetry: ({ error, tries }) => {
      // A single failure is normal, for example when a server closes an idle connection.
      if (tries === 1 || clock() - (warnedAtByCode.get(error.code) ?? -Infinity) < giveUpAfterMs) return;
      warnedAtByCode.set(error.code, clock());
      const problem = describeError(error).split('\n')[0]!.replace(/\.$/, '');
      warn(`${problem}. Trying again for up to ${formatDuration(giveUpAfterMs)}.`);
    },
  };
}
