import { damageObject, flipBit } from '../check/testing/damage.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { clusterConfigObjectName, snapshotRecordName } from '../format/object-names.ts';
import { addEpoch, createOwnerRing } from '../keys/master-bundle.ts';
import { createCredentialRing, issueWriterCredential } from '../keys/credential.ts';
import { encryptMetadataObject } from '../objects/metadata-object.ts';
import { encryptRecord } from '../objects/snapshot-record.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { sampleSummary } from '../spec-support/sample-summary.ts';
import {
  listClusterIds,
  resolveClusterName,
  ensureClusterConfigObject,
  listClusters,
  decryptClusterName,
  listAccessibleClusterIds,
} from './cluster-config.ts';
import { clusterByName, listClusterObjects } from './cluster-folder.ts';

let test: TestStore;
beforeEach(async () => (test = await makeTestStore()));
afterEach(() => test.remove());

const now = new Date('2026-11-24T19:31:45.123Z');
const clusterFor = (name: string, ring = test.ring) => clusterByName(test.store, ring, name);
const ensure = async (name: string, ring = test.ring): Promise<string[]> => {
  const cluster = clusterFor(name, ring);
  await ensureClusterConfigObject(cluster, name, (await listClusterObjects(cluster)).configs, now);
  return [...(await listClusterObjects(cluster)).configs];
};
const namesFor = async (ring = test.ring): Promise<string[]> =>
  (await listClusters(test.store, ring)).map(({ name }) => name);
const corrupt = (name: string, number: number) =>
  damageObject(test.folder, clusterConfigObjectName(clusterFor(name).id, number), (bytes) =>
    flipBit(bytes, 40),
  );

describe('the name of a cluster', () => {
  it('is written once, and clusters are listed by name', async () => {
    expect(await ensure('b prod')).toEqual(['00000001']);
    expect(await ensure('b prod')).toEqual(['00000001']);
    await ensure('a test');
    await ensure('c ü');
    expect(await namesFor()).toEqual(['a test', 'b prod', 'c ü']);
    expect(await listClusterIds(test.store)).toEqual(
      ['a test', 'b prod', 'c ü'].map((name) => clusterFor(name).id).sort(),
    );
  });

  it('matches the stored name in any Unicode normalization form', async () => {
    const [composed, apart] = ['Größe', 'Gro\u0308ße'];
    const named = (name: string, ring = test.ring) => resolveClusterName(test.store, ring, name);
    // A new cluster gets the composed form, whichever form was typed.
    expect([await named(composed), await named(apart)]).toEqual([composed, composed]);
    await ensure(apart);
    expect([await named(composed), await named(apart)]).toEqual([apart, apart]);
    // A store written by an earlier version may contain both forms.
    await ensure(composed);
    expect([await named(composed), await named(apart)]).toEqual([composed, apart]);
    const writer = createCredentialRing(issueWriterCredential(test.bundle, apart));
    expect(await named(composed, writer)).toBe(apart);
  });

  it('is rewritten under the next number when its configuration is damaged', async () => {
    await ensure('prod');
    await corrupt('prod', 1);
    expect(await ensure('prod')).toEqual(['00000001', '00000002']);
    expect(await ensure('prod')).toEqual(['00000001', '00000002']);
    expect(await namesFor()).toEqual(['prod']);
    await corrupt('prod', 2);
    expect(await ensure('prod')).toEqual(['00000001', '00000002', '00000003']);
  });

  it('is not rewritten when it is encrypted under a newer key epoch', async () => {
    const rotated = createOwnerRing(addEpoch(test.bundle));
    await ensure('prod', rotated);
    expect(await ensure('prod')).toEqual(['00000001']);
  });

  it('falls back to an older configuration, then a snapshot, then the folder name', async () => {
    await ensure('prod');
    const { id } = clusterFor('prod');
    await test.storage.put(clusterConfigObjectName(id, 2), Buffer.from('not sealed'));
    expect(await namesFor()).toEqual(['prod']);
    await corrupt('prod', 1);
    expect(await namesFor()).toEqual([id]);
    const summary = sampleSummary({ cluster: 'prod' });
    const parts = encryptRecord(test.ring, id, summary, { tables: [], rowChunks: [], bucketChunks: [] }, []);
    await test.storage.put(snapshotRecordName(id, summary.id), parts);
    expect(await namesFor()).toEqual(['prod']);
  });

  it('is not listed while the first backup is still running', async () => {
    await test.storage.put(`clusters/${clusterFor('new').id}/chunks/${'a'.repeat(64)}`, Buffer.from('x'));
    expect(await namesFor()).toEqual([]);
  });

  it('is the only name that a single-cluster writer key can list', async () => {
    await ensure('prod');
    await ensure('test');
    const writer = createCredentialRing(issueWriterCredential(test.bundle, 'prod'));
    expect(await namesFor(writer)).toEqual(['prod']);
    expect(await listAccessibleClusterIds(test.store, writer)).toEqual([clusterFor('prod').id]);
    expect(await namesFor(createCredentialRing(issueWriterCredential(test.bundle)))).toEqual([
      'prod',
      'test',
    ]);
  });

  it.each(['{', 'null', '{"format":1}', '{"format":2,"name":"x","created":"y"}'])(
    'is reported as malformed when the configuration is %s',
    async (plain) => {
      const { id } = clusterFor('prod');
      const kind = { magic: 'KLG', kind: 'config', id: '00000001' } as const;
      const bytes = Buffer.concat(encryptMetadataObject(test.ring, id, kind, [Buffer.from(plain)]));
      expect(await captureErrorCode(() => decryptClusterName(clusterFor('prod'), '00000001', bytes))).toBe(
        'object.malformed',
      );
    },
  );

  it('cannot be decrypted under another configuration number', async () => {
    await ensure('prod');
    const bytes = await test.storage.get(clusterConfigObjectName(clusterFor('prod').id, 1));
    expect(decryptClusterName(clusterFor('prod'), '00000001', bytes)).toBe('prod');
    expect(await captureErrorCode(() => decryptClusterName(clusterFor('prod'), '00000002', bytes))).toBe(
      'seal.does-not-open',
    );
  });
});
