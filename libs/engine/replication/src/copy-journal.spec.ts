import {
  checkStore,
  type Cluster,
  DEFAULT_POLICY,
  journalPrefix,
  listJournal,
  listClusterObjects,
  readSnapshotDecisions,
  unpinSnapshot,
  planRepair,
  readPolicy,
  recordPolicy,
  recordTaskResult,
  repair,
} from '@etcd-kloset/kloset';
import {
  bindStorageMethods,
  makeTestStore,
  putSnapshotWithRandomChunks,
} from '@etcd-kloset/snapshot-io/testing';
import { forgetSnapshot, pinSnapshot, prune } from '@etcd-kloset/retention';
import { copyJournal, copyPolicyToOtherKeys } from './copy-journal.ts';
import { copySnapshot } from './copy-snapshot.ts';
import { type CopiedStores, makeCopiedStores } from './spec-support/copied-stores.ts';

const POLICY = { ...DEFAULT_POLICY, retention: { daily: 365 } };
let stores: CopiedStores;
let source: Cluster;
const listTypes = async (cluster: Cluster): Promise<string[]> =>
  (await listJournal(cluster)).map(({ type }) => type);

beforeEach(async () => {
  stores = await makeCopiedStores();
  source = stores.test.cluster;
  await putSnapshotWithRandomChunks(stores.test, new Date().toISOString(), 1);
  await recordPolicy(source, POLICY);
  await recordTaskResult(source, 'locks', {});
});
afterEach(() => stores.remove());

describe('the journal', () => {
  it('gives a copy the owner’s policy, but not the results of the source store', async () => {
    expect(await copyJournal(stores.from, stores.to, source.id)).toBe(true);
    const target = { ...source, store: stores.to };
    expect(await listTypes(target)).toEqual(['policy']);
    expect(await readPolicy(target)).toMatchObject({
      signer: 'owner',
      policy: { retention: { daily: 365 } },
    });
  });

  it('gives its policy to a store with other keys', async () => {
    const other = await makeTestStore();
    await copyPolicyToOtherKeys(source, other.cluster);
    expect((await readPolicy(other.cluster)).policy?.retention).toEqual({ daily: 365 });
    await other.remove();
  });

  it('is checked without a key, and repaired from a copy', async () => {
    await copyJournal(stores.from, stores.to, source.id);
    const name = journalPrefix(source.id) + (await listJournal(source))[0]!.id;
    await stores.from.storage.delete(name);
    await stores.from.storage.put(name, Buffer.from('corrupt'));
    expect((await checkStore(stores.from)).problems).toMatchObject([{ object: name, problem: 'rotten' }]);
    await repair(await planRepair(stores.from, source.ring, { from: stores.to }), { from: stores.to });
    expect((await readPolicy(source)).signer).toBe('owner');
  });

  it('loses old results after 400 days, but no decision', async () => {
    await recordPolicy(source, { ...POLICY, retention: { daily: 500 } });
    await recordTaskResult(source, 'locks', { protectedUntil: new Date().toISOString() });
    const pruneAfter = async (days: number): Promise<string[]> => {
      const now = (): Date => new Date(Date.now() + days * 86_400_000);
      const storage = { ...bindStorageMethods(stores.from.storage), now: () => Promise.resolve(now()) };
      await prune({ ...stores.from, storage }, source.ring, { now });
      return (await listTypes(source)).filter((type) => type === 'policy' || type === 'locks');
    };
    expect(await pruneAfter(399)).toEqual(['policy', 'locks', 'policy', 'locks']);
    expect(await pruneAfter(401)).toEqual(['policy', 'policy', 'locks']);
  });
});

describe('a copy with the same keys', () => {
  let target: Cluster;
  let id: string;
  beforeEach(async () => {
    target = { ...source, store: stores.to };
    id = (await listClusterObjects(source)).snapshots[0]!;
  });
  async function copyAndReadPins(): Promise<unknown> {
    await copySnapshot(stores.from, stores.to, { cluster: source.id, snapshot: id });
    return (await readSnapshotDecisions(target, await listClusterObjects(target))).pins.get(id);
  }

  it('takes a pin with its signer, its extension and its end, but no forgetting', async () => {
    const until = new Date(Date.now() + 86_400_000);
    await pinSnapshot(source, id, { until });
    expect(await copyAndReadPins()).toEqual([{ signer: 'owner', untilMs: +until }]);
    await pinSnapshot(source, id);
    expect(await copyAndReadPins()).toEqual([{ signer: 'owner', untilMs: Infinity }]);
    await unpinSnapshot(source, id);
    await putSnapshotWithRandomChunks(stores.test, new Date().toISOString(), 1);
    await forgetSnapshot(source, id);
    expect(await copyAndReadPins()).toBeUndefined();
    expect(await listTypes(target)).not.toContain('decision');
  });

  it('reverses neither an unpinning nor a pin of the target', async () => {
    await pinSnapshot(source, id);
    await copyAndReadPins();
    await unpinSnapshot(target, id);
    expect(await copyAndReadPins()).toBeUndefined();
    await pinSnapshot(target, id);
    await unpinSnapshot(source, id);
    expect(await copyAndReadPins()).toHaveLength(1);
  });
});
