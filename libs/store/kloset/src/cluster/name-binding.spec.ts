import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { snapshotRecordName } from '../format/object-names.ts';
import {
  createCredentialRing,
  issueMaintenanceCredential,
  issueWriterCredential,
} from '../keys/credential.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { encryptRecord } from '../objects/snapshot-record.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { sampleSummary } from '../spec-support/sample-summary.ts';
import { putConfigWithDefinition, putRecord, forgedCluster } from '../spec-support/forged-objects.ts';
import { createMemoryStorage } from '../testing/memory-storage.ts';
import {
  ensureClusterConfigObject,
  listClusters,
  putClusterConfigObject,
  readClusterConfigObject,
  readClusterDefinition,
} from './cluster-config.ts';
import { clusterByName, listClusterObjects, readSnapshot, readSummary } from './cluster-folder.ts';
import { findSnapshot, listSnapshots, selectClusters } from '../snapshots/snapshots.ts';

const TRUE = '20261124t190000000z-aaaa0001';
const FALSE = '20261124t200000000z-bbbb0001';
const now = new Date('2026-11-24T21:00:00.000Z');

let test: TestStore;
beforeEach(async () => (test = await makeTestStore()));
afterEach(() => test.remove());

const clusterFor = (name: string, ring: KeyRing = test.ring) => clusterByName(test.store, ring, name);
/** The folder of `mine`, accessed with a stolen key that claims to belong to `prod`. */
const stolen = () => forgedCluster(test.store, test.bundle, 'mine', 'prod');
const rings = (): readonly KeyRing[] => [
  test.ring,
  createCredentialRing(issueWriterCredential(test.bundle)),
  createCredentialRing(issueMaintenanceCredential(test.bundle)),
  createCredentialRing(issueWriterCredential(test.bundle, 'mine')),
];

