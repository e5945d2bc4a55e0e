import {
  checkStore,
  chunkName,
  type Cluster,
  clusterByName,
  clusterPrefix,
  createCredentialRing,
  type DeletionTimings,
  encodeBlocksPayload,
  issueMaintenanceCredential,
  listClusterObjects,
  listReusableObjects,
  type NeededObject,
  protectFromPrune,
  type PrunedCluster,
  putMarkerUnlessValidExists,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import {
  captureErrorCode,
  makeTestStore,
  putChunk,
  putSnapshot,
  type SnapshotParts,
  type TestClock,
  type TestStore,
  withTestClock,
} from '@etcd-kloset/kloset/testing';
import { unforget, pinSnapshot } from '../pin-or-forget-one.ts';
import { prune } from '../prune.ts';

const HOUR = 3_600_000;
const PACE: DeletionTimings = {
  graceMs: 48 * HOUR,
  maxBackupMs: 24 * HOUR,
  maxListingAgeMs: 10_000,
  deletionWindowMs: 30_000,
};
let test: TestStore;
let cluster: Cluster;
let clock: TestClock;
/** An action to run once, right after the first storage request that matches `when`. */
let meanwhile: { readonly when: (request: string) => boolean; readonly what: () => unknown } | undefined;
const afterRequest = async (request: string): Promise<void> => {
  if (meanwhile?.when(request) !== true) return;
  const { what } = meanwhile;
  meanwhile = undefined;
  await what();
};
beforeEach(async () => {
  clock = { now: new Date('2026-06-01T00:00:00Z') };
  meanwhile = undefined;
  test = await makeTestStore((storage) => {
    const clocked = withTestClock(storage, clock);
    return {
      ...clocked,
      async delete(name, options) {
        await clocked.delete(name, options);
        await afterRequest(`delete ${name}`);
      },
      async put(name, parts, options) {
        const outcome = await clocked.put(name, parts, options);
        await afterRequest(`put ${name}`);
        return outcome;
      },
    };
  });
  cluster = clusterByName({ ...test.store, pace: PACE }, test.ring, 'prod');
});
afterEach(() => test.remove());

let main = 0;
const advanceHours = (hours: number): void => {
  clock.now = new Date(clock.now.getTime() + hours * HOUR);
};
async function backUp(kept?: SnapshotParts): Promise<SnapshotParts> {
  advanceHours(1);
  main++;
  const chunks = [[{ main, key: `key-${main}`, value: `value ${main}` }]];
  return putSnapshot(test, { cluster: 'prod', chunks, time: clock.now, kept });
}
const forget = ({ summary }: SnapshotParts): Promise<unknown> =>
  putMarkerUnlessValidExists(cluster, 'forgotten', summary.id, {}, clock.now);
async function run(): Promise<PrunedCluster> {
  const keeper = createCredentialRing(issueMaintenanceCredential(test.bundle));
  return (await prune(cluster.store, keeper, { now: () => clock.now })).clusters[0]!;
}
const isRecord = (request: string): boolean =>
  request.startsWith('delete') && request.includes('/snapshots/');
const isList = (request: string): boolean => request.startsWith(`put ${clusterPrefix(cluster.id)}doomed/`);
const isChunk = (request: string): boolean => request.startsWith('delete') && request.includes('/chunks/');
const isIntact = async (): Promise<boolean> =>
  (await checkStore(test.store, { ring: test.ring, readData: true, note: false })).sound;
const isThere = async ({ summary }: SnapshotParts): Promise<boolean> =>
  (await listClusterObjects(cluster)).snapshots.includes(summary.id);
/** Writes the record again, as a copy does. */
async function copyBack({ summary }: SnapshotParts, record: Buffer): Promise<void> {
  await test.storage.put(snapshotRecordName(cluster.id, summary.id), record);
}
const readRecordFor = ({ summary }: SnapshotParts): Promise<Buffer> =>
  test.storage.get(snapshotRecordName(cluster.id, summary.id));

describe('operations that overlap with a prune', () => {
  it('may upload an object again that other prunes have deleted since this one listed it', async () => {
    const old = await backUp();
    await backUp();
    await forget(old);
    await run();
    advanceHours(49);
    const name = chunkName(cluster.id, old.needs[0]!.digest);
    const bytes = await test.storage.get(name);
    meanwhile = {
      when: isList,
      async what() {
        await test.storage.delete(name);
        await test.storage.put(name, bytes);
      },
    };
    expect((await run()).freed.objects).toBe(2);
    expect(await test.storage.stat(name)).toBeDefined();
  });

  it('restart the grace period of an object that was needed again in between', async () => {
    const parent = await backUp();
    await backUp();
    await forget(parent);
    await run();
    advanceHours(20);
    // This backup started before its parent was forgotten.
    const late = await backUp(parent);
    await backUp();
    advanceHours(40);
    await forget(late);
    expect(await run()).toMatchObject({ removed: [late.summary.id], freed: { objects: 2 } });
    // Another backup had started to build on the record that was just deleted.
    await backUp(late);
    expect(await isIntact()).toBe(true);
    advanceHours(48);
    expect(await run()).toMatchObject({ stopped: undefined });
    expect(await isIntact()).toBe(true);
  });

  it('leave a snapshot complete that is copied back during the prune', async () => {
    const old = await backUp();
    const record = await readRecordFor(old);
    await backUp();
    await forget(old);
    await run();
    advanceHours(49);
    await copyBack(old, record);
    await forget(old);
    meanwhile = { when: isRecord, what: () => copyBack(old, record) };
    expect(await run()).toMatchObject({ removed: [old.summary.id], stopped: undefined });
    expect(await isThere(old)).toBe(true);
    expect(await isIntact()).toBe(true);
  });

  it('are noticed by a prune that resumes after its host was suspended', async () => {
    await backUp();
    const left: NeededObject[] = [];
    for (let number = 0; number < 40; number++) {
      const payload = encodeBlocksPayload([{ number, bytes: Buffer.from(`left ${number}`) }]);
      left.push({ kind: 'chunk', ...(await putChunk(cluster, 'blocks', payload)) });
    }
    advanceHours(25);
    await run();
    advanceHours(49);
    let needed: readonly NeededObject[] = [];
    const comeBack = async (): Promise<void> => {
      advanceHours(3);
      const { chunks } = await listClusterObjects(cluster);
      needed = left.filter(({ digest }) => chunks.has(digest));
      await putSnapshot(test, {
        cluster: 'prod',
        chunks: [[{ main: ++main, key: 'k', value: 'v' }]],
        time: clock.now,
        change: (parts) => ({ ...parts, needs: [...parts.needs, ...needed.slice(-20)] }),
      });
    };
    meanwhile = { when: isChunk, what: comeBack };
    await run();
    const { chunks } = await listClusterObjects(cluster);
    expect(needed.length).toBeGreaterThan(20);
    expect(needed.slice(-20).every(({ digest }) => chunks.has(digest))).toBe(true);
  });

  it.each([
    [
      'restored with undo',
      ({ summary }: SnapshotParts, onWait: () => void) => unforget(cluster, summary.id, { onWait }),
    ],
    [
      'pinned',
      ({ summary }: SnapshotParts, onWait: () => void) => pinSnapshot(cluster, summary.id, { onWait }),
    ],
  ])('either keep a snapshot that is %s or report that it is gone', async (_, keep) => {
    const [first, second] = [await backUp(), await backUp()];
    await backUp();
    await forget(first);
    let keepOutcome: Promise<string> | undefined;
    const beginToKeep = (snapshot: SnapshotParts) => async (): Promise<void> => {
      // Advance the clock so that the caller has to wait for only 20 ms.
      clock.now = new Date(clock.now.getTime() + PACE.deletionWindowMs - 20);
      await new Promise<void>((resolve) => {
        keepOutcome = captureErrorCode(() => keep(snapshot, resolve)).finally(resolve);
      });
    };
    // This happens before the prune reads the markers again.
    meanwhile = { when: isList, what: beginToKeep(first) };
    expect(await run()).toMatchObject({ removed: [], stopped: undefined });
    expect([await keepOutcome, await isThere(first)]).toEqual(['it did not fail', true]);

    advanceHours(1);
    await forget(second);
    meanwhile = { when: isRecord, what: beginToKeep(second) };
    expect((await run()).removed).toContain(second.summary.id);
    expect(await keepOutcome).toBe('snapshot.not-found');
  });

  it('cannot pin a snapshot that was just deleted', async () => {
    const first = await backUp();
    await backUp();
    await forget(first);
    expect(await run()).toMatchObject({ removed: [first.summary.id] });
    expect(await captureErrorCode(() => pinSnapshot(cluster, first.summary.id))).toBe('snapshot.not-found');
  });

  it('let a copy protect the objects pending deletion that it reuses', async () => {
    const old = await backUp();
    await backUp();
    await forget(old);
    await run();
    advanceHours(1);
    // The grace period ends long after this copy, so no protection is needed.
    const first = await listReusableObjects(cluster);
    expect(await protectFromPrune(cluster, first, old.needs)).toBe(first);
    expect((await listClusterObjects(cluster)).deletionLists.size).toBe(1);
    advanceHours(47);
    const waits: string[] = [];
    const copy = async (): Promise<void> => {
      clock.now = new Date(clock.now.getTime() + PACE.deletionWindowMs - 20);
      const before = await listReusableObjects(cluster);
      const onWait = (sentence: string): void => void waits.push(sentence);
      const spared = await protectFromPrune(cluster, before, old.needs, { onWait });
      expect(spared).toMatchObject({ since: clock.now, expiring: [] });
    };
    meanwhile = { when: isList, what: copy };
    // The prune has already announced itself, but it reads the lists again before deleting.
    expect(await run()).toMatchObject({ freed: { objects: 0 }, stopped: undefined });
    expect(waits).toEqual([expect.stringMatching(/^a prune is running in .*: waiting 1 s/)]);
    advanceHours(47);
    expect(await run()).toMatchObject({ freed: { objects: 0 } });
    advanceHours(2);
    expect(await run()).toMatchObject({ freed: { objects: 3 } });
    expect((await listClusterObjects(cluster)).chunks.has(chunkName(cluster.id, old.needs[0]!.digest))).toBe(
      false,
    );
  });
});
