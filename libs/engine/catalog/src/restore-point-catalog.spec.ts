import { listClusterObjects, newBackdatedId, putDamageNote, putReport } from '@etcd-kloset/kloset';
import { putIncompleteMarker } from '@etcd-kloset/kloset/testing';
import { findMissingObjectsWarning } from './missing-objects.ts';
import { readRestorePoints, readSnapshotCatalog } from './restore-point-catalog.ts';
import { listSnapshotsAroundPoint } from './snapshots-around-point.ts';
import { at, IMPORTED, snapshot, type SnapshotChanges } from './spec-support/outlines.ts';
import { StoredCluster, toDigest } from './spec-support/stored-cluster.ts';

let prod: StoredCluster;
beforeEach(async () => {
  prod = await StoredCluster.create();
});

const containing = (text: string): string => expect.stringContaining(text) as string;
const names = (snapshots: readonly { id: string }[]): string =>
  prod.shorten(snapshots.map(({ id }) => id).join(''));

/** Each range with its snapshots, followed by the warnings. */
async function listRanges(sinceRevision?: number): Promise<string[]> {
  const { ranges, warnings } = await readRestorePoints(prod.cluster, undefined, sinceRevision);
  return [
    ...ranges.map(
      ({ from, to, snapshots, isCurrentTimeline }) =>
        `${from}..${to} ${names(snapshots)}${isCurrentTimeline ? '' : ' earlier'}`,
    ),
    ...warnings.map((each) => prod.shorten(each)),
  ];
}

describe('the snapshots that count', () => {
  it('omit backdated ones, and are intact unless they have lost data', async () => {
    await prod.backUp('Z', 1, -9, { ...IMPORTED, id: newBackdatedId(at(-9)) });
    await prod.backUp('A', 10, 0);
    expect(names((await readSnapshotCatalog(prod.cluster)).validSnapshots)).toBe('A');
    const id = await prod.backUp('B', 20, 10);
    prod.loseChunk('B');
    await putIncompleteMarker(
      prod.cluster,
      id,
      { objects: [toDigest('B')], rows: 1, ofRows: 1, buckets: false, files: [] },
      [],
      at(20),
    );
    await prod.backUp('C', 30, 30);
    const { validSnapshots, intactSnapshots, revoked } = await readSnapshotCatalog(prod.cluster);
    expect([names(validSnapshots), names(intactSnapshots), revoked]).toEqual(['ABC', 'AC', []]);
  });

  it('omit those that were written with a revoked key', async () => {
    await prod.backUp('A', 10, 0);
    const id = await prod.backUp('B', 20, 9000);
    prod.rotateKeys(10);
    const { validSnapshots, revoked } = await readSnapshotCatalog(prod.cluster);
    expect([names(validSnapshots), revoked]).toEqual(['A', [id]]);
  });
});

it('a restore point that needs a retired key is refused with the option that allows it', async () => {
  await prod.backUp('A', 10, 0);
  await prod.follow(10, [5]);
  await prod.follow(11, [9000, 9010]);
  prod.rotateKeys(10);
  const refusal = [
    'moment.ahead',
    'this restore point needs data that reached the store after its key was retired',
    containing('add --allow-retired-keys'),
  ];
  for (const request of [{ revision: 12 }, { second: 9005 }])
    expect(await prod.resolve(request)).toEqual(refusal);
  expect(await prod.resolve({ revision: 11 })).toEqual(['A 11']);
  expect((await prod.resolve({ second: 9900 }))[1]).toContain(
    'after revision 11 was written with a revoked key',
  );
});

