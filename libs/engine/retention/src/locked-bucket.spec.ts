import { StorageError } from '@etcd-kloset/storage';
import {
  appendJournalEntry,
  changeLogObjectName,
  checkStore,
  chunkName,
  type Cluster,
  clusterByName,
  clusterPrefix,
  createCredentialRing,
  DEFAULT_POLICY,
  issueMaintenanceCredential,
  listClusterObjects,
  listSegments,
  listSnapshots,
  planRepair,
  type PrunedCluster,
  putMarkerUnlessValidExists,
  putSegment,
  readDamagedDigests,
  recordPolicy,
  removeKeyFiles,
  repair,
  rotateKeys,
  snapshotRecordName,
  type Store,
  tableName,
  unpinSnapshot,
} from '@etcd-kloset/kloset';
import {
  captureErrorCode,
  createMemoryStorage,
  DECISION_ENTRY,
  discardObjects,
  encodeRawRows,
  makeTestStore,
  type MemoryStorage,
  putSnapshot,
  sampleRows,
  type SnapshotParts,
  type TestStore,
} from '@etcd-kloset/kloset/testing';
import { forgetSnapshot, unforget, pinSnapshot } from './pin-or-forget-one.ts';
import { applyForgetPlan, planForget } from './forget.ts';
import { extendLocks } from './locks.ts';
import { prune } from './prune.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const clock = { now: new Date() };
const now = (): Date => clock.now;
const pass = (ms: number): void => void (clock.now = new Date(+clock.now + ms));
let test: TestStore & { readonly storage: MemoryStorage };
let owner: Cluster;
let host: Cluster;
let revision: number;

async function createStore(lockDays: number): Promise<void> {
  clock.now = new Date();
  revision = 1;
  test = await makeTestStore(() => createMemoryStorage({ clock, lockDays }));
  owner = clusterByName(test.store, test.ring, 'prod');
  host = { ...owner, ring: createCredentialRing(issueMaintenanceCredential(test.bundle)) };
}
afterEach(() => test.remove());

function backUp(kept?: SnapshotParts): Promise<SnapshotParts> {
  pass(1000);
  return putSnapshot(test, { cluster: 'prod', chunks: [sampleRows(++revision, 1)], time: now(), kept });
}
function follow(): Promise<string> {
  pass(1000);
  const header = { etcdCluster: 'cdf818194e3a8c32', after: revision, to: ++revision, times: [] };
  return putSegment(owner, header, encodeRawRows(sampleRows(revision, 1)), now());
}
const listNames = (part: string): string[] =>
  [...test.storage.history.keys()].filter((name) => name.includes(part));
const listNeeds = ({ summary, needs }: SnapshotParts): string[] => [
  ...needs.map(({ kind, digest }) => (kind === 'chunk' ? chunkName : tableName)(owner.id, digest)),
  snapshotRecordName(owner.id, summary.id),
];
const lockEnd = (name: string): number => +(test.storage.objects.get(name)?.lockedUntil ?? 0);
const runPrune = async (): Promise<PrunedCluster> =>
  (await prune(test.store, host.ring, { now })).clusters[0]!;
async function maintainForMonths(): Promise<void> {
  for (let round = 0; round < 6; round++) {
    await extendLocks(test.store, { ring: host.ring });
    pass(20 * DAY);
    expect((await runPrune()).stopped).toBeUndefined();
  }
}

