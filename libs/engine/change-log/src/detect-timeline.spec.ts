import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { detectTimeline, type ObservedState } from './detect-timeline.ts';
import { type HistoryEnd } from './history-end.ts';

const ETCD = { clusterId: 'c1', members: [], alarms: [], timeline: 1 };

function createSnapshot(revision: number, timeMs: number): SnapshotSummary {
  return { revision, time: new Date(timeMs).toISOString(), etcd: ETCD } as unknown as SnapshotSummary;
}

/** Returns the timeline of a backup that begins after one minute and reads the given revision. */
async function detectAtRevision(
  { snapshot, newest }: Pick<HistoryEnd, 'snapshot'> & { readonly newest: SnapshotSummary },
  revision: number,
  changes: Partial<ObservedState> = {},
): Promise<number> {
  const { timeline } = await detectTimeline(
    {
      etcdCluster: 'c1',
      timeline: 1,
      highestTimeline: 1,
      checkpoints: new Map(),
      revision: newest.revision,
      snapshot,
      pieces: [snapshot, newest],
    },
    {
      etcd: ETCD,
      revision,
      compactRevision: 0,
      rows: undefined,
      epoch: 1,
      startedAtMs: 60_000,
      isConfirmed: true,
      readClusterRevision: () => Promise.resolve(revision),
      compareRows: () => Promise.resolve(undefined),
      ...changes,
    },
  );
  return timeline;
}

describe('the timeline of a backup', () => {
  it('is new if etcd is behind the last snapshot, although it has reached the piece that was observed last', async () => {
    const stored = { snapshot: createSnapshot(7, 1000), newest: createSnapshot(1, 20_000) };
    expect(await detectAtRevision(stored, 1)).toBe(2);
    expect(await detectAtRevision(stored, 7)).toBe(1);
  });

  it('is new if etcd was behind an old snapshot, although the newest piece is dated later and etcd has overtaken it since', async () => {
    const stored = { snapshot: createSnapshot(5, 1000), newest: createSnapshot(8, 300_000) };
    const overtaken = { readClusterRevision: () => Promise.resolve(10) };
    expect(await detectAtRevision(stored, 1, overtaken)).toBe(2);
    expect(await detectAtRevision(stored, 5, overtaken)).toBe(1);
  });

  it('is unchanged if only the member that was read is behind the store', async () => {
    const snapshot = createSnapshot(7, 1000);
    const laggingMember = { isConfirmed: false, readClusterRevision: () => Promise.resolve(9) };
    expect(await detectAtRevision({ snapshot, newest: snapshot }, 5, laggingMember)).toBe(1);
  });
});
