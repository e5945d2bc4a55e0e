import { once } from 'node:events';
import { backupCluster } from '@etcd-kloset/backup';
import {
  clusterByName,
  EXTRA_BASE_FULL_EVERY_MS,
  EXTRA_BASE_LABELS,
  type MasterBundle,
  openStore,
  createOwnerRing,
} from '@etcd-kloset/kloset';
import { followCluster } from '@etcd-kloset/change-log';
import { openStorage } from '@etcd-kloset/storage';

/** The first message from {@link followDuring} to this process. */
export interface FollowerOrder {
  readonly store: string;
  readonly bundle: MasterBundle;
  readonly cluster: string;
  readonly endpoints: readonly string[];
  readonly everyMs: number;
  readonly takesExtraBases?: boolean;
}

/** A progress report. The first one means that the watch has started. */
export interface FollowerReport {
  /** The change log is stored up to this revision. */
  readonly revision: number;
  readonly processorMs: number;
}

// Runs continuous backup until the next message, and reports its CPU time.
const [{ store, bundle, cluster, endpoints, everyMs, takesExtraBases = false }] = (await once(
  // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- the process is an EventEmitter
  process,
  'message',
)) as [FollowerOrder];
const ending = new AbortController();
process.once('message', () => ending.abort());
const opened = clusterByName(await openStore(await openStorage(store)), createOwnerRing(bundle), cluster);
const before = process.cpuUsage();
const report = (revision: number): void => {
  const { user, system } = process.cpuUsage(before);
  process.send!({ revision, processorMs: (user + system) / 1000 } satisfies FollowerReport);
};
const take = (signal: AbortSignal): Promise<unknown> =>
  backupCluster({
    store: opened.store,
    ring: opened.ring,
    cluster,
    connection: { endpoints },
    labels: EXTRA_BASE_LABELS,
    fullEveryMs: EXTRA_BASE_FULL_EVERY_MS,
    warn: console.warn,
    signal,
  });
await followCluster({
  withStoredCluster: (work) => work(opened),
  connection: { endpoints },
  takeFullSnapshot: () => Promise.reject(new Error('the change log has a gap')),
  everyMs,
  // One interval stands for a minute.
  extraBases: takesExtraBases ? { takeSnapshot: take, minIntervalMs: 10 * everyMs } : undefined,
  signal: ending.signal,
  note: () => report(0),
  onStored: ({ revision }) => report(revision),
});
process.disconnect!();
