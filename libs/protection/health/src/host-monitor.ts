/* Keeps the status of a host's own cluster current, so that the requests of a round do not depend on the store's age. */
import { type Cluster, type JournalObject } from '@etcd-kloset/kloset';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { assessStore, type StatusOptions, type StoreStatus } from './cluster-state.ts';
import { decryptReading, encryptReading } from './encrypt-reading.ts';
import { type ClusterReading, updateReading } from './update-reading.ts';

/** A lost chunk can stay unnoticed for this long. On a standby host, the daily maintenance causes a complete reading sooner. */
const READ_ALL_MS = { active: HOUR_MS, standby: DAY_MS + HOUR_MS };

export interface MonitoredStatus extends StoreStatus {
  /** At least the entries since the previous round. */
  readonly journal: readonly JournalObject[];
}

/** Keeps the encrypted reading from one round to the next. */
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
  options: StatusOptions & { readonly cluster: string; readonly isStandby?: boolean },
): Promise<MonitoredStatus> {
  const { now, previous } = options;
  const storeUrl = cluster.store.storage.url;
  const bytes = await file.load();
  const saved = bytes && (decryptReading(cluster, bytes) as HostReading | undefined);
  const last = saved?.storeUrl === storeUrl ? saved : undefined;
  // Only a complete reading may close a problem that another host has opened.
  const hasForeignProblem =
    previous?.problems.some(({ id }) => last?.problemIds.includes(id) !== true) === true;
  const readAllMs = READ_ALL_MS[options.isStandby === true ? 'standby' : 'active'];
  let journal: readonly JournalObject[] = [];
  const reading = await updateReading(cluster, last, {
    ...options,
    isHost: true,
    readsAll: hasForeignProblem || Math.abs(+now - +(last?.readAt ?? 0)) >= readAllMs,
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