describe('the lock period', () => {
  const { randomTimes } = globalThis as { randomTimes?: number };
  it.each([
    { lockDays: 30, stepsPerSnapshot: 8 },
    { lockDays: 8, stepsPerSnapshot: 10 },
    { lockDays: 2, stepsPerSnapshot: 2 },
    // Only the fuzz campaign runs this case, because the first one covers its lock period with fewer snapshots.
    ...(randomTimes === undefined ? [] : [{ lockDays: 30, stepsPerSnapshot: 1 }]),
  ])(
    'of $lockDays days holds from the creation of each restore point, and expired objects go (steps per snapshot: $stepsPerSnapshot)',
    async ({ lockDays, stepsPerSnapshot }) => {
      await createStore(lockDays);
      const first = await backUp();
      let base = first;
      let chain: string[] = [];
      const written: string[] = [];
      // A segment is protected by its own lock, or by that of the merged object of its hour.
      const segmentLockEnd = (name: string): number =>
        Math.max(
          lockEnd(name),
          ...listNames('-joined')
            .filter((each) => each.startsWith(name.slice(0, -17)))
            .map(lockEnd),
        );
      for (let step = 0; step < 2 * lockDays + 48; step++) {
        if (step % stepsPerSnapshot === 0) [base, chain] = [await backUp(first), []];
        for (let count = 0; count < 3; count++) chain.push(changeLogObjectName(owner.id, await follow()));
        written.push(chain.at(-1)!);
        const needed = ['kloset.json', ...listNames('keys/'), ...listNeeds(base)];
        expect(Math.min(...needed.map(lockEnd), ...chain.map(segmentLockEnd))).toBeGreaterThanOrEqual(
          +now() + lockDays * DAY,
        );
        if (step % 3 === 0) {
          const protectedUntil = +(await extendLocks(test.store, { ring: host.ring })).protectedUntil.get(
            owner.id,
          )!;
          expect(protectedUntil).toBeGreaterThanOrEqual(+now() + (lockDays * DAY) / 2);
          expect(Math.min(...written.slice(-14).map(segmentLockEnd))).toBeGreaterThanOrEqual(protectedUntil);
          await applyForgetPlan(
            await planForget(host, {
              overrides: { option: { retention: { last: 2 }, snapshotIntervalMs: 1 } },
            }),
            now(),
          );
          expect((await runPrune()).stopped).toBeUndefined();
        }
        pass(12 * HOUR - 4000);
      }
      expect([
        listNames(first.summary.id).filter((name) => name.includes('/snapshots/')),
        segmentLockEnd(written[0]!),
      ]).toEqual([[], 0]);
    },
  );

  it('is extended for the change log before a snapshot of another cluster', async () => {
    await createStore(30);
    const { summary } = await backUp();
    const segment = changeLogObjectName(owner.id, await follow());
    pass(HOUR);
    await putSnapshot(test, {
      cluster: 'prod',
      chunks: [sampleRows(1, 1)],
      time: now(),
      change: (parts) => ({ ...parts, summary: { ...parts.summary, lastUnambiguousId: summary.id } }),
    });
    pass(20 * DAY);
    await extendLocks(test.store, { ring: host.ring });
    expect(lockEnd(segment)).toBeGreaterThanOrEqual(+now() + 30 * DAY);
  });

  it('of the policy lets later objects go, although earlier ones were once locked for ten years', async () => {
    await createStore(30);
    await recordPolicy(owner, {
      ...DEFAULT_POLICY,
      retention: { last: 1 },
      lock: { mode: 'compliance', days: 30 },
    });
    await backUp();
    const early = changeLogObjectName(owner.id, await follow());
    await extendLocks(test.store, {
      ring: owner.ring,
      days: 3650,
      allowsLongerLock: () => Promise.resolve(true),
    });
    expect(lockEnd(early)).toBeGreaterThanOrEqual(+now() + 3650 * DAY);
    pass(DAY);
    const later = [...listNeeds(await backUp()), changeLogObjectName(owner.id, await follow())];
    for (let round = 0; round < 8; round++) {
      pass(15 * DAY);
      await backUp();
      await follow();
      await extendLocks(test.store, { ring: host.ring });
      await applyForgetPlan(await planForget(host), now());
      expect((await runPrune()).stopped).toBeUndefined();
    }
    expect([early, ...later].filter((name) => test.storage.objects.has(name))).toEqual([early]);
  });

  it('is read once, and extended without a listing unless the object has several versions', async () => {
    await createStore(30);
    const { summary } = await backUp();
    for (let count = 0; count < 10; count++) await follow();
    const { requests, objects } = test.storage;
    await extendLocks(test.store, { ring: host.ring });
    const segmentReads = requests.filter((each) => each.startsWith('stat followed'));
    expect(segmentReads).toEqual([...new Set(segmentReads)]);
    const record = snapshotRecordName(owner.id, summary.id);
    test.storage.overwrite(record, objects.get(record)!.bytes);
    pass(DAY);
    requests.length = 0;
    const { extended, until } = await extendLocks(test.store, { ring: host.ring });
    expect(extended).toBeGreaterThan(10);
    expect(
      new Set(requests.filter((each) => /^list-versions (clusters|followed).*[^/]$/.test(each))),
    ).toEqual(new Set([`list-versions ${record}`]));
    expect(test.storage.history.get(record)!.map(({ lockedUntil }) => lockedUntil)).toEqual([until, until]);
  });

  it('costs no request for each segment, and no deletion of a locked object is attempted', async () => {
    await createStore(30);
    const { summary } = await backUp();
    for (let count = 0; count < 60; count++) await follow();
    pass(HOUR);
    await backUp();
    await forgetSnapshot(host, summary.id);
    await extendLocks(test.store, { ring: host.ring });
    expect(
      test.storage.requests.filter((each) => /^(stat|lock) followed/.test(each)).length,
    ).toBeLessThanOrEqual(8);
    pass(9 * DAY);
    expect((await runPrune()).waiting).toMatchObject([{ why: 'locked', objects: 61 }]);
    expect(test.storage.requests.filter((each) => each.startsWith('delete'))).toEqual([]);
  });
});

