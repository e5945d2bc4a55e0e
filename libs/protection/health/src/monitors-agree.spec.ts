/* The three ways of reading a locked bucket: `status` reads it afresh, while a host's unit and the API continue from their last round. */
import { mock } from 'node:test';
import {
  checkStore,
  type Cluster,
  DEFAULT_SETUP_POLICY,
  putReport,
  recordTampering,
  recordTaskResult,
  snapshotRecordName,
  confirmIncidents,
} from '@etcd-kloset/kloset';
import {
  createMemoryStorage,
  forgeCheckpoint,
  type MemoryStorage,
  putMarkerUnlessValidExists,
  newStore,
  SyntheticCluster,
} from '@etcd-kloset/kloset/testing';
import { applyForgetPlan, planForget, prune } from '@etcd-kloset/retention';
import * as fc from 'fast-check';
import { recordBackupFailure } from './backup-failures.ts';
import { toClusterEvidence } from './cluster-evidence.ts';
import { readStoreStatus } from './cluster-state.ts';
import { listProblems } from './problems/list-problems.ts';
import { type ProblemCode } from './problems/problem-kinds.ts';
import { type Problem } from './problems/problem.ts';
import { type HostProbe, recordReadiness } from './readiness.ts';
import { createReadingFile, type ReadingFile } from './spec-support/reading-file.ts';
import { type ClusterReading, updateReading } from './update-reading.ts';
import { readStatusOnHost } from './host-monitor.ts';

const MINUTE_MS = 60_000;
const START_MS = Date.parse('2026-11-24T12:00:10Z');
const failure = { code: 'storage.denied', message: 'Access is denied.' };

let storage: MemoryStorage;
let prod: SyntheticCluster;
let reading: ClusterReading | undefined;
let readingFile: ReadingFile;
let resetCluster: () => void;

async function createCluster(changes?: Parameters<SyntheticCluster['backUp']>[1]): Promise<void> {
  mock.timers.setTime(START_MS - 40 * 60 * MINUTE_MS);
  storage = createMemoryStorage({ lockDays: 30 });
  prod = new SyntheticCluster(await newStore(storage), 'prod');
  await prod.setUp();
  // The folder must be too large to be listed in every round.
  for (let hours = 0; hours < 40; hours++) {
    mock.timers.tick(60 * MINUTE_MS);
    await prod.backUp(Date.now(), changes);
  }
  await followFor(2);
  reading = undefined;
  readingFile = createReadingFile();
  expect(await listAgreedProblems()).toEqual([]);
}

/** Returns a function that resets the clock, the cluster and its monitors to their present state. */
async function saveCluster(): Promise<() => void> {
  const { newestChunk, newestId, revision } = prod;
  const saved = { nowMs: Date.now(), storage, prod, reading, hostReading: await readingFile.load() };
  const resetStorage = storage.saveState();
  return () => {
    mock.timers.setTime(saved.nowMs);
    resetStorage();
    ({ storage, prod, reading } = saved);
    Object.assign(prod, { newestChunk, newestId, revision });
    readingFile = createReadingFile(saved.hostReading);
  };
}

async function followFor(minutes: number, deletedSecrets = 0): Promise<void> {
  for (let minute = 0; minute < minutes; minute++) {
    mock.timers.tick(MINUTE_MS);
    await prod.follow(Date.now(), deletedSecrets);
  }
}

async function readStatus({ store, ring }: Cluster): Promise<readonly Problem[]> {
  return (await readStoreStatus(store, ring, { cluster: 'prod', now: new Date() })).problemList.problems;
}

async function readAsApi(): Promise<readonly Problem[]> {
  const now = new Date();
  reading = await updateReading(prod.cluster, reading, { now });
  const clusters = [toClusterEvidence('prod', storage.url, reading.stored, { now })];
  return listProblems({ clusters, stores: [] }, { now }).problems;
}

async function listAgreedProblems(): Promise<readonly Problem[]> {
  mock.timers.tick(1000);
  const { cluster } = prod;
  const status = await readStatus(cluster);
  const unit = (await readStatusOnHost(cluster, readingFile, { cluster: 'prod', now: new Date() }))
    .problemList.problems;
  expect({ unit, api: await readAsApi() }).toEqual({ unit: status, api: status });
  return status;
}

const backUp = (): Promise<void> => prod.backUp();
const report = (fields: Record<string, unknown>) => () =>
  putReport(prod.cluster, { snapshot: prod.newestId, ...fields }, new Date());
