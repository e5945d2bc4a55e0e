import { type HostFilesSearch, searchHostFiles, type SnapshotEvidence } from '@etcd-kloset/catalog';
import { isKlosetError } from '@etcd-kloset/errors';
import { type Cluster } from '@etcd-kloset/kloset';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { LRUCache } from 'lru-cache';

/** A longer search continues in the background, and a later request gets its result. */
const WAIT_MS = 1000;

/** Searches the store for a cluster's host files, once for each latest snapshot that has none of its own. */
export class HostFilesEvidence {
  readonly #results = new LRUCache<string, HostFilesSearch>({ max: 10_000 });
  readonly #running = new Set<string>();

  /**
   * @param key identifies the cluster and its store
   * @returns undefined while the answer is not known
   */
  async read(
    key: string,
    latest: SnapshotEvidence | undefined,
    openCluster: () => Promise<Cluster>,
  ): Promise<Pick<HostFilesSearch, 'problem'> | undefined> {
    if (latest?.needsHostFiles !== true) return { problem: undefined };
    if (this.#results.get(key)?.latest !== latest.id && !this.#running.has(key))
      await withTimeoutOr(this.#search(key, latest.id, openCluster), WAIT_MS, () => undefined);
    const result = this.#results.get(key);
    return result?.latest === latest.id ? result : undefined;
  }

  async #search(key: string, latest: string, openCluster: () => Promise<Cluster>): Promise<void> {
    this.#running.add(key);
    try {
      this.#results.set(key, await searchHostFiles(await openCluster(), latest, this.#results.get(key)));
    } catch (error) {
      // The store index reports a store or a record that cannot be read.
      if (!isKlosetError(error)) throw error;
    } finally {
      this.#running.delete(key);
    }
  }
}
