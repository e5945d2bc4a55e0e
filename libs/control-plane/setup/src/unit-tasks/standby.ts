/*
 * Runs continuous backup on one host of a cluster, while the others stand by.
 *
 * The change log itself shows whether a follower is alive, because each segment records when the next one is due. A
 * host that takes over stores a claim, and the newest claim applies. Two followers at once are safe, so no decision
 * depends on exact clocks.
 */
import { findFollowerLiveness } from '@etcd-kloset/catalog';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import {
  type Cluster,
  createMonitoringRecordPoller,
  readLastSegmentHeader,
  readMonitoringRecord,
  readNewestSegments,
  writeMonitoringRecord,
} from '@etcd-kloset/kloset';
import { pollUntil } from '@etcd-kloset/timing';
import { readEtcdClusterId, type UnitContext, withClusterInStore } from './unit-context.ts';

/** The time for a follower that has started or restarted to store its first segment. */
const FOLLOWER_STARTUP_MS = 90_000;
const STANDBY_POLL_MS = 10_000;
const ACTIVE_POLL_MS = 60_000;
/** How long a change-log segment counts as recent. Even an idle follower stores several segments in this time. */
const RECENT_SEGMENT_WINDOW_MS = 15 * 60_000;
/** A running follower stores at least one segment in this time. */
const LAST_SEGMENT_WINDOW_MS = 6 * 60_000;

export interface FollowerEvidence {
  readonly claim: { readonly host: string; readonly atMs: number } | undefined;
  /** When the next segment is due. Undefined if there is no recent one. */
  readonly segmentDueMs: number | undefined;
}

/** The time from which a standby host may take over. */
export function findTakeoverTime(
  { claim: followerClaim, segmentDueMs: nextSegmentDueAtMs = 0 }: FollowerEvidence,
  nowMs: number,
): number {
  if (followerClaim === undefined) return 0;
  // A time far in the future comes from a wrong clock, and must not keep every host waiting.
  const startupDeadlineMs =
    followerClaim.atMs > nowMs + FOLLOWER_STARTUP_MS ? 0 : followerClaim.atMs + FOLLOWER_STARTUP_MS;
  return Math.max(startupDeadlineMs, nextSegmentDueAtMs);
}

/** While no segment arrives, a follower continues despite a newer claim. Otherwise hosts could keep interrupting a slow base snapshot. */
export function hasOtherHostTakenOver(
  { claim: followerClaim, segmentDueMs: nextSegmentDueAtMs = 0 }: FollowerEvidence,
  host: string,
  nowMs: number,
): boolean {
  return followerClaim !== undefined && followerClaim.host !== host && nowMs <= nextSegmentDueAtMs;
}

/** Alternates between standing by and following, until the signal is aborted or the follower fails. */
export async function followOrStandBy(context: UnitContext): Promise<boolean> {
  const { report, signal } = context;
  const host = context.settings.name;
  for (;;) {
    try {
      await waitUntilThisHostTakesOver(context, host);
    } catch (error) {
      if (signal.aborted) return true;
      throw error;
    }
    report.note(`${host} runs continuous backup`);
    const stopController = new AbortController();
    const stopSignal = AbortSignal.any([signal, stopController.signal]);
    const isReplaced = createReplacementProbe(host);
    const wasTakenOverPromise = pollUntil(
      wrapProbeToTolerateOutages(context, () =>
        withClusterInStore({ ...context, signal: stopSignal }, isReplaced),
      ),
      { intervalMs: ACTIVE_POLL_MS, signal: stopSignal },
    )
      .catch((error: unknown) => {
        if (!stopSignal.aborted) report.warn(describeError(error));
        return false;
      })
      .finally(() => stopController.abort());
    const following = context.follow(stopSignal).finally(() => stopController.abort());
    const [outcome] = await Promise.allSettled([following]);
    if (!(await wasTakenOverPromise)) return following.then(() => true);
    if (outcome.status === 'rejected') report.warn(describeError(outcome.reason));
    report.note('another host has taken over continuous backup');
  }
}