const acknowledge = ({ acknowledgement }: Problem) => confirmIncidents(prod.cluster, [acknowledgement!]);

/** @returns whether the host has appended an entry */
async function probeOn(host: string, found: Partial<HostProbe> = {}): Promise<boolean> {
  const [{ cluster }, now] = [prod, new Date()];
  const { clusters } = await readStoreStatus(cluster.store, cluster.ring, { cluster: 'prod', now });
  return recordReadiness(cluster, clusters[0]!, { host, obstacle: undefined, alarms: [], ...found }, now);
}

const listNames = (part: string): string[] =>
  [...storage.objects.keys()].filter((name) => name.includes(part)).sort();

/** Lets the monitors follow until the next hourly snapshot, and takes it. */
async function backUpOnSchedule(changes?: Parameters<SyntheticCluster['backUp']>[1]): Promise<void> {
  for (let round = 0; round < 3; round++) {
    await followFor(20);
    await listAgreedProblems();
  }
  await prod.backUp(Date.now(), changes);
}

const FAULTS: readonly [
  title: string,
  code: ProblemCode,
  cause: () => unknown,
  remedy: (problem: Problem) => unknown,
][] = [
  [
    'a check finds damage',
    'store.damaged',
    report({ type: 'check', sound: false }),
    report({ type: 'check', sound: true }),
  ],
  [
    'a check with a writer key finds damage',
    'store.damaged',
    () => recordTaskResult(prod.cluster, 'check', { failure: { ...failure, code: 'store.damaged' } }),
    report({ type: 'check', sound: true }),
  ],
  [
    'a drill fails',
    'drill.failed',
    report({ type: 'drill', passed: false }),
    report({ type: 'drill', passed: true }),
  ],
  ...(['locks', 'retention', 'prune', 'replication', 'copies'] as const).map(
    (task): (typeof FAULTS)[number] => [
      `the task ${task} fails`,
      task === 'copies' ? 'copy.failed' : 'maintenance.failed',
      () => recordTaskResult(prod.cluster, task, { failure }),
      () => recordTaskResult(prod.cluster, task, {}),
    ],
  ),
  [
    'a backup fails',
    'backup.failed',
    () => recordBackupFailure(prod.cluster, { ...failure, at: new Date().toISOString() }),
    backUp,
  ],
  [
    'no host can back up',
    'backup.blocked',
    () => probeOn('cp1', { obstacle: failure }).then(() => followFor(4)),
    () => probeOn('cp1'),
  ],
  ['a host sees an alarm', 'etcd.alarm', () => probeOn('cp1', { alarms: ['NOSPACE'] }), () => probeOn('cp2')],
  ['the policy demands newer snapshots', 'backup.too-old', () => prod.setUp({ rpoMs: MINUTE_MS }), backUp],
  [
    'a scheduled snapshot is unverified',
    'backup.unverified',
    () => backUpOnSchedule({ proof: 'unproven' }),
    backUp,
  ],
  [
    'a scheduled snapshot follows a data loss',
    'etcd.data-lost',
    () => backUpOnSchedule({ lastUnambiguousId: prod.newestId }),
    backUp,
  ],
  [
    'the follower stops',
    'change-log.lagging',
    () => mock.timers.tick(DEFAULT_SETUP_POLICY.maxLagMs),
    () => followFor(1),
  ],
  [
    'the follower skips revisions',
    'change-log.unusable',
    () => prod.follow(Date.now(), 0, { after: prod.revision + 5 }),
    backUp,
  ],
  [
    'a segment is lost',
    'change-log.unusable',
    () => storage.lose([...storage.objects.keys()].find((name) => name.startsWith('followed/'))!),
    backUp,
  ],
  [
    'a deletion is spread over two rounds',
    'etcd.mass-deletion',
    async () => {
      await followFor(1, 12);
      expect(await listAgreedProblems()).toEqual([]);
      await followFor(1, 12);
    },
    acknowledge,
  ],
];

/** Takes the next hourly snapshot, after so few segments that the API can continue its reading. */
const nextHour = (changes?: () => Parameters<SyntheticCluster['backUp']>[1]) => async () => {
  for (let round = 0; round < 3; round++) {
    mock.timers.tick(19 * MINUTE_MS);
    await followFor(1);
  }
  await prod.backUp(Date.now(), changes?.());
};
const describeEtcd = (changes: object) => () => ({ etcd: { ...reading!.stored.newest!.etcd, ...changes } });