describe('the restorable ranges', () => {
  it('leave out damage, with a warning for each part', async () => {
    await prod.backUp('A', 10, 0);
    await prod.follow(10, [10]);
    await prod.follow(11, [20], {}, [{ main: 12, key: 'a', value: 'b' }]);
    await prod.backUp('B', 20, 30);
    await prod.backUp('C', 5, 40, { etcd: { timeline: 2 } });
    prod.loseChunk('B');
    prod.corruptSegment(await prod.follow(5, [50], { timeline: 2 }), 'header');
    const { digest } = (await readRestorePoints(prod.cluster)).history.segments[1]!;
    await putDamageNote(prod.cluster, { type: 'damaged', objects: [digest] }, at(60));
    expect(await listRanges()).toEqual([
      '10..11 A earlier',
      '5..5 C',
      'the part of the change log with revision 12 is corrupt',
      'the part of the change log after revision 5 is corrupt',
      'snapshot B is left out, because an object that it needs is missing or corrupt',
    ]);
  });

  it('leave out an older snapshot with a missing chunk once a check has failed', async () => {
    await prod.backUp('A', 10, 0);
    await prod.backUp('B', 20, 10);
    prod.loseChunk('A');
    await putReport(prod.cluster, { type: 'check', sound: true }, at(20));
    expect(await listRanges()).toEqual(['10..10 A', '20..20 B']);
    await putReport(prod.cluster, { type: 'check', sound: false }, at(30));
    expect(await listRanges()).toEqual(['20..20 B', containing('snapshot A is left out')]);
    const listing = await listClusterObjects(prod.cluster);
    const warnings = await Promise.all(
      listing.snapshots.map((id) => findMissingObjectsWarning(prod.cluster, listing, id)),
    );
    expect(warnings).toEqual([
      expect.stringMatching(/cannot be restored from this store.* Choose a store that has a copy/),
      undefined,
    ]);
  });

  it('warn about a data loss', async () => {
    await prod.backUp('B', 1, 10, {
      lastUnambiguousId: await prod.backUp('A', 10, 0),
      etcd: { timeline: 2 },
    });
    expect(await listRanges()).toEqual(['10..10 A earlier', '1..1 B', containing('etcd lost its data')]);
  });

  it('are verified by proven snapshots, and by reports about hashes that they still have', async () => {
    const hashes = (...revisions: number[]) =>
      revisions.map((revision) => ({ revision, compactRevision: 0, hash: 1, members: [] }));
    const readVerified = async () =>
      (await readRestorePoints(prod.cluster)).ranges.map(({ verifiedUpTo }) => verifiedUpTo);
    const id = await prod.backUp('A', 10, 0);
    await prod.follow(10, [1, 2, 3, 4], { hashes: hashes(11, 12, 14, 15) });
    await prod.idle(14, 5);
    await prod.backUp('B', 14, 10, { proof: 'unproven' });
    await prod.backUp('C', 20, 20, { proof: 'unproven' });
    expect(await readVerified()).toEqual([10, undefined]);
    const verified = (verifiedUpTo?: number, snapshotId = id) => ({
      snapshot: snapshotId,
      status: 'verified',
      reason: 'no warning',
      verifiedUpTo,
    });
    await putReport(
      prod.cluster,
      {
        type: 'check',
        changeLog: [verified(12), verified(13), verified(15), verified(), verified(14, 'gone')],
      },
      at(30),
    );
    expect(await readVerified()).toEqual([12, undefined]);
    const mismatch = { snapshot: id, status: 'mismatch', reason: 'the hashes differ' };
    await putReport(
      prod.cluster,
      { type: 'drill', changeLog: [verified(14), mismatch, mismatch, { ...mismatch, reason: undefined }] },
      at(40),
    );
    expect([await readVerified(), (await listRanges()).slice(2)]).toEqual([
      [14, undefined],
      ['the hashes differ'],
    ]);
  });
});

describe('the ranges since a revision', () => {
  async function backUpThrice(changes: SnapshotChanges = {}, revision = 20): Promise<void> {
    await prod.backUp('A', 10, 0, changes);
    await prod.backUp('B', 20, 9000, { etcd: { linkedRevision: 10 } });
    await prod.backUp('C', revision, 9010, { compactRevision: 15, etcd: { linkedRevision: 20 } });
    await prod.follow(revision, [9020]);
    await prod.backUp('D', 30, 9030, { compactRevision: 21, etcd: { linkedRevision: revision + 1 } });
  }

  it('begin with the last snapshot before it, if the history is unbroken and has the revision', async () => {
    await backUpThrice();
    expect([await listRanges(21), await listRanges(30)]).toEqual([['15..30 CD'], ['15..30 CD']]);
    for (const revision of [20, 31]) expect(await listRanges(revision)).toEqual(['10..10 A', '15..30 BCD']);
    prod.loseChunk('D');
    expect((await listRanges(21))[0]).toBe('10..10 A');
  });

  it.each<SnapshotChanges>([{ etcd: { clusterId: 'c2' } }, { etcd: { timeline: 7 } }, { revision: 25 }])(
    'begin with the first snapshot if that has %j',
    async (changes) => {
      await backUpThrice(changes);
      expect((await listRanges(21)).join()).toContain('A');
    },
  );

  it.each<SnapshotChanges>([
    { etcd: { linkedRevision: 0 } },
    { etcd: { linkedRevision: 30 }, lastUnambiguousId: 'x' },
  ])('begin with the first snapshot if a later one has %j', async (changes) => {
    await backUpThrice();
    await prod.backUp('E', 30, 9040, changes);
    expect((await listRanges(21))[0]).toMatch(/^10\.\.10 A/);
  });
});

describe('the snapshots around a restore point', () => {
  beforeEach(async () => {
    await prod.backUp('A', 20, 0, { etcd: { timeline: 7 } });
    await prod.backUp('B', 20, 1, { etcd: { clusterId: 'c2' } });
    await prod.backUp('C', 20, 2, { source: 'file' });
    for (const [index, revision] of [10, 20, 20, 25, 30, 40].entries())
      await prod.backUp('DEFGHI'[index]!, revision, 10 + index);
  });

  async function list(revision: number, summary = prod.snapshots['H']!): Promise<string[]> {
    const { preceding, earlier, later } = await listSnapshotsAroundPoint(
      { cluster: prod.cluster, summary },
      revision,
    );
    return [preceding, earlier, later].map(names);
  }

  it('precede it on its timeline only up to the first one of its revision', async () => {
    expect(await list(20)).toEqual(['DE', 'ABCDE', 'FGI']);
    expect(await list(19)).toEqual(['D', 'ABCD', 'EFGI']);
  });

  it('all precede it if they are older than a base that is not later than the point, even a forgotten one', async () => {
    expect(await list(20, { ...prod.snapshots['H']!, revision: 20 })).toEqual(['DEFG', 'ABCDEFG', 'I']);
    expect(await list(30, snapshot(30, 0, { id: `${prod.snapshots['G']!.id}0` }))).toEqual([
      'DEFG',
      'ABCDEFG',
      'HI',
    ]);
    expect(await list(20, prod.snapshots['A'])).toEqual(['', '', 'BCDEFGHI']);
  });
});