describe('a cluster name that does not match its folder', () => {
  it('is rejected in a record, with every kind of key', async () => {
    const object = await putRecord(stolen(), { id: FALSE, cluster: 'prod' });
    for (const ring of rings()) {
      const mine = clusterFor('mine', ring);
      for (const read of [readSummary, readSnapshot]) {
        await expect(read(mine, FALSE)).rejects.toMatchObject({
          code: 'object.other-cluster',
          message: expect.stringMatching(/^clusters\/.* "prod"/) as string,
          context: { object },
        });
      }
    }
  });

  it('is rejected in a configuration, together with its definition', async () => {
    await putConfigWithDefinition(clusterFor('mine'), 1, 'mine');
    const object = await putConfigWithDefinition(stolen(), 2, 'prod');
    for (const ring of rings()) {
      const mine = clusterFor('mine', ring);
      await expect(readClusterConfigObject(mine, '00000002')).rejects.toMatchObject({
        code: 'object.other-cluster',
        context: { object },
      });
      expect(await readClusterDefinition(mine)).toMatchObject({ number: 1, name: 'mine', unreadable: [2] });
    }
  });

  it('is ignored when clusters are listed or looked up by name', async () => {
    await putRecord(clusterFor('prod'), { id: TRUE, cluster: 'prod' });
    await putConfigWithDefinition(stolen(), 1, 'prod');
    await putRecord(stolen(), { id: FALSE, cluster: 'prod' });
    const { id } = clusterFor('mine');
    expect((await listClusters(test.store, test.ring)).map(({ name }) => name).sort()).toEqual(
      [id, 'prod'].sort(),
    );
    const { snapshots, unreadable } = await listSnapshots(await selectClusters(test.store, test.ring));
    expect(snapshots.map(({ summary }) => summary.id)).toEqual([TRUE]);
    expect(unreadable).toMatchObject([{ id: FALSE, error: { code: 'object.other-cluster' } }]);
    expect((await findSnapshot(test.store, test.ring, 'latest', 'prod')).id).toBe(TRUE);
    expect(await captureErrorCode(() => findSnapshot(test.store, test.ring, FALSE, 'prod'))).toBe(
      'snapshot.not-found',
    );
  });

  it('causes an error when it is in the latest snapshot of the folder', async () => {
    const mine = clusterFor('mine');
    await putRecord(mine, { id: TRUE, cluster: 'mine' });
    await putRecord(stolen(), { id: FALSE, cluster: 'prod' });
    const { id } = await findSnapshot(test.store, test.ring, 'latest', 'mine');
    expect(await captureErrorCode(() => readSnapshot(mine, id))).toBe('object.other-cluster');
  });

  it('is corrected by the next backup, which keeps the previous definition', async () => {
    const mine = clusterFor('mine');
    await putConfigWithDefinition(mine, 1, 'mine');
    await putConfigWithDefinition(stolen(), 2, 'prod');
    const warnings: string[] = [];
    await ensureClusterConfigObject(mine, 'mine', ['00000002'], now, (sentence) => warnings.push(sentence));
    expect(await readClusterConfigObject(mine, '00000003')).toMatchObject({ name: 'mine' });
    expect(await readClusterDefinition(mine)).toMatchObject({ definition: { of: 'mine' } });
    expect(warnings).toEqual([
      expect.stringMatching(/configuration 2 of cluster mine .* rewritten as configuration 3/),
    ]);
  });

  it('is never written, because the snapshot would be unreadable', async () => {
    const { id } = clusterFor('mine');
    const map = { tables: [], rowChunks: [], bucketChunks: [] };
    const encrypt = () => encryptRecord(test.ring, id, sampleSummary({ cluster: 'prod' }), map, []);
    expect(await captureErrorCode(encrypt)).toBe('object.other-cluster');
    const created = now.toISOString();
    expect(
      await captureErrorCode(() => putClusterConfigObject(clusterFor('mine'), 1, { name: 'prod', created })),
    ).toBe('object.other-cluster');
    expect((await listClusterObjects(clusterFor('mine'))).configs).toEqual([]);
  });

  it('does not hide the intact older version that it overwrote', async () => {
    const versioned = await makeTestStore(() => createMemoryStorage());
    const recovered: string[] = [];
    const store = {
      ...versioned.store,
      onRecovered: ({ name }: { name: string }) => void recovered.push(name),
    };
    const mine = clusterByName(store, versioned.ring, 'mine');
    const thief = forgedCluster(store, versioned.bundle, 'mine', 'prod');
    await putRecord(mine, { id: TRUE, cluster: 'mine' });
    const map = { tables: [], rowChunks: [], bucketChunks: [] };
    const forged = encryptRecord(thief.ring, thief.id, sampleSummary({ id: TRUE, cluster: 'prod' }), map, []);
    versioned.storage.overwrite(snapshotRecordName(mine.id, TRUE), Buffer.concat(forged));
    expect(await readSummary(mine, TRUE)).toMatchObject({ cluster: 'mine' });
    expect(recovered).toEqual([snapshotRecordName(mine.id, TRUE)]);
    await versioned.remove();
  });
});

describe('cluster names', () => {
  // Names are compared without normalization. Two of these look the same but are different clusters.
  it.each([
    'prod',
    ' prod ',
    'PROD',
    'Köln',
    'Köln'.normalize('NFD'),
    'ﬁ',
    '京都 1',
    '🜁',
    'a\u0000b',
    '\uFEFFx',
  ])('are read back exactly as written: %j', async (name) => {
    const cluster = clusterFor(name);
    await putConfigWithDefinition(cluster, 1, name);
    await putRecord(cluster, { id: TRUE, cluster: name });
    for (const ring of [
      ...rings().slice(0, 3),
      createCredentialRing(issueWriterCredential(test.bundle, name)),
    ]) {
      const its = clusterFor(name, ring);
      expect((await readSummary(its, TRUE)).cluster).toBe(name);
      expect((await readClusterConfigObject(its, '00000001')).name).toBe(name);
    }
  });
});