const EVENTS: Record<string, () => unknown> = {
  'a segment': () => followFor(1),
  'a few deletions': () => followFor(1, 12),
  'many deletions': () => followFor(1, 300),
  'a reconnection': () => prod.follow(Date.now(), 0, { connectedAt: Date.now() }),
  'skipped revisions': () => prod.follow(Date.now(), 0, { after: prod.revision + 5 }),
  'a clean stop of the follower': () => prod.follow(Date.now(), 0, { nextRecordBy: undefined }),
  'a lost newest segment': () =>
    listNames('followed/')
      .slice(-1)
      .forEach((name) => storage.lose(name)),
  'a lost newest record': () => storage.lose(listNames('/snapshots/').at(-1)!),
  'silent minutes': () => mock.timers.tick(6 * MINUTE_MS),
  'silent hours': () => mock.timers.tick(100 * MINUTE_MS),
  'a manual snapshot': backUp,
  'a scheduled snapshot': nextHour(),
  'an unverified snapshot': nextHour(() => ({ proof: 'unproven' })),
  'a mismatch': nextHour(() => ({ proof: 'mismatch' })),
  'a data loss': nextHour(() => ({ lastUnambiguousId: prod.newestId })),
  'a snapshot with an alarm': nextHour(describeEtcd({ alarms: [{ member: '1', alarm: 'NOSPACE' }] })),
  'a new timeline': nextHour(describeEtcd({ timeline: 2 })),
  'a snapshot ahead of the change log': nextHour(() => ({ revision: prod.revision + 50 })),
  'a failed backup': () => recordBackupFailure(prod.cluster, { ...failure, at: new Date().toISOString() }),
  'a blocked host': () => probeOn('cp1', { obstacle: failure }),
  'a ready host': () => probeOn('cp2'),
  'a failed check': report({ type: 'check', sound: false }),
  'a passed check': report({ type: 'check', sound: true }),
  'a failed drill': report({ type: 'drill', passed: false }),
  'a failed prune': () => recordTaskResult(prod.cluster, 'prune', { failure }),
  'a stricter policy': () => prod.setUp({ rpoMs: 30 * MINUTE_MS }),
  'an acknowledgement': async () => {
    for (const problem of await readStatus(prod.cluster))
      if (problem.acknowledgement) await acknowledge(problem);
  },
};

