/*
 * Keeps the notifier's state in three places, so that no single loss repeats or loses an incident: in memory, in Redis for the other
 * replicas, and in the first store for a restart with an empty Redis. The copy with the highest revision applies.
 */
import { type ProblemList } from '@etcd-kloset/health';
import { keys, orRedisError, toRedisError } from '@etcd-kloset/jobs/internal';
import { type Cluster, readMonitoringRecord, writeMonitoringRecord } from '@etcd-kloset/kloset';
import { type NotifierState, type NotifierStateStore } from '@etcd-kloset/notify';
import { type Boot } from '@etcd-kloset/platform';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { openInstallationFolder } from '../inventory/configured-clusters.ts';

export const STORE_TIMEOUT_MS = 5000;

export type NotifierBoot = Pick<Boot, 'config' | 'fastRedis' | 'log' | 'stores'>;

export class SharedState implements NotifierStateStore {
  readonly #boot: NotifierBoot;
  #state: NotifierState | undefined;
  /** The revision that the store is known to have. */
  #storedRevision = 0;
  #pendingWrite: Promise<void> | undefined;
  /** While this is false, saving does not wait for Redis. */
  isRedisAvailable = false;
  /** Whether this or an earlier process is known to have kept a copy of the notifier's state in Redis. */
  wasShared = false;
  /** Whether Redis had a copy of the notifier's state when it was last read, or has been given one since. */
  isInRedis = false;

  constructor(boot: NotifierBoot) {
    this.#boot = boot;
  }

  get current(): NotifierState | undefined {
    return this.#state;
  }

  load(): Promise<NotifierState | undefined> {
    return Promise.resolve(this.#state);
  }

  async save(state: NotifierState): Promise<void> {
    this.#state = state;
    if (state.revision > this.#storedRevision)
      this.#pendingWrite ??= this.#writeToStore().finally(() => (this.#pendingWrite = undefined));
    if (!this.isRedisAvailable) return;
    const { client, prefix } = this.#boot.fastRedis;
    this.wasShared = true;
    const [key, stateJson] = [keys.notifierState(prefix), JSON.stringify(state)];
    try {
      // `XX` only overwrites an existing key. If Redis lost the state during this round, the key stays missing and the
      // next round detects the loss.
      await (this.isInRedis ? client.set(key, stateJson, 'XX') : client.set(key, stateJson));
      this.isInRedis = true;
    } catch (error) {
      if (toRedisError(error) === undefined) throw error;
      this.isRedisAvailable = false;
    }
  }

  /** Keeps the list in memory only. A replica that does not notify needs it to derive its next list. */
  setProblemListInMemory(list: ProblemList): void {
    this.#state = { revision: 0, channels: {}, ...this.#state, list };
  }

  /** @throws JobsError `redis.*` */
  async adoptFromRedis(): Promise<void> {
    const { client, prefix } = this.#boot.fastRedis;
    const stateJson = await orRedisError(client.get(keys.notifierState(prefix)));
    this.isInRedis = stateJson !== null;
    if (stateJson === null) return;
    this.#adoptIfNewer(JSON.parse(stateJson));
    this.wasShared = true;
  }

  /** Adopts the store's copy of the notifier's state if it is newer. Does nothing if the store has no copy or does not answer. */
  async adoptFromStore(): Promise<void> {
    const pendingRead = openNotifierStateFolder(this.#boot)
      .then(
        (notifierStateFolder) => notifierStateFolder && readMonitoringRecord(notifierStateFolder, 'notified'),
      )
      .catch(() => undefined);
    const storedState = await withTimeoutOr(pendingRead, STORE_TIMEOUT_MS, () => undefined);
    if (!isNotifierState(storedState)) return;
    this.#storedRevision = storedState.revision;
    this.wasShared = true;
    // If the revisions are equal, keep the state from memory or Redis, whose problem list is newer than the store's.
    if (storedState.revision > (this.#state?.revision ?? -1)) this.#state = storedState;
  }

  /** Waits briefly until the store has the last state. */
  async waitForStoreWrite(): Promise<void> {
    await withTimeoutOr(this.#pendingWrite ?? Promise.resolve(), STORE_TIMEOUT_MS, () => undefined);
  }

  #adoptIfNewer(copy: unknown): void {
    if (!isNotifierState(copy)) return;
    const ownState = this.#state;
    const isNewer =
      ownState === undefined ||
      copy.revision > ownState.revision ||
      (copy.revision === ownState.revision && (copy.list?.time ?? '') > (ownState.list?.time ?? ''));
    if (isNewer) this.#state = copy;
  }

  async #writeToStore(): Promise<void> {
    try {
      const notifierStateFolder = await openNotifierStateFolder(this.#boot);
      while (notifierStateFolder !== undefined && this.#state!.revision > this.#storedRevision) {
        const state = this.#state!;
        await writeMonitoringRecord(notifierStateFolder, 'notified', state);
        this.#storedRevision = state.revision;
      }
    } catch (error) {
      // The next round tries again.
      this.#boot.log.debug('The state of the notifications could not be written to the store.', { error });
    }
  }
}

/**
 * The folder in the first store that the replicas share. Returns undefined if no notification channel is configured,
 * because no notification could then be repeated or lost.
 */
export async function openNotifierStateFolder({
  config,
  stores,
}: NotifierBoot): Promise<Cluster | undefined> {
  const [name] = stores.names;
  if (name === undefined || config.webhooks.length === 0) return undefined;
  return openInstallationFolder({ config, stores }, name);
}

function isNotifierState(value: unknown): value is NotifierState {
  const { revision, channels: stateByChannel } = (value ?? {}) as Partial<NotifierState>;
  return typeof revision === 'number' && typeof stateByChannel === 'object';
}