describe('under a compliance lock', () => {
  let older: SnapshotParts;
  let id: string;
  beforeEach(async () => {
    await createStore(30);
    older = await backUp();
    id = older.summary.id;
    pass(HOUR);
    await backUp();
  });
  const findOlder = async () =>
    (await listSnapshots([host])).snapshots.find(({ summary }) => summary.id === id);
  const check = () => checkStore(test.store, { ring: test.ring, readData: true, now });
  function corrupt(name: string): void {
    const { bytes } = test.storage.objects.get(name)!;
    bytes[bytes.length - 50]! ^= 1;
  }
  async function copyStore(): Promise<Store> {
    const storage = createMemoryStorage({ clock });
    for (const { name, bytes } of test.storage.objects.values()) await storage.put(name, bytes);
    return { ...test.store, storage };
  }
  async function checkAndRepair(from?: Store): Promise<void> {
    await check();
    for (let round = 0; round < 2; round++) {
      pass(1000);
      expect(
        (await repair(await planRepair(test.store, test.ring, { from, now }), { from, now })).failed,
      ).toEqual([]);
    }
    expect(await planRepair(test.store, test.ring, { from, now })).toMatchObject({ steps: [], left: [] });
    expect((await check()).problems).toEqual([]);
  }

  it('an undo needs no wait after a prune, stops older prunes, and lasts until the snapshot is forgotten again', async () => {
    await forgetSnapshot(host, id);
    await runPrune();
    await unforget(owner, id, {
      onWait: (sentence) => {
        throw new Error(sentence);
      },
    });
    expect(await findOlder()).toMatchObject({ isPinned: false });
    await maintainForMonths();
    expect(
      [...listNeeds(older), ...listNames('-decision-')].filter((name) => lockEnd(name) < +now()),
    ).toEqual([]);
    await applyForgetPlan(
      await planForget(host, { overrides: { option: { retention: { last: 1 } } } }),
      now(),
    );
    expect(await findOlder()).toBeUndefined();
    await maintainForMonths();
    expect([...listNames(id), ...listNeeds(older).flatMap(listNames)]).toEqual([]);
  });

  it('credentials that may not list the journal can read snapshots until an undo depends on it', async () => {
    const list: Store['storage']['list'] = (prefix, options) => {
      if (prefix.startsWith('journal/')) throw new StorageError('storage.denied', 'Access is denied.');
      return test.storage.list(prefix, options);
    };
    const reader = { ...host, store: { ...test.store, storage: { ...test.storage, list } } };
    await forgetSnapshot(host, id);
    expect((await listSnapshots([reader])).snapshots).toHaveLength(1);
    await unforget(host, id);
    await expect(listSnapshots([reader])).rejects.toThrow('denied');
  });

  it('a pin can be shortened, extended and removed, and it overrides forgetting', async () => {
    await forgetSnapshot(host, id);
    await putMarkerUnlessValidExists(host, 'pinned', id, {}, now());
    expect(await findOlder()).toMatchObject({ isPinned: true });
    await pinSnapshot(host, id, { until: new Date(0) });
    expect(await findOlder()).toBeUndefined();
    await pinSnapshot(host, id);
    await maintainForMonths();
    test.storage.deleteUnlocked();
    expect(await findOlder()).toMatchObject({ isPinned: true });
    await unpinSnapshot(host, id);
    expect(await findOlder()).toMatchObject({ isPinned: false });
  });

  it("a host can neither end nor hide the owner's pin", async () => {
    await pinSnapshot(owner, id);
    expect(await captureErrorCode(() => unpinSnapshot(host, id))).toBe('key.needs-owner');
    expect(await pinSnapshot(host, id, { until: new Date(0) })).toBeUndefined();
    await appendJournalEntry(host, DECISION_ENTRY, { action: 'unpin', snapshots: [id] });
    await putMarkerUnlessValidExists(host, 'forgotten', id, {}, now());
    for (const name of [listNames('-pin-')[0]!, ...listNames('/pinned/')]) test.storage.hide(name);
    await maintainForMonths();
    expect(Math.min(...listNeeds(older).map(lockEnd))).toBeGreaterThan(+now());
  });

  it('an overwritten chunk is suspicious only until its bytes are restored', async () => {
    const name = listNeeds(older)[0]!;
    const original = await test.storage.get(name);
    const listSuspicious = async () =>
      (await extendLocks(test.store, { ring: host.ring })).before.doubtful.names;
    test.storage.overwrite(name, Buffer.from('junk'));
    expect(await listSuspicious()).toEqual([name]);
    test.storage.overwrite(name, original);
    expect(await listSuspicious()).toEqual([]);
  });

  it('a corrupt decision keeps forgotten snapshots until the owner forgets them again', async () => {
    await forgetSnapshot(host, id);
    await unforget(owner, id);
    corrupt(listNames('-decision-').at(-1)!);
    pass(40 * DAY);
    expect(await planRepair(test.store, test.ring, { now })).toMatchObject({
      steps: [],
      left: [{ why: expect.stringContaining('a pin or an undo') as string }],
    });
    expect(await runPrune()).toMatchObject({ removed: [], stopped: { code: 'prune.not-deleted' } });
    await forgetSnapshot(owner, id);
    expect(await runPrune()).toMatchObject({ removed: [id], stopped: undefined });
  });

  it('invalid markers block neither forgetting nor a rotation', async () => {
    for (const name of [`${clusterPrefix(owner.id)}forgotten/${id}`, 'epochs/00000002'])
      await test.storage.put(name, Buffer.from('junk'));
    await forgetSnapshot(host, id);
    expect(await findOlder()).toBeUndefined();
    expect((await rotateKeys(test.store, test.bundle)).current).toBe(2);
  });

  it('repair records a loss, later restores the corrupt objects from a copy, and its notes finally go', async () => {
    const copy = await copyStore();
    corrupt(listNeeds(older)[0]!);
    await checkAndRepair();
    expect(await findOlder()).toMatchObject({ isIncomplete: true });
    corrupt(listNeeds(older).at(-1)!);
    await checkAndRepair(copy);
    expect(await check()).toMatchObject({ incomplete: [], known: [], warnings: [] });
    expect(await readDamagedDigests(host, (await listClusterObjects(host)).notes, () => undefined)).toEqual(
      new Set(),
    );
    await maintainForMonths();
    expect([...listNames('/notes/'), ...listNames('/replaced/')]).toEqual([]);
  });

  it('repair discards a corrupt segment, and restores it when a copy turns up', async () => {
    const ids = [await follow(), await follow(), await follow()];
    const copy = await copyStore();
    corrupt(changeLogObjectName(owner.id, ids[1]!));
    await checkAndRepair();
    expect((await check()).known).toHaveLength(1);
    await checkAndRepair(copy);
    expect((await check()).known).toEqual([]);
  });

  it('repair rebuilds a merged object from its single segments', async () => {
    for (let count = 0; count < 3; count++) await follow();
    pass(2 * HOUR);
    await runPrune();
    corrupt(listNames('-joined')[0]!);
    await checkAndRepair();
    expect([(await check()).known, (await listSegments(host)).length]).toEqual([[], 3]);
  });

  it('probes and a key file that the owner removed finally go, but no key file that a host names', async () => {
    const [ownerFile] = listNames('keys/') as [string];
    const suffix = '0123456789abcdef';
    for (const name of [
      `keys/bob-${suffix}.age`,
      `same-place-${suffix}`,
      `clusters/write-probe-${suffix}`,
      `${clusterPrefix(owner.id)}write-probe-${suffix}`,
    ])
      await test.storage.put(name, Buffer.from('x'));
    expect(await removeKeyFiles(test.store, test.bundle, [`bob-${suffix}.age`])).toEqual([
      expect.stringContaining('is locked'),
    ]);
    await discardObjects(host, [ownerFile]);
    await maintainForMonths();
    expect(listNames(`-${suffix}`)).toEqual([]);
    expect(lockEnd(ownerFile)).toBeGreaterThan(+now());
  });

  it('old check reports go once their locks have expired', async () => {
    for (let count = 0; count < 65; count++) {
      pass(count === 64 ? 40 * DAY : HOUR);
      await checkStore(test.store, { ring: host.ring, report: true, reads: 'noted', now });
    }
    expect(listNames('/reports/')).toHaveLength(61);
  });
});
