import { StorageError } from '@etcd-kloset/storage';
import { damageObject, flipBit } from '../check/testing/damage.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { damageNoteName } from '../format/object-names.ts';
import { encryptMetadataObject } from '../objects/metadata-object.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { clusterByName, listClusterObjects, type Cluster } from '../cluster/cluster-folder.ts';
import { readDamagedDigests, putDamageNote, readDamageNote } from './damage-notes.ts';

let test: TestStore;
let cluster: Cluster;
beforeEach(async () => {
  test = await makeTestStore();
  cluster = clusterByName(test.store, test.ring, 'prod');
});
afterEach(() => test.remove());

const now = new Date('2026-11-24T19:31:45.123Z');
const digest = (digit: string): string => digit.repeat(64);

/** Writes a note with arbitrary content. */
async function putPlain(plain: string): Promise<string> {
  const id = `20261124t19314512${String(Math.floor(Math.random() * 10))}z-9f86d081`;
  const parts = encryptMetadataObject(test.ring, cluster.id, { magic: 'KLN', kind: 'note', id }, [
    Buffer.from(plain),
  ]);
  await test.storage.put(damageNoteName(cluster.id, id), parts);
  return id;
}

describe('damage notes', () => {
  it('are read back as written', async () => {
    const id = await putDamageNote(cluster, { type: 'damaged', objects: [digest('a')] }, now);
    expect(id).toMatch(/^20261124t193145123z-/);
    expect(await readDamageNote(cluster, id)).toEqual({
      format: 1,
      type: 'damaged',
      time: now.toISOString(),
      objects: [digest('a')],
    });
    expect((await listClusterObjects(cluster)).notes).toEqual([id]);
  });

  it('are merged into one set of damaged objects, and an unreadable note is reported', async () => {
    const one = await putDamageNote(cluster, { type: 'damaged', objects: [digest('a'), digest('b')] }, now);
    const other = await putDamageNote(cluster, { type: 'damaged', objects: [digest('b'), digest('c')] }, now);
    const corruptionNote = await putDamageNote(cluster, { type: 'damaged', objects: [digest('d')] }, now);
    await damageObject(test.folder, damageNoteName(cluster.id, corruptionNote), (bytes) =>
      flipBit(bytes, 30),
    );
    const unreadable: unknown[] = [];
    const damaged = await readDamagedDigests(cluster, [one, other, corruptionNote], (note, error) => {
      unreadable.push([note, (error as { code: string }).code]);
    });
    expect([...damaged].sort()).toEqual([digest('a'), digest('b'), digest('c')]);
    expect(unreadable).toEqual([[corruptionNote, 'object.rotten']]);
  });

  it('are not skipped if the storage is unavailable, because damaged objects would then seem intact', async () => {
    const id = await putDamageNote(cluster, { type: 'damaged', objects: [digest('a')] }, now);
    const unavailableError = new StorageError('storage.unreachable', 'it is away', { retryable: true });
    test.storage.get = () => Promise.reject(unavailableError);
    await expect(readDamagedDigests(cluster, [id], () => undefined)).rejects.toBe(unavailableError);
  });

  it('cannot be decrypted under another name', async () => {
    const id = await putDamageNote(cluster, { type: 'damaged', objects: [] }, now);
    const renamed = id.replace(/.$/, (last) => (last === '0' ? '1' : '0'));
    await test.storage.put(
      damageNoteName(cluster.id, renamed),
      await test.storage.get(damageNoteName(cluster.id, id)),
    );
    expect(await captureErrorCode(() => readDamageNote(cluster, renamed))).toBe('seal.does-not-open');
  });

  it.each([
    ['invalid JSON', '{', 'object.malformed'],
    ['missing their type', '{"format":1}', 'object.malformed'],
    ['without its objects', '{"format":1,"type":"damaged","time":"x"}', 'object.malformed'],
    ['null', 'null', 'object.malformed'],
    ['of another type', '{"format":1,"type":"pinned","time":"x"}', 'store.newer-format'],
    ['of a later format', '{"format":2,"type":"damaged","time":"x","objects":[]}', 'store.newer-format'],
  ])('that are %s fail with the matching error code', async (_, plain, code) => {
    const id = await putPlain(plain);
    expect(await captureErrorCode(() => readDamageNote(cluster, id))).toBe(code);
  });

  it('that do not exist are reported as missing', async () => {
    expect(await captureErrorCode(() => readDamageNote(cluster, '20261124t193145123z-00000000'))).toBe(
      'object.missing',
    );
  });
});
