/* Counts the requests of an operator's commands without a cache. They need no etcd, so they also run on a saved bucket. */
import { rmSync } from 'node:fs';
import path from 'node:path';
import { listSnapshots, withReadMemo } from '@etcd-kloset/kloset';
import { DAY_MS, HOSTS, type Installation, MINUTE_MS } from './installation.ts';
import { formatCounts } from './meter.ts';

export type Log = (line: string) => void;

export async function measureStatus(installation: Installation, log: Log): Promise<number> {
  const { requests } = await installation.meter.measure(() =>
    installation.runOnHost(HOSTS[0], ['status', '--no-cache']),
  );
  log(`status at ${new Date().toISOString()} (${requests.length}): ${formatCounts(requests)}`);
  return requests.length;
}

/**
 * The point in the recovery window lies shortly before a daily snapshot, where the replay is longest. The lock keeps the change
 * log for a month. The base of such a point is forgotten, so that point follows the day's only real backup.
 *
 * @returns the requests for each point, apart from those for the snapshot's chunks
 */
export async function measureRestores(installation: Installation, log: Log): Promise<Record<string, number>> {
  const { snapshots } = await listSnapshots([withReadMemo(installation.owner)]);
  const points: Record<string, string[]> = { latest: [], now: ['--time=now'] };
  const addPoints = (label: string, timeMs: number): void => {
    const next = snapshots.find(({ summary }) => Date.parse(summary.time) > timeMs)!.summary;
    points[`time ${label}`] = [`--time=${new Date(timeMs).toISOString()}`];
    points[`revision ${label}`] = [`--revision=${next.revision - 2}`];
  };
  addPoints('an hour ago', Date.parse(snapshots.at(-1)!.summary.time) - 2 * MINUTE_MS);
  const midnightMs = Date.now() - (Date.now() % DAY_MS);
  const inWindowMs = midnightMs - 6 * DAY_MS - 125 * MINUTE_MS;
  if (inWindowMs > installation.startMs) addPoints('6 days ago', inWindowMs);
  const lockedMs = midnightMs - 29 * DAY_MS - 30 * MINUTE_MS;
  if (lockedMs > installation.startMs) {
    const forgotten = await listSnapshots([withReadMemo(installation.owner)], 'forgotten');
    const base = [...snapshots, ...forgotten.snapshots]
      .map(({ summary }) => summary)
      .find(({ time }) => Math.abs(Date.parse(time) - (lockedMs - 30 * MINUTE_MS)) < 10 * MINUTE_MS)!;
    points['time 29 days ago'] = [`--time=${new Date(lockedMs).toISOString()}`];
    points['revision 29 days ago'] = [`--revision=${base.revision + 1}`];
  }
  const counts: Record<string, number> = {};
  const file = path.join(installation.folder, 'restored.db');
  for (const [label, point] of Object.entries(points)) {
    const { requests } = await installation.meter.measure(() =>
      installation.runAsOwner(['restore', 'latest', ...point, '-o', file]),
    );
    rmSync(file);
    counts[label] = requests.filter((request) => !/^get .*\/chunks\//.test(request)).length;
    log(`restore ${label} (${counts[label]}): ${formatCounts(requests)}`);
  }
  return counts;
}
