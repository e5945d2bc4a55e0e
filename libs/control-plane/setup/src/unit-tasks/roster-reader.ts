import { type Cluster, createMonitoringRecordPoller } from '@etcd-kloset/kloset';
import { StorageError } from '@etcd-kloset/storage';
import { MINUTE_MS, unlessAborted } from '@etcd-kloset/timing';
import { parseRoster, type Roster, ROSTER_TOPIC } from './roster.ts';
import { type UnitContext, withClusterInStore } from './unit-context.ts';

/**
 * Opens the store and reads the roster at the start of each round. This has a time limit, because a hard NFS mount
 * returns no error while its server is down.
 */
export class RosterReader {
  readonly #context: UnitContext;
  readonly #pollRoster = createMonitoringRecordPoller(ROSTER_TOPIC);
  #isStoreOpen = false;

  constructor(context: UnitContext) {
    this.#context = context;
  }

  /** The time limit does not apply to `work`. @throws StorageError */
  async withRoster(work: (roster: Roster, cluster: Cluster, name: string) => Promise<void>): Promise<void> {
    // A blocked file operation cannot be cancelled. Further ones would take the threads that the notifications need.
    if (this.#isStoreOpen) throw noAnswerError();
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(noAnswerError()), MINUTE_MS);
    const signal = AbortSignal.any([this.#context.signal, timeout.signal]);
    this.#isStoreOpen = true;
    const access = withClusterInStore({ ...this.#context, signal }, async (cluster, name) => {
      const roster = parseRoster(await this.#pollRoster(cluster));
      clearTimeout(timer);
      timeout.signal.throwIfAborted();
      await work(roster, cluster, name);
    }).finally(() => {
      clearTimeout(timer);
      this.#isStoreOpen = false;
    });
    await unlessAborted(access, timeout.signal);
  }
}

function noAnswerError(): StorageError {
  return new StorageError('storage.unreachable', 'The store has not answered for a minute or more.', {
    advice: "Check the store's server and the network. If the store is a folder, check its mount.",
    retryable: true,
  });
}