async function waitUntilThisHostTakesOver(context: UnitContext, host: string): Promise<void> {
  const { report, signal } = context;
  let takeoverTimeMs = 0;
  let activeHost: string | undefined;
  const takeOverIfDue = async (cluster: Cluster): Promise<boolean> => {
    const dueAtMs = activeHost === undefined ? undefined : await readLiveFollowerDueTime(cluster);
    if (dueAtMs !== undefined) {
      takeoverTimeMs = dueAtMs;
      return false;
    }
    const claimAndDueTime = await readFollowerClaimAndDueTime(cluster);
    if (claimAndDueTime.claim?.host === host) return true;
    if (claimAndDueTime.claim?.host !== activeHost)
      report.note(`standing by for ${claimAndDueTime.claim?.host ?? 'no host'}`);
    activeHost = claimAndDueTime.claim?.host;
    takeoverTimeMs = Math.min(
      findTakeoverTime(claimAndDueTime, Date.now()),
      Date.now() + RECENT_SEGMENT_WINDOW_MS,
    );
    if (Date.now() < takeoverTimeMs) return false;
    // Check that etcd is reachable before storing a claim. A claim by a host that cannot reach etcd would only delay
    // the other hosts.
    await readEtcdClusterId(context);
    await writeMonitoringRecord(cluster, 'follower', { host, atMs: Date.now() });
    return (await readFollowerClaim(cluster))?.host === host;
  };
  await pollUntil(
    wrapProbeToTolerateOutages(
      context,
      async () => Date.now() >= takeoverTimeMs && withClusterInStore(context, takeOverIfDue),
    ),
    { intervalMs: STANDBY_POLL_MS, signal },
  );
}

/** Returns the check that the active host makes every minute. It lists nothing while the host's own claim is the newest. */
export function createReplacementProbe(host: string): (cluster: Cluster) => Promise<boolean> {
  const pollClaim = createMonitoringRecordPoller('follower');
  return async (cluster) =>
    parseFollowerClaim(await pollClaim(cluster))?.host !== host &&
    hasOtherHostTakenOver(await readFollowerClaimAndDueTime(cluster), host, Date.now());
}

/** Returns when the next segment is due, if the last one shows that a follower is alive. This takes one listing. */
export async function readLiveFollowerDueTime(cluster: Cluster): Promise<number | undefined> {
  const nowMs = Date.now();
  const { nextRecordBy = 0 } =
    (await readLastSegmentHeader(cluster, new Date(nowMs - LAST_SEGMENT_WINDOW_MS))) ?? {};
  return nowMs < nextRecordBy && nextRecordBy < nowMs + RECENT_SEGMENT_WINDOW_MS ? nextRecordBy : undefined;
}

async function readFollowerClaimAndDueTime(cluster: Cluster): Promise<FollowerEvidence> {
  const followerClaim = await readFollowerClaim(cluster);
  const newestSegments = await readNewestSegments(
    cluster,
    new Date(Date.now() - RECENT_SEGMENT_WINDOW_MS),
    undefined,
  );
  const liveness = findFollowerLiveness(newestSegments);
  return {
    claim: followerClaim,
    // A follower that was stopped records no due time for the next segment. It is usually being restarted, so allow it
    // the startup time.
    segmentDueMs:
      liveness && (liveness.nextRecordBy?.getTime() ?? +liveness.upToDateAt + FOLLOWER_STARTUP_MS),
  };
}

async function readFollowerClaim(cluster: Cluster): Promise<FollowerEvidence['claim']> {
  return parseFollowerClaim(await readMonitoringRecord(cluster, 'follower'));
}

function parseFollowerClaim(record: unknown): FollowerEvidence['claim'] {
  const { host, atMs } = (record ?? {}) as Record<string, unknown>;
  return typeof host === 'string' && typeof atMs === 'number' ? { host, atMs } : undefined;
}

/**
 * While etcd or the store is unavailable, the probe returns false, so a host stays the follower or stays on standby.
 * Each cause is logged once.
 */
function wrapProbeToTolerateOutages(
  { report }: UnitContext,
  probe: () => Promise<boolean>,
): () => Promise<boolean> {
  let lastErrorCode: string | undefined;
  return () =>
    probe().catch((error: unknown) => {
      if (!isKlosetError(error)) throw error;
      if (error.code !== lastErrorCode) report.warn(describeError(error));
      lastErrorCode = error.code;
      return false;
    });
}
