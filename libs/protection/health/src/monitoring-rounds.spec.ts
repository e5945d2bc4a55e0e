/* A monitor that continues its listings must report in its next round what a complete reading reports. */
import {
  announceChange,
  changeLogObjectName,
  chunkName,
  type Cluster,
  clusterByName,
  DEFAULT_SETUP_POLICY,
  ensureClusterConfigObject,
  monitorCluster,
  newTimestampedId,
  putDamageNote,
  putReport,
  putSegment,
  readMonitoringRecord,
  recordPolicy,
  snapshotRecordName,
  type SnapshotSummary,
  writeMonitoringRecord,
} from '@etcd-kloset/kloset';
import {
  createMemoryStorage,
  type MemoryStorage,
  newStore,
  putMarkerUnlessValidExists,
  putRecord,
} from '@etcd-kloset/kloset/testing';
import { readStoreStatus } from './cluster-state.ts';

const MINUTE_MS = 60_000;
const NO_ROWS = { bytes: new Uint8Array(0), lengths: new Uint32Array(0), tombstones: new Uint8Array(0) };

let nowMs: number;
let storage: MemoryStorage;
let cluster: Cluster;
let cacheEntries: Map<string, Buffer>;
let snapshots: { id: string; digest: string }[];
let segmentIds: string[];

beforeEach(async () => {
  nowMs = Date.parse('2026-03-01T00:00:10Z');
  const clock = {
    get now() {
      return new Date(nowMs);
    },
  };
  storage = createMemoryStorage({ clock, lockDays: 30 });
  const { store, ring } = await newStore(storage);
  cluster = clusterByName({ ...store, created: new Date(nowMs).toISOString() }, ring, 'prod');
  [cacheEntries, snapshots, segmentIds] = [new Map<string, Buffer>(), [], []];
  await ensureClusterConfigObject(cluster, 'prod', [], new Date(nowMs));
  await recordPolicy(cluster, DEFAULT_SETUP_POLICY);
  for (let hour = 0; hour < 100; hour++) {
    nowMs += 60 * MINUTE_MS;
    await backUp();
  }
  await follow(10);
  await runRound();
  await follow(1);
});

async function backUp(changes: Partial<SnapshotSummary> = {}): Promise<void> {
  const time = new Date(nowMs);
  const [id, digest] = [newTimestampedId(time), String(snapshots.length).padStart(64, '0')];
  await storage.put(chunkName(cluster.id, digest), Buffer.alloc(10));
  const summary = {
    id,
    cluster: 'prod',
    time: time.toISOString(),
    source: 'cluster' as const,
    proof: 'proven' as const,
    parent: snapshots.at(-1)?.id,
    revision: 1 + segmentIds.length,
    compactRevision: 0,
    etcd: { clusterId: 'a1', timeline: 1, members: [], alarms: [] },
  };
  await putRecord(cluster, { ...summary, ...changes }, [{ kind: 'chunk', digest, size: 10 }]);
  snapshots.push({ id, digest });
}

async function follow(minutes: number): Promise<void> {
  for (let minute = 0; minute < minutes; minute++) {
    nowMs += MINUTE_MS;
    const after = 1 + segmentIds.length;
    const position = { etcdCluster: 'a1', timeline: 1, after, to: after + 1, previous: segmentIds.at(-1) };
    const liveness = { connectedAt: 1, seenAt: nowMs, upToDateAt: nowMs, nextRecordBy: nowMs + 150_000 };
    segmentIds.push(
      await putSegment(cluster, { ...position, ...liveness, times: [] }, NO_ROWS, new Date(nowMs)),
    );
  }
}

async function readProblems(handle: Cluster): Promise<string[]> {
  await readMonitoringRecord(handle, 'notified');
  const options = { cluster: 'prod', now: new Date(nowMs), rpoMs: 120 * MINUTE_MS, maxLagMs: 5 * MINUTE_MS };
  const { problemList } = await readStoreStatus(handle.store, handle.ring, options);
  return problemList.problems.map(({ code }) => code);
}

function runRound(): Promise<{ problems: string[]; isContinued: boolean }> {
  const cache: Cluster['store']['cache'] = {
    get: (name) => Promise.resolve(cacheEntries.get(name)),
    put: (name, parts) => Promise.resolve(void cacheEntries.set(name, Buffer.concat([parts].flat()))),
    evict: (name) => Promise.resolve(void cacheEntries.delete(name)),
  };
  storage.requests.length = 0;
  return monitorCluster({ ...cluster, store: { ...cluster.store, cache } }, async (handle) => ({
    problems: await readProblems(handle),
    isContinued: handle.store.memo!.isContinued,
  }));
}

const newestChunk = (): string => chunkName(cluster.id, snapshots.at(-1)!.digest);

