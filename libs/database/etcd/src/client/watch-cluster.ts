import { setTimeout as sleep } from 'node:timers/promises';
import { type Member } from './member-types.ts';
import { cancelledError, unlessCancelled } from './connection-settings.ts';
import { EtcdError } from './etcd-error.ts';
import { type RankedMember } from './rank-members.ts';
import { ENDPOINT_SPECIFIC_CODES } from './auth-session.ts';
import { isTooCostlyToWatch, tooFarBehindError } from './watch-limit.ts';
import {
  LAG_TIMEOUT_MS,
  type MemberWatchOptions,
  type WatchedRevision,
  type WatchOptions,
} from './watch-member.ts';

interface WatchedCluster {
  /** Returns the members, best first. */
  readonly listRankedMembers: () => Promise<readonly RankedMember[]>;
  readonly watch: (member: Member, options: MemberWatchOptions) => AsyncIterable<WatchedRevision>;
}

/** The pauses before each further attempt. They allow for a leader election, which takes some seconds. */
const PAUSES_MS = [0, 500, 1000, 2000, 4000, 8000, 16_000];
/** A watch that lasted this long counts as successful, even if it delivered no events. */
const LASTING_MS = 60_000;

/**
 * Yields every revision from `options.from` in order. If a member fails, freezes or falls behind, the watch
 * resumes at another member.
 *
 * Nothing is read ahead while the consumer is busy. To stop, leave the loop or abort the signal.
 *
 * @throws EtcdError `etcd.compacted`, with `context.compactRevision`; `etcd.restored`; `etcd.revision-too-large`,
 * with `context.revision`; `etcd.too-far-behind`; or the last error if all attempts have failed for half a minute
 */
export async function* watchCluster(
  cluster: WatchedCluster,
  options: WatchOptions,
): AsyncGenerator<WatchedRevision, void, undefined> {
  const { signal, lagTimeoutMs: initialLagTimeoutMs = LAG_TIMEOUT_MS } = options;
  /** The members that have failed since the last delivered revision. */
  const failedMemberIds = new Set<string>();
  let { from: nextRevision } = options;
  let lastRevisionWithEvents: WatchedRevision | undefined;
  let lagTimeoutMs = initialLagTimeoutMs;
  let usesFragments = false;
  let interruption: { readonly member: Member | undefined; readonly error: EtcdError } | undefined;
  for (let failureCount = 0; ; failureCount++) {
    let member: Member | undefined;
    const startedAt = performance.now();
    try {
      const chosen = chooseMember(
        await unlessCancelled(cluster.listRankedMembers(), signal),
        failedMemberIds,
      );
      member = chosen.member;
      if (interruption !== undefined) {
        await options.beforeResume?.();
        if (interruption.member !== undefined && interruption.member.id !== member.id)
          options.onMemberChange?.(member, interruption.error);
      }
      interruption = undefined;
      const { revision: memberRevision = 0n, dbSizeInUse: databaseBytes = 0 } = chosen.status ?? {};
      const revisions = Number(memberRevision - nextRevision) + 1;
      if (isTooCostlyToWatch({ revisions, bytes: 0 }, databaseBytes)) throw tooFarBehindError(revisions);
      const mayStartAtCompaction = lastRevisionWithEvents === undefined && options.mayStartAtCompaction;
      const watchOptions = {
        ...options,
        from: nextRevision,
        before: lastRevisionWithEvents?.rows ?? options.before,
        lagTimeoutMs,
        fragments: usesFragments,
        mayStartAtCompaction,
        databaseBytes,
      };
      for await (const watchedRevision of cluster.watch(member, watchOptions)) {
        if (watchedRevision.rows.length > 0) {
          nextRevision = watchedRevision.revision + 1n;
          lastRevisionWithEvents = watchedRevision;
          failureCount = 0;
          failedMemberIds.clear();
          lagTimeoutMs = initialLagTimeoutMs;
        }
        yield watchedRevision;
      }
      usesFragments = false;
    } catch (error) {
      if (signal?.aborted === true) throw cancelledError(signal);
      if (getErrorCode(error) === 'etcd.too-much' && !usesFragments) {
        usesFragments = true;
        continue;
      }
      // On an idle cluster no new revision resets the failure count. A long-lasting watch therefore resets it, so that
      // occasional disconnections do not add up.
      if (performance.now() - startedAt > LASTING_MS && getErrorCode(error) !== 'etcd.stalled')
        failureCount = 0;
      // Increase the timeout after a stall, because a busy member may take a long time to send a backlog of large
      // revisions, and starts over with each new watch.
      if (getErrorCode(error) === 'etcd.stalled') lagTimeoutMs *= 2;
      const retryDelayMs = PAUSES_MS[failureCount];
      if (!isTemporary(error) || retryDelayMs === undefined) throw error;
      interruption ??= { member, error };
      if (member !== undefined) failedMemberIds.add(member.id);
      await sleep(retryDelayMs, undefined, { signal }).catch(() => undefined);
    }
  }
}

/** Returns the best voter that has not failed, or the best voter if all have failed. */
function chooseMember(members: readonly RankedMember[], failed: Set<string>): RankedMember {
  const usableMembers = members.filter(
    ({ member, exclusionReason }) => exclusionReason === undefined && !member.isLearner,
  );
  const untriedMember = usableMembers.find(({ member }) => !failed.has(member.id));
  if (untriedMember === undefined) failed.clear();
  const bestMember = untriedMember ?? usableMembers[0];
  if (bestMember !== undefined) return bestMember;
  throw new EtcdError('etcd.unreachable', 'No voting member of the cluster can be reached.', {
    advice: members.find(({ exclusionReason }) => exclusionReason !== undefined)?.exclusionReason,
    retryable: true,
  });
}

function getErrorCode(error: unknown): string | undefined {
  return error instanceof EtcdError ? error.code : undefined;
}

function isTemporary(error: unknown): error is EtcdError {
  return error instanceof EtcdError && (error.retryable || ENDPOINT_SPECIFIC_CODES.has(error.code));
}
