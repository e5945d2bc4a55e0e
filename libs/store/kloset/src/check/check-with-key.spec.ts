import { copyFile } from 'node:fs/promises';
import path from 'node:path';
import { snapshotRecordName, tableName } from '../format/object-names.ts';
import { addEpoch, createMasterBundle, createOwnerRing } from '../keys/master-bundle.ts';
import {
  createCredentialRing,
  issueMaintenanceCredential,
  issueWriterCredential,
} from '../keys/credential.ts';
import { listClusterObjects } from '../cluster/cluster-folder.ts';
import { putConfigWithDefinition, putRecord, forgedCluster } from '../spec-support/forged-objects.ts';
import { rotateKeys } from '../key-management/key-rotation.ts';
import { readDamageNote } from '../damage/damage-notes.ts';
import { checkStore } from './check-store.ts';
import { damageObject, flipBit } from './testing/damage.ts';
import { sampleRows } from './testing/plain-rows.ts';
import { putSnapshot, type SnapshotParts } from './testing/put-snapshot.ts';
import { makeTestStore, type TestStore } from './testing/test-store.ts';

const HOUR = (hour: number): Date => new Date(Date.UTC(2026, 0, 1, hour));

describe('a check with a key', () => {
  let test: TestStore;
  let first: SnapshotParts;

  beforeEach(async () => {
    test = await makeTestStore();
    first = await putSnapshot(test, { cluster: 'one', chunks: [sampleRows(2, 20)], time: HOUR(0) });
  });
  afterEach(() => test.remove());

  const rings = () => ({
    owner: test.ring,
    writer: createCredentialRing(issueWriterCredential(test.bundle)),
    'writer of one cluster': createCredentialRing(issueWriterCredential(test.bundle, 'one')),
    keeper: createCredentialRing(issueMaintenanceCredential(test.bundle)),
  });
  const record = ({ cluster, summary }: SnapshotParts): string => snapshotRecordName(cluster.id, summary.id);

  it('finds nothing wrong with an intact store, with any kind of key', async () => {
    await putSnapshot(test, { cluster: 'two', chunks: [sampleRows(2, 3)], time: HOUR(1), attachment: 'x' });
    await putSnapshot(test, { cluster: 'one', chunks: [sampleRows(22, 3)], time: HOUR(2), kept: first });
    for (const ring of Object.values(rings())) {
      expect(await checkStore(test, { ring })).toMatchObject({ problems: [], warnings: [], snapshots: 3 });
    }
  });

  it('finds objects that claim to belong to another cluster, and gives advice', async () => {
    const thief = forgedCluster(test.store, test.bundle, 'one', 'prod');
    const id = '20260101t010000000z-00000000';
    const objects = [
      await putConfigWithDefinition(thief, 2, 'prod'),
      await putRecord(thief, { id, cluster: 'prod' }),
    ];
    for (const ring of Object.values(rings())) {
      const { problems, snapshots } = await checkStore(test, { ring });
      expect(snapshots).toBe(2);
      expect(problems).toEqual(
        objects.map((object) => ({
          object,
          kind: object.includes('/config/') ? 'config' : 'snapshot',
          cluster: first.cluster.id,
          problem: 'other-cluster',
          message: expect.stringMatching(
            /^clusters.*"prod", which has another folder\. .* then delete /,
          ) as string,
          neededBy: object.includes('/config/') ? [] : [id],
        })),
      );
    }
  });

  it('finds a record that was renamed, or replayed under another id', async () => {
    const second = await putSnapshot(test, { cluster: 'one', chunks: [sampleRows(2, 3)], time: HOUR(1) });
    const replayed = snapshotRecordName(first.cluster.id, '20300101t000000000z-00000000');
    await copyFile(path.join(test.folder, record(first)), path.join(test.folder, replayed));
    const undo = await damageObject(test.folder, record(second), () => undefined);
    await copyFile(path.join(test.folder, record(first)), path.join(test.folder, record(second)));

    expect((await checkStore(test)).sound).toBe(true);
    for (const ring of Object.values(rings())) {
      const { problems } = await checkStore(test, { ring });
      expect(problems).toMatchObject([
        { object: record(second), problem: 'does-not-open', neededBy: [second.summary.id] },
        { object: replayed, problem: 'does-not-open', neededBy: ['20300101t000000000z-00000000'] },
      ]);
    }
    await undo();
  });

  it('finds a record and a configuration that were copied from another cluster', async () => {
    const other = await putSnapshot(test, { cluster: 'two', chunks: [sampleRows(2, 3)], time: HOUR(1) });
    const stray = snapshotRecordName(first.cluster.id, other.summary.id);
    await copyFile(path.join(test.folder, record(other)), path.join(test.folder, stray));
    const config = `clusters/${first.cluster.id}/config/00000001`;
    await damageObject(test.folder, config, () => undefined);
    await copyFile(
      path.join(test.folder, `clusters/${other.cluster.id}/config/00000001`),
      path.join(test.folder, config),
    );
    const { problems } = await checkStore(test, { ring: test.ring });
    expect(problems).toContainEqual(
      expect.objectContaining({ object: config, kind: 'config', problem: 'does-not-open', neededBy: [] }),
    );
    expect(problems).toContainEqual(expect.objectContaining({ object: stray, problem: 'does-not-open' }));
  });

  it('finds a table and a record that do not agree', async () => {
    const forgery = await putSnapshot(test, {
      cluster: 'one',
      chunks: [sampleRows(2, 9)],
      time: HOUR(1),
      change: (parts) => ({
        ...parts,
        map: {
          ...parts.map,
          rowChunks: parts.map.rowChunks.map((chunk) => ({ ...chunk, plainBytes: chunk.plainBytes + 1 })),
        },
      }),
    });
    const { problems } = await checkStore(test, { ring: test.ring });
    expect(problems).toMatchObject([
      { object: record(forgery), problem: 'inconsistent', neededBy: [forgery.summary.id] },
    ]);
  });

  it('finds a live map that contradicts the row count in the summary', async () => {
    const forgery = await putSnapshot(test, {
      cluster: 'one',
      chunks: [sampleRows(2, 9)],
      time: HOUR(1),
      change: (parts) => ({
        ...parts,
        map: {
          ...parts.map,
          rowChunks: parts.map.rowChunks.map((chunk) => ({ ...chunk, live: Uint8Array.of(0xff, 0) })),
        },
      }),
    });
    const { problems } = await checkStore(test, { ring: test.ring });
    expect(problems).toMatchObject([{ object: record(forgery), problem: 'inconsistent' }]);
  });

  it('finds an attachment whose chunk the record does not list', async () => {
    const forgery = await putSnapshot(test, {
      cluster: 'one',
      chunks: [sampleRows(2, 9)],
      attachment: 'kind: EncryptionConfiguration',
      time: HOUR(1),
      change: (parts) => ({
        ...parts,
        needs: parts.needs.filter(({ digest }) => digest !== parts.summary.attachments[0]!.chunks[0]),
      }),
    });
    const { problems } = await checkStore(test, { ring: test.ring });
    expect(problems).toMatchObject([{ object: record(forgery), problem: 'inconsistent' }]);
  });

  it('writes one damage note for a corrupt object, and none for a missing one', async () => {
    const second = await putSnapshot(test, {
      cluster: 'one',
      chunks: [sampleRows(22, 9)],
      time: HOUR(1),
      kept: first,
    });
    const corrupt = first.map.tables[0]!.digest;
    await damageObject(test.folder, tableName(first.cluster.id, corrupt), (bytes) => flipBit(bytes, 50));
    await damageObject(
      test.folder,
      tableName(first.cluster.id, second.map.tables[1]!.digest),
      () => undefined,
    );

    expect(await checkStore(test, { ring: test.ring, note: false })).toMatchObject({ noted: [] });
    const { ring } = { ring: createCredentialRing(issueWriterCredential(test.bundle, 'one')) };
    expect(await checkStore(test, { ring })).toMatchObject({ sound: false, noted: [corrupt] });
    expect(await checkStore(test, { ring: test.ring })).toMatchObject({ sound: false, noted: [] });
    const { notes } = await listClusterObjects(first.cluster);
    expect(notes).toHaveLength(1);
    expect((await readDamageNote(first.cluster, notes[0]!)).objects).toEqual([corrupt]);
  });

  it('continues with a warning if the damage note cannot be written', async () => {
    const corrupt = first.map.tables[0]!.digest;
    await damageObject(test.folder, tableName(first.cluster.id, corrupt), (bytes) => flipBit(bytes, 50));
    const { storage } = test;
    // A file with this name prevents the creation of the notes folder.
    await storage.put(`clusters/${first.cluster.id}/notes`, Buffer.from('x'));
    const result = await checkStore(test, { ring: test.ring });
    expect(result).toMatchObject({ sound: false, noted: [] });
    expect(result.warnings).toContainEqual(expect.stringContaining('could not be recorded'));
  });

  it('checks what an outdated credential can decrypt, and reports the rest as skipped', async () => {
    const old = createCredentialRing(issueWriterCredential(test.bundle));
    const bundle = addEpoch(test.bundle);
    const rotated = { ...test, bundle, ring: createOwnerRing(bundle) };
    await putSnapshot(rotated, { cluster: 'two', chunks: [sampleRows(2, 3)], time: HOUR(1) });
    const result = await checkStore(test, { ring: old });
    expect(result).toMatchObject({ sound: true, problems: [] });
    expect(result.skipped).toContainEqual(expect.stringContaining('key epoch 2'));
    expect(await checkStore(test, { ring: rotated.ring })).toMatchObject({
      sound: true,
      warnings: [],
      skipped: [],
    });
  });

  it('finds snapshots written with retired keys, and damaged epoch files', async () => {
    const rotated = await rotateKeys(test.store, test.bundle);
    const ring = createOwnerRing(rotated);
    const wrong = (objects: readonly { object: string; problem: string }[]) =>
      objects.map(({ object, problem }) => [object.replace(/^(keys.epoch-2).*/, '$1'), problem]);
    expect(await checkStore(test, { ring })).toMatchObject({ problems: [], warnings: [] });
    // Move the rotation into the past, so that the next snapshot is both dated and stored after it.
    const epochs = rotated.epochs.map((each, at) =>
      at === 0 ? each : { ...each, created: HOUR(2).toISOString() },
    );
    const earlier = createOwnerRing({ ...rotated, epochs });
    const thief = await putSnapshot(test, { cluster: 'one', chunks: [sampleRows(2, 3)], time: HOUR(9) });
    const found = await checkStore(test, { ring: earlier });
    expect(wrong(found.problems)).toEqual([[record(thief), 'ended-keys']]);

    const names: string[] = [];
    for await (const { name } of test.storage.list('keys/')) names.push(name);
    const ofEpoch = names.find((name) => name.startsWith('keys/epoch-2'))!;
    for (const name of [ofEpoch, 'epochs/00000002']) {
      await damageObject(test.folder, name, (bytes) => flipBit(bytes, 50));
    }
    expect(wrong((await checkStore(test)).problems)).toEqual([
      ['epochs/00000002', 'copied'],
      ['keys/epoch-2', 'copied'],
    ]);
  });

  it('rejects the key of another store', async () => {
    const ring = createOwnerRing(createMasterBundle());
    await expect(checkStore(test, { ring })).rejects.toMatchObject({ code: 'key.wrong-store' });
  });

  it('rejects readData without the owner key before it reads anything', async () => {
    const { owner: _, ...others } = rings();
    for (const ring of [undefined, ...Object.values(others)]) {
      let reads = 0;
      const checking = checkStore(test, { ring, readData: true, progress: () => reads++ });
      await expect(checking).rejects.toMatchObject({ code: 'key.needs-owner' });
      expect(reads).toBe(0);
    }
  });
});
