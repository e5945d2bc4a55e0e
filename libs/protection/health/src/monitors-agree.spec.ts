/* The three ways of reading a locked bucket: `status` reads it afresh, while a host's unit and the API continue from their last round. */
import { mock } from 'node:test';
import {
  applyForgetPlan,
  checkStore,
  type Cluster,
  DEFAULT_SETUP_POLICY,
  monitorCluster,
  planForget,
  prune,
  putReport,
  recordTaskResult,
  storeAcknowledgements,
} from '@etcd-kloset/kloset';
import {
  createMemoryStorage,
  type MemoryStorage,
  newStore,
  SyntheticCluster,
} from '@etcd-kloset/kloset/testing';
import { recordBackupFailure } from './backup-failures.ts';
import { toClusterEvidence } from './cluster-evidence.ts';
import { readStoreStatus } from './cluster-state.ts';
import { listProblems } from './problems/list-problems.ts';
import { type ProblemCode } from './problems/problem-kinds.ts';
import { type Problem } from './problems/problem.ts';
import { type ClusterReading, updateReading } from './update-reading.ts';

const MINUTE_MS = 60_000;
const START_MS = Date.parse('2026-11-24T12:00:10Z');
const failure = { code: 'storage.denied', message: 'Access is denied.' };

let storage: MemoryStorage;
let prod: SyntheticCluster;
let reading: ClusterReading | undefined;
const hostCache = new Map<string, Buffer>();

async function createCluster(): Promise<void> {
  mock.timers.setTime(START_MS - 40 * 60 * MINUTE_MS);
  storage = createMemoryStorage({ lockDays: 30 });
  prod = new SyntheticCluster(await newStore(storage), 'prod');
  await prod.setUp();
  // The folder must be too large to be listed in every round.
  for (let hours = 0; hours < 40; hours++) {
    mock.timers.tick(60 * MINUTE_MS);
    await prod.backUp();
  }
  await followFor(2);
  reading = undefined;
  hostCache.clear();
  expect(await listAgreedProblems()).toEqual([]);
}

async function followFor(minutes: number, deletedSecrets = 0): Promise<void> {
  for (let minute = 0; minute < minutes; minute++) {
    mock.timers.tick(MINUTE_MS);
    await prod.follow(Date.now(), deletedSecrets);
  }
}

async function listAgreedProblems(): Promise<readonly Problem[]> {
  mock.timers.tick(1000);
  const [{ cluster }, now] = [prod, new Date()];
  const readStatus = async ({ store, ring }: Cluster) =>
    (await readStoreStatus(store, ring, { cluster: 'prod', now })).problemList.problems;
  const cache: Cluster['store']['cache'] = {
    get: (name) => Promise.resolve(hostCache.get(name)),
    put: (name, parts) => Promise.resolve(void hostCache.set(name, Buffer.concat([parts].flat()))),
    evict: (name) => Promise.resolve(void hostCache.delete(name)),
  };
  const status = await readStatus(cluster);
  const unit = await monitorCluster({ ...cluster, store: { ...cluster.store, cache } }, readStatus);
  reading = await updateReading(cluster, reading, { now });
  const clusters = [toClusterEvidence('prod', storage.url, reading.stored, { now })];
  expect({ unit, api: listProblems({ clusters, stores: [] }, { now }).problems }).toEqual({
    unit: status,
    api: status,
  });
  return status;
}

const backUp = (): Promise<void> => prod.backUp();
const report = (fields: Record<string, unknown>) => () =>
  putReport(prod.cluster, { snapshot: prod.newestId, ...fields }, new Date());
const acknowledge = ({ acknowledgement }: Problem) => storeAcknowledgements(prod.cluster, [acknowledgement!]);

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

describe('status, the units and the API', () => {
  beforeAll(() => mock.timers.enable({ apis: ['Date'] }));
  beforeEach(createCluster);
  afterAll(() => mock.timers.reset());

  it.each(FAULTS)('open and close the same problem if %s', async (_, code, cause, remedy) => {
    await cause();
    const problems = await listAgreedProblems();
    expect(problems).toMatchObject([{ code }]);
    await remedy(problems[0]!);
    expect(await listAgreedProblems()).toEqual([]);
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
        await applyForgetPlan(await planForget(cluster, { rules: { last: 38 } }));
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
      await createCluster();
    }
  });
});
