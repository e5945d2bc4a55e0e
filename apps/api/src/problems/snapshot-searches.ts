import { isKlosetError } from '@etcd-kloset/errors';
import { type Cluster } from '@etcd-kloset/kloset';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { LRUCache } from 'lru-cache';

/** How long a request waits for a search. A longer search continues in the background, and a later request gets its result. */
const WAIT_MS = 1000;

type Search<Result> = (cluster: Cluster, latest: string, previous: Result | undefined) => Promise<Result>;

/** Searches the store for evidence that a snapshot's summary lacks, once for each latest snapshot of a cluster. */
export class SnapshotSearches<Result extends { readonly latest: string }> {
  readonly #search: Search<Result>;
  readonly #results = new LRUCache<string, Result>({ max: 10_000 });
  readonly #runningSearches = new Set<string>();

  constructor(search: Search<Result>) {
    this.#search = search;
  }

  /**
   * @param key identifies the cluster and its store
   * @returns undefined while the answer is not known
   */
  async getCachedOrSearch(
    key: string,
    latest: string,
    openCluster: () => Promise<Cluster>,
  ): Promise<Result | undefined> {
    if (this.#results.get(key)?.latest !== latest && !this.#runningSearches.has(key))
      await withTimeoutOr(this.#searchAndCache(key, latest, openCluster), WAIT_MS, () => undefined);
    const result = this.#results.get(key);
    return result?.latest === latest ? result : undefined;
  }

  async #searchAndCache(key: string, latest: string, openCluster: () => Promise<Cluster>): Promise<void> {
    this.#runningSearches.add(key);
    try {
      this.#results.set(key, await this.#search(await openCluster(), latest, this.#results.get(key)));
    } catch (error) {
      // An unreadable store or record is ignored here, because the store index already reports it.
      if (!isKlosetError(error)) throw error;
    } finally {
      this.#runningSearches.delete(key);
    }
  }
}
