/* Publishes the incidents of the services on the event stream, and writes them to their clusters' journals. */
import { recordIncidentChanges } from '@etcd-kloset/audit';
import { type ProblemList } from '@etcd-kloset/health';
import { emitOnce, toRedisError } from '@etcd-kloset/jobs/internal';
import { type Cluster, clusterByName } from '@etcd-kloset/kloset';
import { buildDedupKey, type IncidentRecorder, truncate } from '@etcd-kloset/notify';
import { type Boot } from '@etcd-kloset/platform';
import { withRedisTimeout } from '../redis/redis-monitor.ts';

/** These limits keep an event within `MAX_EVENT_BYTES`. */
const MAX_NAMES_BYTES = 24 * 1024;
const MAX_TEXT_LENGTH = 2000;

export function createStreamRecorder(
  { config, fastRedis, log }: Boot,
  isRedisUsable: boolean,
): IncidentRecorder {
  return async (changes) => {
    if (!isRedisUsable) return changes;
    for (const [index, { data, isResolution, time }] of changes.entries()) {
      const type = isResolution ? 'problem.resolved' : 'problem.opened';
      // A problem can close and then open again with the same start, so the id includes the time of the change.
      const key = buildDedupKey(config.events.source, `${data.problem} ${data.since} ${time} ${type}`);
      const cause = truncate(data.cause, MAX_TEXT_LENGTH);
      try {
        for (const [part, clusters] of splitNames(data.clusters).entries())
          await withRedisTimeout(
            emitOnce(
              fastRedis,
              type,
              { ...data, cause, clusters },
              { id: `${key}/${part}`, time: new Date(time) },
            ),
          );
      } catch (error) {
        if (toRedisError(error) !== undefined) return changes.slice(index);
        log.error('A problem could not be published as an event.', { problem: data.problem, error });
      }
    }
    return [];
  };
}

function splitNames(names: string[]): string[][] {
  if (Buffer.byteLength(JSON.stringify(names)) <= MAX_NAMES_BYTES) return [names];
  const half = Math.ceil(names.length / 2);
  return [...splitNames(names.slice(0, half)), ...splitNames(names.slice(half))];
}

/** @param findStore returns the name of a cluster's store, or undefined if the cluster is not known */
export function createJournalRecorder(
  { log, stores }: Boot,
  { problems, pending, hasUnknownClusters }: ProblemList,
  findStore: (cluster: string) => string | undefined,
): IncidentRecorder {
  const outages = [...problems, ...pending].filter(
    ({ code, endedAt }) => ['store.unavailable', 'store.full'].includes(code) && endedAt === undefined,
  );
  const openCluster = async (
    name: string,
    storeOfIncident: string | undefined,
  ): Promise<Cluster | 'later' | undefined> => {
    // A cluster that was just removed still gets the end of its incidents.
    const storeName = findStore(name) ?? stores.names.find((each) => each === storeOfIncident);
    if (storeName === undefined) return hasUnknownClusters === true ? 'later' : undefined;
    if (outages.some(({ store }) => store === storeName)) return 'later';
    const { store, ring } = await stores.open(storeName, 'read');
    return clusterByName(store, ring, name);
  };
  const warn = (reason: string): void =>
    log.warn('A problem could not be written to the journal.', { reason });
  return (changes) => recordIncidentChanges(changes, { actor: 'the services', openCluster, warn });
}
