/*
 * A problem of a cluster opens or closes only on a reading that has just been checked against the store. An older one may
 * lack another program's backup, or a change that the previous notifier has already seen.
 */
import { type ProblemList } from '@etcd-kloset/health';
import { mapConcurrently } from '@etcd-kloset/timing';
import { type ClusterPlace, type ReadingsService } from '../store-index/readings.service.ts';
import { waitForAllWithTimeout } from '../store-index/wait-for-all.ts';

const CHECKS_AT_ONCE = 8;

/** Returns the names of the clusters that have other problems in the two lists. */
export function listClustersWithChangedProblems(
  list: ProblemList,
  previous: ProblemList | undefined,
): Set<string> {
  const [now, before] = [list, previous].map(
    (each) =>
      new Map(
        [...(each?.problems ?? []), ...(each?.pending ?? [])]
          .filter(({ store, clusters }) => store !== undefined && clusters.length === 1)
          .map(({ id, code, clusters }) => [`${code} ${id}`, clusters[0]!]),
      ),
  );
  return new Set(
    [...now!, ...before!].flatMap(([key, name]) => (now!.has(key) && before!.has(key) ? [] : name)),
  );
}

export class ReadingChecks {
  readonly #readings: Pick<ReadingsService, 'get' | 'update'>;
  /** For each cluster whose check has outlasted a round, how recent its reading must become. */
  #awaitedSinceMs = new Map<string, number>();

  constructor(readings: Pick<ReadingsService, 'get' | 'update'>) {
    this.#readings = readings;
  }

  /**
   * Checks the readings that are older than `sinceMs`. A reading that cannot be updated counts as checked, because its
   * error is evidence too.
   *
   * @returns the names of the clusters whose check has not finished within `waitMs`
   */
  async check(places: readonly ClusterPlace[], sinceMs: number, waitMs: number): Promise<Set<string>> {
    const getSinceMs = ({ name }: ClusterPlace): number => this.#awaitedSinceMs.get(name) ?? sinceMs;
    const isRecent = (place: ClusterPlace): boolean =>
      +(this.#readings.get(place).reading?.checkedAt ?? 0) >= getSinceMs(place);
    const deadline = AbortSignal.timeout(waitMs);
    const checks = mapConcurrently(places, CHECKS_AT_ONCE, async (place) => {
      if (!deadline.aborted && !isRecent(place)) await this.#readings.update(place);
    });
    await waitForAllWithTimeout([checks], waitMs);
    const unchecked = places.filter(
      (place) => !isRecent(place) && this.#readings.get(place).error === undefined,
    );
    this.#awaitedSinceMs = new Map(unchecked.map((place) => [place.name, getSinceMs(place)]));
    return new Set(this.#awaitedSinceMs.keys());
  }
}
