import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { buildEtcdFile, ScratchFolder } from '@etcd-kloset/snapshot-io/testing';
import {
  verifyRestoredData,
  type EtcdAnswer,
  disableAuthAndReadRows,
  type RestoredRows,
} from './verify-restored-data.ts';

const REVISION = 9;
type Facts = Parameters<typeof verifyRestoredData>[0];

describe('the answers of a restored etcd', () => {
  let scratch: ScratchFolder;
  let rows: RestoredRows;
  let hash: number;
  beforeAll(async () => {
    scratch = new ScratchFolder();
    const file = scratch.writeNamedFile(
      'db',
      buildEtcdFile([
        { main: 2, key: '/a', value: '1' },
        { main: 3, key: '/b', value: '1' },
        { main: 4, key: '/a', value: undefined },
        // The empty row that a revision bump leaves.
        { main: REVISION, key: '', value: '' },
      ]),
    );
    rows = (await disableAuthAndReadRows(file, scratch.folder))!;
    hash = (await rows.computeHashKVs(REVISION, [0]))[0]!;
  });
  afterAll(() => {
    rows.close();
    scratch.remove();
  });

  const etcd = (more: Partial<EtcdAnswer> = {}): EtcdAnswer => ({
    revision: REVISION,
    compactRevision: 0,
    hash,
    keys: 1,
    ...more,
  });
  const answer = (more: Partial<SnapshotSummary['hashKV'][number]> = {}) => ({
    member: 'm1',
    memberId: '1',
    revision: REVISION,
    compactRevision: 0,
    hash,
    equal: true,
    source: true,
    ...more,
  });
  const snapshot = (more: Partial<Facts> = {}): Facts => ({
    id: 'x',
    encoding: 'rows',
    revision: REVISION,
    proof: 'proven',
    hashKV: [answer()],
    ...more,
  });

  it('are confirmed by the recorded answers of members, or else by the rows alone', async () => {
    expect(await verifyRestoredData(snapshot(), etcd(), rows)).toBe('members');
    const imported = snapshot({ proof: 'unproven', hashKV: [] });
    expect(await verifyRestoredData(imported, etcd(), rows)).toBe('rows');
    const torn = snapshot({
      proof: 'mismatch',
      hashKV: [answer(), answer({ hash: 1, equal: false, source: false })],
    });
    expect(await verifyRestoredData(torn, etcd(), rows)).toBe('members');
    const outvoted = snapshot({ hashKV: [...torn.hashKV, answer({ source: false })] });
    expect(await verifyRestoredData(outvoted, etcd(), rows)).toBe('members');
  });

  it.each<[string, () => Partial<Facts>, Partial<EtcdAnswer>, RegExp]>([
    ['a different hash', () => ({}), { hash: 1 }, /etcd gives the HashKV 1 /],
    ['a different number of keys', () => ({}), { keys: 2 }, /etcd finds 2 keys in it, but its rows have 1/],
    ['forged member answers', () => ({ hashKV: [answer({ hash: 1 })] }), {}, /member m1 had the same data/],
    ['a forged mismatch', () => ({ hashKV: [answer({ equal: false })] }), {}, /had different data/],
    [
      'proof without a majority',
      () => ({ hashKV: [answer(), answer({ hash: 1, equal: false, source: false })] }),
      {},
      /lacks the member hashes/,
    ],
    ['proof without answers', () => ({ hashKV: [] }), {}, /lacks the member hashes/],
    [
      'proof without the source',
      () => ({ hashKV: [answer({ source: false })] }),
      {},
      /lacks the member hashes/,
    ],
  ])('are rejected with %s', async (_, facts, answers, message) => {
    const refused = { code: 'drill.not-equal', message: expect.stringMatching(message) as string };
    await expect(verifyRestoredData(snapshot(facts()), etcd(answers), rows)).rejects.toMatchObject(refused);
  });

  it('are compared with the source member for an opaque snapshot', async () => {
    const opaque = snapshot({ encoding: 'opaque', hashKV: [answer({ equal: false })] });
    expect(await verifyRestoredData(opaque, etcd(), undefined)).toBe('members');
    await expect(verifyRestoredData(opaque, etcd({ hash: 1 }), undefined)).rejects.toThrow('came from gave');
    expect(await verifyRestoredData(opaque, etcd({ compactRevision: 5 }), undefined)).toBeUndefined();
  });
});
