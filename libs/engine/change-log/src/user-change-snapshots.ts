/*
 * Takes a snapshot when users, roles or the authentication setting have changed. A watch omits them, so only a snapshot stores them.
 *
 * etcd is compared with the newest snapshot in the store. Any backup therefore counts, and a change is also noticed after a restart.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { type EtcdClient, EtcdError, rankSnapshotSources } from '@etcd-kloset/etcd';
import { findNewestSnapshot, type SnapshotSummary } from '@etcd-kloset/kloset';
import { unlessAborted } from '@etcd-kloset/timing';
import { type Chain } from './chain-manager.ts';
import { type FollowOptions } from './follow-options.ts';
import { type PendingSegments } from './pending-segments.ts';

type AuthSetting = NonNullable<SnapshotSummary['etcd']['auth']>;

/** A script makes several changes in a row, so the snapshot waits for a pause of this length, but at most `MAX_SETTLE_ROUNDS` times. */
const SETTLE_MS = 2000;
const MAX_SETTLE_ROUNDS = 15;
/** The time between two snapshots doubles while the changes continue. */
const MIN_INTERVAL_MS = 30_000;
const MAX_INTERVAL_MS = 10 * 60_000;

export class UserChangeSnapshots {
  readonly #options: FollowOptions;
  readonly #pendingSegments: PendingSegments;
  readonly #fail: (error: unknown) => void;
  /** The setting that the store is known to have. */
  #stored: { readonly chain: Chain; readonly setting: AuthSetting } | undefined;
  /** The setting for which the last snapshot was taken. */
  #requested: AuthSetting | undefined;
  #isSupported = false;
  #hasWarned = false;
  #intervalMs = MIN_INTERVAL_MS;
  /** A `performance.now()` value. */
  #pausedUntil = -Infinity;
  #running: Promise<void> | undefined;

  /** @param fail receives the errors that must end the follower */
  constructor(options: FollowOptions, pendingSegments: PendingSegments, fail: (error: unknown) => void) {
    this.#options = options;
    this.#pendingSegments = pendingSegments;
    this.#fail = fail;
  }

  /** Runs in the background, so that it never delays the watch. */
  snapshotIfUsersChanged(client: EtcdClient, chain: Chain): void {
    if (performance.now() < this.#pausedUntil) return;
    this.#running ??= this.#compareAndSnapshot(client, chain)
      .then(
        () => {
          if (!this.#options.signal.aborted) this.#pendingSegments.recordUserBackupState(false);
        },
        (error: unknown) => this.#reportFailure(error),
      )
      .finally(() => (this.#running = undefined));
  }

  /** Waits for a running snapshot, which the follower's signal aborts. */
  async waitUntilIdle(): Promise<void> {
    await this.#running;
  }

  async #compareAndSnapshot(client: EtcdClient, chain: Chain): Promise<void> {
    const { extraBases, takeFullSnapshot, note, signal } = this.#options;
    if (!(await this.#canReadSetting(client))) return;
    let setting = await client.authSetting();
    this.#hasWarned = false;
    const hasNeverHadUsers = !setting.enabled && setting.revision <= 1;
    if (
      hasNeverHadUsers ||
      (this.#stored?.chain === chain && isDeepStrictEqual(this.#stored.setting, setting))
    )
      return;
    for (let round = 0; round < MAX_SETTLE_ROUNDS; round++) {
      const previous = setting;
      await sleep(SETTLE_MS, undefined, { signal });
      setting = await client.authSetting();
      if (isDeepStrictEqual(setting, previous)) break;
    }
    if (await this.#isStored(chain, setting)) {
      this.#stored = { chain, setting };
      return;
    }
    const hasBeenQuiet = performance.now() > this.#pausedUntil + this.#intervalMs;
    this.#intervalMs = hasBeenQuiet ? MIN_INTERVAL_MS : Math.min(2 * this.#intervalMs, MAX_INTERVAL_MS);
    note?.('taking a snapshot, because users, roles or authentication have changed');
    const takeSnapshot = (): Promise<unknown> => extraBases?.takeSnapshot(signal) ?? takeFullSnapshot(0);
    try {
      const limit = extraBases?.limitConcurrency;
      await (limit === undefined ? takeSnapshot() : unlessAborted(limit(takeSnapshot), signal));
      this.#requested = setting;
    } finally {
      this.#pausedUntil = performance.now() + this.#intervalMs;
    }
  }

  /** The request passes through Raft, where a member of etcd 3.4 cannot apply it. Every member that answers must therefore be newer. */
  async #canReadSetting(client: EtcdClient): Promise<boolean> {
    if (this.#isSupported) return true;
    const versions = (await rankSnapshotSources(client)).flatMap(({ status }) => status?.version ?? []);
    if (versions.some((version) => /^3\.[0-4]\./.test(version)))
      this.#pausedUntil = performance.now() + MAX_INTERVAL_MS;
    else this.#isSupported = versions.length > 0;
    return this.#isSupported;
  }

  async #isStored({ etcdCluster, timeline }: Chain, setting: AuthSetting): Promise<boolean> {
    const {
      withStoredCluster,
      limitConcurrency = <T>(work: () => Promise<T>) => work(),
      signal,
    } = this.#options;
    const timelineNumber = await unlessAborted(timeline, signal);
    const newest = await limitConcurrency(() =>
      withStoredCluster((cluster) =>
        findNewestSnapshot(
          cluster,
          ({ etcd, proof }) =>
            etcd.clusterId === etcdCluster && (etcd.timeline ?? 1) >= timelineNumber! && proof !== 'mismatch',
        ),
      ),
    );
    // A snapshot that does not record the setting has it if it was taken for it.
    return newest !== undefined && isDeepStrictEqual(newest.etcd.auth ?? this.#requested, setting);
  }

  #reportFailure(error: unknown): void {
    if (this.#options.signal.aborted) return;
    if (!isKlosetError(error) || error.code === 'key.ended') {
      this.#fail(error);
      return;
    }
    // The watch reports an etcd that is unavailable.
    const isInterruption = error instanceof EtcdError && (error.retryable || error.code === 'etcd.cancelled');
    if (isInterruption) return;
    this.#pendingSegments.recordUserBackupState(true);
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#options.warn?.(
      `changes of users and roles may be missing from the backups: ${describeError(error)}`,
    );
  }
}
