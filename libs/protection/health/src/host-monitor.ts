/* Keeps the status of a host's own cluster current, so that the requests of a round do not depend on the store's age. */
import { type Cluster, type JournalObject } from '@etcd-kloset/kloset';
import { assessStore, type StatusOptions, type StoreStatus } from './cluster-state.ts';
import { type ProblemList } from './problems/problem.ts';
import { type ClusterReading, updateReading } from './update-reading.ts';

/** A lost chunk can stay unnoticed for this long. */
const READ_ALL_MS = 3_600_000;

export interface MonitoredStatus extends StoreStatus {
  /** At least the entries since the previous round. */
  readonly journal: readonly JournalObject[];
}

export class HostMonitor {
  #reading: ClusterReading | undefined;
  #problemIds = new Set<string>();

  /** @throws StorageError */
  async readStatus(
    cluster: Cluster,
    options: StatusOptions & { readonly cluster: string },
  ): Promise<MonitoredStatus> {
    const { now, previous } = options;
    let journal: readonly JournalObject[] = [];
    this.#reading = await updateReading(cluster, this.#reading, {
      ...options,
      isHost: true,
      readsAll:
        Math.abs(+now - +(this.#reading?.readAt ?? 0)) >= READ_ALL_MS || this.#hasForeignProblem(previous),
      onJournalListed: (listed) => (journal = listed),
    });
    const evidenceByCluster = new Map([[options.cluster, this.#reading.stored]]);
    const status = await assessStore(cluster.store, evidenceByCluster, cluster, options);
    this.#problemIds = new Set(status.problemList.problems.map(({ id }) => id));
    return { ...status, journal };
  }

  /** Only a complete reading may close a problem that another host has opened. */
  #hasForeignProblem(previous: ProblemList | undefined): boolean {
    return previous?.problems.some(({ id }) => !this.#problemIds.has(id)) === true;
  }
}