const FAULTS: Record<string, () => unknown> = {
  'a lost chunk': () => storage.lose(newestChunk()),
  'a hidden chunk': () => storage.hide(newestChunk()),
  'a truncated chunk': () => storage.overwrite(newestChunk(), Buffer.alloc(3)),
  'lost records': () =>
    snapshots.slice(-3).forEach(({ id }) => storage.lose(snapshotRecordName(cluster.id, id))),
  'a lost segment': () => storage.lose(changeLogObjectName(cluster.id, segmentIds[1]!)),
  'an overwritten segment': () =>
    storage.overwrite(changeLogObjectName(cluster.id, segmentIds[1]!), Buffer.alloc(99)),
  'a silent follower': () => (nowMs += 6 * MINUTE_MS),
  'a failed check': () => putReport(cluster, { type: 'check', sound: false }, new Date(nowMs)),
  'a damage note': () =>
    putDamageNote(cluster, { type: 'damaged', objects: [snapshots.at(-1)!.digest] }, new Date(nowMs)),
  'a second snapshot in the hour that members disagree about': async () => {
    await backUp({ proof: 'mismatch' });
    await announceChange(cluster, 'stored');
  },
  'a first snapshot in the hour that members disagree about': async () => {
    await follow(50);
    await backUp({ proof: 'mismatch' });
  },
  'a history that an earlier release has forgotten': async () => {
    for (const { id } of snapshots.slice(0, -1))
      await putMarkerUnlessValidExists(cluster, 'forgotten', id, {}, new Date(nowMs));
  },
};

function putUnannouncedReport(sound: boolean): Promise<unknown> {
  const now = new Date(nowMs);
  return putMarkerUnlessValidExists(cluster, 'report', newTimestampedId(now), { type: 'check', sound }, now);
}

const UNANNOUNCED_FAULTS: Record<string, () => unknown> = {
  'an unannounced failed check': () => putUnannouncedReport(false),
  'an unannounced snapshot that members disagree about': () => backUp({ proof: 'mismatch' }),
};

describe('a monitor that continues its listings', () => {
  it('lists only the ends of the journal and of the change log while nothing is wrong', async () => {
    expect(await runRound()).toMatchObject({ isContinued: true });
    expect(storage.requests.filter((request) => /^(list|get) /.test(request))).toEqual([
      `list journal/${cluster.id}/`,
      `list followed/${cluster.id}/`,
      `get ${changeLogObjectName(cluster.id, segmentIds.at(-1)!)}`,
    ]);
  });

  it.each(Object.keys(FAULTS))('reports %s in its next round', async (fault) => {
    const before = await runRound();
    expect(before.isContinued).toBe(true);
    nowMs += 1000;
    await FAULTS[fault]!();
    const { problems } = await runRound();
    expect(problems).not.toEqual(before.problems);
    expect(problems).toEqual(await readProblems(cluster));
  });

  it.each(Object.keys(UNANNOUNCED_FAULTS))(
    'reports %s in its next round once release 0.3 has stored a report',
    async (fault) => {
      await putUnannouncedReport(true);
      await follow(50);
      await backUp();
      await runRound();
      await follow(1);
      const before = await runRound();
      await follow(1);
      await UNANNOUNCED_FAULTS[fault]!();
      const { problems } = await runRound();
      expect(problems).not.toEqual(before.problems);
      expect(problems).toEqual(await readProblems(cluster));
    },
  );

  it.each<[string, () => unknown]>([
    ['the first report of release 0.3', () => putUnannouncedReport(false)],
    ['a hidden older record', () => storage.hide(snapshotRecordName(cluster.id, snapshots[60]!.id))],
    [
      'a replaced older record',
      () => storage.overwrite(snapshotRecordName(cluster.id, snapshots[20]!.id), Buffer.alloc(99)),
    ],
  ])('reports %s within 22 minutes if three hosts take turns', async (_fault, cause) => {
    const caches = [0, 1, 2].map(() => new Map<string, Buffer>());
    const runMinutes = async (count: number): Promise<Set<string>> => {
      const problems = new Set<string>();
      for (let minute = 0; minute < count; minute++) {
        await follow(1);
        cacheEntries = caches[new Date(nowMs).getUTCMinutes() % caches.length]!;
        for (const code of (await runRound()).problems) problems.add(code);
      }
      return problems;
    };
    const before = await runMinutes(3);
    await cause();
    expect((await runMinutes(22)).size).toBeGreaterThan(before.size);
  });

  it('finds the chunks of a new snapshot without listing them', async () => {
    await follow(50);
    await backUp();
    expect(await runRound()).toEqual({ isContinued: true, problems: await readProblems(cluster) });
  });

  it('lists everything after another host has sent a notification', async () => {
    await writeMonitoringRecord(cluster, 'notified', {});
    expect(await runRound()).toMatchObject({ isContinued: false });
  });

  it('lists everything if its saved round is corrupt', async () => {
    for (const bytes of cacheEntries.values()) bytes[40]! ^= 1;
    expect(await runRound()).toEqual({ isContinued: false, problems: await readProblems(cluster) });
  });
});