describe('status, the units and the API', () => {
  beforeAll(async () => {
    mock.timers.enable({ apis: ['Date'] });
    await createCluster();
    resetCluster = await saveCluster();
  });
  beforeEach(() => resetCluster());
  afterAll(() => mock.timers.reset());

  it.each(FAULTS)('open and close the same problem if %s', async (_, code, cause, remedy) => {
    await cause();
    const problems = await listAgreedProblems();
    expect(problems).toMatchObject([{ code }]);
    await remedy(problems[0]!);
    expect(await listAgreedProblems()).toEqual([]);
  });

  it('agree after every round of a random history, whether the API continues its reading or not', async () => {
    const event = fc.oneof(
      fc.constantFrom('a segment', 'a few deletions', 'a scheduled snapshot'),
      fc.constantFrom(...Object.keys(EVENTS)),
    );
    let continuedRounds = 0;
    await fc.assert(
      fc.property(
        fc.array(fc.array(event, { minLength: 1, maxLength: 2 }), { minLength: 1, maxLength: 8 }),
        async (rounds) => {
          resetCluster();
          for (const events of rounds) {
            for (const name of events) {
              await EVENTS[name]!();
              mock.timers.tick(1000);
            }
            expect(await readAsApi()).toEqual(await readStatus(prod.cluster));
            if (reading!.readAt < reading!.checkedAt) continuedRounds++;
          }
        },
      ),
      { numRuns: 8, examples: [[[['a data loss', 'a segment'], ['a segment']]]] },
    );
    expect(continuedRounds).toBeGreaterThan(0);
  });

  it('report no restart of etcd, warn of one blocked host, and forget a host that was removed', async () => {
    expect(await probeOn('cp1')).toBe(false);
    await probeOn('cp1', { obstacle: failure });
    await followFor(2);
    expect(await listAgreedProblems()).toEqual([]);
    expect([await probeOn('cp2'), await probeOn('cp2'), await probeOn('cp1', { obstacle: failure })]).toEqual(
      [true, false, false],
    );
    await backUpOnSchedule();
    expect(await listAgreedProblems()).toMatchObject([{ code: 'backup.blocked', severity: 'warning' }]);
    await backUpOnSchedule();
    expect(await listAgreedProblems()).toEqual([]);
  });

  it.each([5, 100])('keep reporting tampering after %d false findings', async (count) => {
    // No sample covers this record.
    const hidden = listNames('/snapshots/')[22]!;
    storage.hide(hidden);
    // A monitor that has seen the record would miss it by itself.
    [reading, readingFile] = [undefined, createReadingFile()];
    await recordTampering(prod.cluster, hidden, new Date());
    mock.timers.tick(1);
    // The calls run concurrently, because each reads all findings that are already stored.
    await Promise.all(
      Array.from({ length: count }, (_, index) =>
        recordTampering(
          prod.cluster,
          snapshotRecordName(prod.cluster.id, `20260101t000000000z-${10_000_000 + index}`),
          new Date(),
        ),
      ),
    );
    expect(await listAgreedProblems()).toMatchObject([
      { code: 'store.tampered', cause: expect.stringContaining(count < 100 ? hidden : 'flooded') as string },
    ]);
  });

  it('believe a forged checkpoint at most until the next check', async () => {
    // A check compares this number with the snapshots, which have no rows.
    await createCluster({ rows: { total: 0, new: 0 } });
    const { cluster } = prod;
    const check = () => checkStore(cluster.store, { ring: cluster.ring, reads: 'none', report: true });
    expect((await check()).problems).toEqual([]);
    mock.timers.tick(1000);
    await report({ type: 'drill', passed: false })();
    const name = listNames('/reports/').at(-1)!;
    const elsewhere = createMemoryStorage();
    const forger = { ...cluster, store: { ...cluster.store, storage: elsewhere } };
    const passed = { type: 'drill', snapshot: prod.newestId, passed: true };
    await putMarkerUnlessValidExists(forger, 'report', name.split('/').at(-1)!, passed, new Date());
    await forgeCheckpoint(cluster, name, await elsewhere.get(name));
    expect([await readStatus(cluster), await readAsApi()]).toEqual([[], []]);
    mock.timers.tick(1000);
    await check();
    for (const problems of [await readStatus(cluster), await readAsApi()])
      expect(problems[0]).toMatchObject({ code: 'store.damaged', severity: 'critical' });
    // The prune replaces the checkpoint.
    await prune(cluster.store, cluster.ring);
    mock.timers.tick(1000);
    await check();
    expect(await listAgreedProblems()).toMatchObject([{ code: 'drill.failed' }]);
  });

  it('agree on a healthy cluster, although the API does not read it again', async () => {
    const { readAt } = reading!;
    await backUpOnSchedule();
    expect(await listAgreedProblems()).toEqual([]);
    expect(reading).toMatchObject({
      readAt,
      stored: { newest: { id: prod.newestId }, changeLog: { revision: prod.revision } },
    });
  });

  it.each<[string, (cluster: Cluster) => Promise<unknown>]>([
    ['check', ({ store, ring }) => checkStore(store, { ring, report: true })],
    [
      'drill',
      (cluster) => putReport(cluster, { type: 'drill', snapshot: prod.newestId, passed: false }, new Date()),
    ],
    [
      'retention and prune',
      async (cluster) => {
        await applyForgetPlan(
          await planForget(cluster, { overrides: { option: { retention: { last: 38 } } } }),
        );
        await prune(cluster.store, cluster.ring);
      },
    ],
  ])('agree within an hour if a worker dies before any write of its %s', async (_, runTask) => {
    for (let allowedWrites = 0; ; allowedWrites++) {
      let writes = 0;
      const death = Promise.withResolvers<'killed'>();
      const put: MemoryStorage['put'] = (...request) =>
        writes++ < allowedWrites ? storage.put(...request) : new Promise(() => death.resolve('killed'));
      const worker = { ...prod.cluster, store: { ...prod.cluster.store, storage: { ...storage, put } } };
      const outcome = await Promise.race([runTask(worker), death.promise]);
      mock.timers.tick(59 * MINUTE_MS);
      await listAgreedProblems();
      expect(writes).toBeGreaterThan(0);
      if (outcome !== 'killed') break;
      resetCluster();
    }
  });
});
