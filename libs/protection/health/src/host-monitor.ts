/* Keeps the status of a host's own cluster current, so that the requests of a round do not depend on the store's age. */
import { type Cluster, type JournalObject } from '@etcd-kloset/kloset';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { assessStore, type StatusOptions, type StoreStatus } from './cluster-state.ts';
import { decryptReading, encryptReading } from './encrypt-reading.ts';
import { type ClusterReading, updateReading } from './update-reading.ts';

/**
 * A lost chunk can stay unnoticed for this long. One host has its round in each minute, so a prime number of minutes passes
 * the complete readings from host to host.
 */
const READ_ALL_MS = 59 * MINUTE_MS;
/** After a longer pause, a host does not assume that the others have had their rounds. */
const MAX_TURN_MS = 10 * MINUTE_MS;

export interface MonitoredStatus extends StoreStatus {
  /** At least the entries since the previous round. */
  readonly journal: readonly JournalObject[];
}

/** Keeps the encrypted reading from one run of the status unit to the next. */
interface ReadingFile {
  load(): Promise<Buffer | undefined>;
  save(bytes: Buffer): Promise<void>;
}

interface HostReading extends ClusterReading {
  /** A copy of a store has the same keys. */
  readonly storeUrl: string;
  readonly problemIds: readonly string[];
}

/** @throws StorageError */
export async function readStatusOnHost(
  cluster: Cluster,
  file: ReadingFile,
  options: StatusOptions & { readonly cluster: string },
): Promise<MonitoredStatus> {
  const { now, previous } = options;
  const storeUrl = cluster.store.storage.url;
  const bytes = await file.load();
  const saved = bytes && (decryptReading(cluster, bytes) as HostReading | undefined);
  const last = saved?.storeUrl === storeUrl ? saved : undefined;
  // Only a complete reading may close a problem that another host has opened.
  const hasForeignProblem =
    previous?.problems.some(({ id }) => last?.problemIds.includes(id) !== true) === true;
  const pauseMs = Math.abs(+now - +(last?.checkedAt ?? 0));
  const previousRound = new Date(+now - (pauseMs > MAX_TURN_MS ? pauseMs : Math.min(pauseMs, MINUTE_MS)));
  let journal: readonly JournalObject[] = [];
  const reading = await updateReading(cluster, last, {
    ...options,
    isHost: true,
    previousRound,
    readsAll:
      hasForeignProblem || Math.floor(+now / READ_ALL_MS) !== Math.floor(+previousRound / READ_ALL_MS),
    onJournalListed: (listed) => (journal = listed),
  });
  const status = await assessStore(
    cluster.store,
    new Map([[options.cluster, reading.stored]]),
    cluster,
    options,
  );
  const next: HostReading = {
    ...reading,
    storeUrl,
    problemIds: status.problemList.problems.map(({ id }) => id),
  };
  await file.save(encryptReading(cluster, next));
  return { ...status, journal };
}
