/* A host's monitor must report what a complete reading reports. */
import {
  changeLogObjectName,
  chunkName,
  type Cluster,
  clusterByName,
  DEFAULT_SETUP_POLICY,
  ensureClusterConfigObject,
  newTimestampedId,
  putDamageNote,
  putReport,
  putSegment,
  recordPolicy,
  snapshotRecordName,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import {
  createMemoryStorage,
  type MemoryStorage,
  newStore,
  putMarkerUnlessValidExists,
  putRecord,
} from '@etcd-kloset/kloset/testing';
import { readStoreStatus, type StoreStatus } from './cluster-state.ts';
import { readStatusOnHost } from './host-monitor.ts';
import { type ProblemList } from './problems/problem.ts';
import { createReadingFile, type ReadingFile } from './spec-support/reading-file.ts';

const MINUTE_MS = 60_000;
const NO_ROWS = { bytes: new Uint8Array(0), lengths: new Uint32Array(0), tombstones: new Uint8Array(0) };

const SECOND_DIGEST = 'f'.repeat(64);

let nowMs: number;
let storage: MemoryStorage;
let cluster: Cluster;
let readingFile: ReadingFile;
let snapshots: { id: string; digest: string }[];
let segmentIds: string[];
let resetCluster: () => void;

beforeAll(async () => {
  nowMs = Date.parse('2026-03-01T00:00:10Z');
  const clock = {
    get now() {
      return new Date(nowMs);
    },
  };
  storage = createMemoryStorage({ clock, lockDays: 30 });
  const { store, ring } = await newStore(storage);
  cluster = clusterByName({ ...store, created: new Date(nowMs).toISOString() }, ring, 'prod');
  [readingFile, snapshots, segmentIds] = [createReadingFile(), [], []];
  await ensureClusterConfigObject(cluster, 'prod', [], new Date(nowMs));
  await recordPolicy(cluster, DEFAULT_SETUP_POLICY);
  for (let hour = 0; hour < 100; hour++) {
    nowMs += 60 * MINUTE_MS;
    await backUp();
  }
  await follow(10);
  await runRound();
  await follow(1);
  const resetStorage = storage.saveState();
  const saved = { nowMs, snapshots, segmentIds, reading: await readingFile.load() };
  resetCluster = () => {
    resetStorage();
    nowMs = saved.nowMs;
    snapshots = [...saved.snapshots];
    segmentIds = [...saved.segmentIds];
    readingFile = createReadingFile(saved.reading);
  };
});
beforeEach(() => resetCluster());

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
  await storage.put(chunkName(cluster.id, SECOND_DIGEST), Buffer.alloc(10));
  const needed = [digest, SECOND_DIGEST].map((each) => ({ kind: 'chunk' as const, digest: each, size: 10 }));
  await putRecord(cluster, { ...summary, ...changes }, needed);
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

const getOptions = () => ({
  cluster: 'prod',
  now: new Date(nowMs),
  overrides: { variable: { rpoMs: 120 * MINUTE_MS, maxLagMs: 5 * MINUTE_MS } },
});
const listCodes = ({ problemList }: StoreStatus): string[] => problemList.problems.map(({ code }) => code);
const readProblems = async (): Promise<string[]> =>
  listCodes(await readStoreStatus(cluster.store, cluster.ring, getOptions()));

async function runRound(previous?: ProblemList): Promise<string[]> {
  storage.requests.length = 0;
  return listCodes(await readStatusOnHost(cluster, readingFile, { ...getOptions(), previous }));
}

it('a round after an hour of segments reads the whole cluster at once, without first looking for changes', async () => {
  await follow(60);
  await runRound();
  await follow(60);
  await runRound();
  expect(storage.requests.filter((request) => request.startsWith('list journal/'))).toHaveLength(1);
});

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
  'a snapshot that members disagree about': () => backUp({ proof: 'mismatch' }),
};

const putUnannouncedReport = (): Promise<unknown> =>
  putMarkerUnlessValidExists(
    cluster,
    'report',
    newTimestampedId(new Date(nowMs)),
    { type: 'check', sound: false },
    new Date(nowMs),
  );
const loseSecondChunk = (): void => storage.lose(chunkName(cluster.id, SECOND_DIGEST));

describe("a host's monitor", () => {
  it('lists only the ends of three folders while nothing is wrong, also for a new snapshot', async () => {
    const listings = [
      `list journal/${cluster.id}/`,
      `list clusters/${cluster.id}/snapshots/`,
      `list followed/${cluster.id}/`,
    ];
    await runRound();
    expect(storage.requests.filter((request) => /^(list|get) /.test(request))).toEqual([
      ...listings,
      `get ${changeLogObjectName(cluster.id, segmentIds.at(-1)!)}`,
    ]);
    for (let minute = 0; minute < 49; minute++) {
      await follow(1);
      await runRound();
    }
    await backUp();
    const problems = await runRound();
    expect(storage.requests).not.toContain(`list clusters/${cluster.id}/`);
    expect(problems).toEqual(await readProblems());
  });

  it.each(Object.keys(FAULTS))('reports %s in its next round', async (fault) => {
    const before = await runRound();
    nowMs += 1000;
    await FAULTS[fault]!();
    const problems = await runRound();
    expect(problems).not.toEqual(before);
    expect(problems).toEqual(await readProblems());
  });

  it.each<[string, number, () => unknown]>([
    ['a report that was not announced', 20, putUnannouncedReport],
    ['a hidden older record', 20, () => storage.hide(snapshotRecordName(cluster.id, snapshots[60]!.id))],
    [
      'a replaced older record',
      20,
      () => storage.overwrite(snapshotRecordName(cluster.id, snapshots[20]!.id), Buffer.alloc(99)),
    ],
    ['any lost chunk', 60, loseSecondChunk],
  ])('reports %s within %d minutes', async (_fault, minutes, cause) => {
    const before = await runRound();
    await cause();
    let problems = before;
    for (let minute = 0; minute < minutes; minute++) {
      await follow(1);
      problems = await runRound();
    }
    expect(problems.length).toBeGreaterThan(before.length);
  });

  it('does not close a problem that another host has found', async () => {
    loseSecondChunk();
    const { problemList } = await readStatusOnHost(cluster, createReadingFile(), getOptions());
    expect(await runRound()).not.toContain('backup.incomplete');
    expect(await runRound(problemList)).toContain('backup.incomplete');
  });
});
