import { resolveRestorePointAtRevision } from './resolve-revision.ts';
import { IMPORTED, toMs } from './spec-support/outlines.ts';
import { StoredCluster } from './spec-support/stored-cluster.ts';

let prod: StoredCluster;
let firstId: string;
beforeEach(async () => {
  prod = await StoredCluster.create();
  firstId = await prod.backUp('A', 10, 0, { compactRevision: 5 });
});

const containing = (text: string): string => expect.stringContaining(text) as string;
const resolve = (revision: number): Promise<string[]> => prod.resolve({ revision });
const resolveDirectly = (revision: number) =>
  resolveRestorePointAtRevision(
    { cluster: prod.cluster, summary: Object.values(prod.snapshots).at(-1)!, isLatest: true },
    revision,
    undefined,
  );

describe('a revision of one timeline', () => {
  it('comes from the snapshot that holds it, or else from the one before it', async () => {
    await prod.follow(10, [10, 20, 30]);
    await prod.backUp('B', 13, 40, { compactRevision: 12 });
    await prod.follow(13, [50]);
    expect((await Promise.all([5, 11, 12, 14].map(resolve))).flat()).toEqual(['A 5', 'A 11', 'B 12', 'B 14']);
    expect(await prod.resolve({ name: 'B', revision: 11 })).toEqual(['B 11']);
  });

  it('that is not stored is left to the nearest snapshot, which explains the gap', async () => {
    await prod.backUp('B', 20, 40);
    await prod.backUp('C', 30, 50);
    expect((await Promise.all([2, 15, 25, 35].map(resolve))).flat()).toEqual(['C 2', 'A 15', 'B 25', 'C 35']);
  });

  it.each([
    ['nothing connects it with a later snapshot', 20, 10, undefined, true],
    ['the later snapshot was compared only with older revisions', 20, 15, 9, true],
    ['the later snapshot was compared with it', 20, 15, 10, false],
    ['the later snapshot shares rows with it', 20, 9, undefined, false],
    ['the later snapshot has the same revision', 10, 10, undefined, false],
  ])('may have been undone if %s', async (_, revision, compactRevision, linkedRevision, hasWarning) => {
    await prod.backUp('B', revision, 40, { compactRevision, etcd: { linkedRevision } });
    const warning =
      'the store has a gap between revision 8 and snapshot B, so it cannot show that no restore has undone that revision since';
    expect(await resolve(8)).toEqual(['A 8', ...(hasWarning ? [warning] : [])]);
    expect(await resolve(10)).toEqual([
      'A 10',
      ...(linkedRevision === 9 ? [containing('a gap between revision 10')] : []),
    ]);
    expect((await resolve(revision)).slice(1)).toEqual([]);
  });

  it('is refused if it lies in a part that was written with a revoked key, and in no other gap', async () => {
    await prod.follow(10, [10]);
    const revokedId = await prod.follow(11, [9000, 9001]);
    prod.rotateKeys(20);
    await prod.follow(13, [9010], { previous: revokedId });
    prod.loseSegment(await prod.follow(14, [9020]));
    await prod.follow(15, [9030]);
    for (const revision of [12, 13])
      await expect(resolveDirectly(revision)).rejects.toMatchObject({
        code: 'moment.ahead',
        message: containing(
          `revision ${revision} cannot be restored, because the part of the change log with revisions 12 to 13 was written with a revoked key`,
        ),
        context: { revision },
      });
    for (const revision of [3, 14, 15])
      expect(await resolveDirectly(revision)).toMatchObject({ snapshot: firstId });
  });

  it('warns if the newest changes have no snapshot', async () => {
    await prod.follow(3, [50], { timeline: 2 });
    expect(await resolve(8)).toEqual([
      'A 8',
      'the newest changes belong to a timeline that has no snapshot, so this revision is taken from an earlier one',
    ]);
  });

  it('warns if a follower whose clock had stopped has stored another history', async () => {
    await prod.follow(3, [-50], { timeline: 2, connectedAt: toMs(50) });
    expect(await resolve(8)).toEqual(['A 8', containing('a follower whose clock had stopped')]);
  });

  it('warns if etcd was last seen at a lower revision', async () => {
    await prod.follow(10, [10, 20], { upToDateAt: undefined, seenAt: toMs(-5), connectedAt: toMs(-10) });
    expect(await resolve(10)).toEqual(['A 10']);
    expect(await resolve(11)).toEqual([
      'A 11',
      'etcd was last seen at revision 10. Revision 11 may have been undone since',
    ]);
    expect(await resolve(13)).toEqual(['A 13']);
  });
});

describe('a revision after a rollback', () => {
  it.each([
    [{ timeline: 2 }, 'before the rollback', 'the history before a rollback'],
    [{ timeline: 3 }, 'another timeline', 'another timeline'],
    [{ timeline: 2, clusterId: 'c2' }, 'another timeline', 'another timeline'],
  ])('to %j comes from the current timeline, or is refused', async (etcd, other, only) => {
    await prod.backUp('I', 8, 20, { ...IMPORTED, compactRevision: 1 });
    await prod.backUp('B', 8, 40, { compactRevision: 2, etcd });
    expect(await resolve(4)).toEqual(['B 4']);
    expect(await resolve(8)).toEqual([
      'B 8',
      `revision 8 is taken from the current timeline. For the data from ${other}, name snapshot A (timeline 1, which ends at @0)`,
    ]);
    expect(await resolve(9)).toEqual([
      'moment.ambiguous',
      `revision 9 cannot be restored in the current timeline; it exists only in ${only}`,
      'Name the snapshot instead of latest: A (timeline 1, which ends at @0).',
    ]);
  });

  it('comes from the earlier timeline as far as both are known to be the same', async () => {
    await prod.follow(10, [10, 20]);
    await prod.backUp('P', 12, 30);
    await prod.backUp('B', 20, 40, { etcd: { timeline: 2, linkedRevision: 8 } });
    expect(await resolve(8)).toEqual([
      'A 8',
      'revision 8 is taken from snapshot A of an earlier timeline, which the current timeline continues',
    ]);
    await expect(resolveDirectly(9)).rejects.toMatchObject({
      code: 'moment.ambiguous',
      context: { revision: 9, snapshots: firstId },
    });
  });

  it.each([
    ['beyond the parent snapshot', 11, true],
    ['of another snapshot than the parent', 8, false],
  ])('is not taken for shared history %s', async (_, revision, hasParent) => {
    await prod.follow(10, [10, 20]);
    await prod.backUp('B', 20, 40, {
      ...(!hasParent && { parent: undefined }),
      etcd: { timeline: 2, linkedRevision: 12 },
    });
    expect((await resolve(revision))[0]).toBe('moment.ambiguous');
  });

  it.each([
    [{ timeline: 2 }, true],
    [{ timeline: 2, linkedRevision: 0 }, false],
    [{ timeline: 2, clusterId: 'c2' }, false],
  ])('is refused if only the times of version 0.2 say that %j is current', async (etcd, isRefused) => {
    await prod.backUp('B', 9, 20, { compactRevision: 5, etcd: { timeline: 3 } });
    await prod.backUp('C', 8, 40, { compactRevision: 5, etcd });
    expect(await resolve(7)).toEqual(
      isRefused
        ? [
            'moment.ambiguous',
            'revision 7 exists in several timelines, and it is not certain which one is current',
            expect.stringMatching(/: A \(.*\) or B \(.*\) or C \(.*\)\.$/),
          ]
        : ['C 7', containing('is taken from the current timeline')],
    );
  });
});

describe('a revision after etcd has lost its data', () => {
  it('is restored with a warning only if the new history has not reached it', async () => {
    await prod.backUp('B', 6, 40, { compactRevision: 1, lastUnambiguousId: firstId, etcd: { timeline: 2 } });
    expect(await resolve(7)).toEqual(['A 7', containing('etcd lost its data')]);
    for (const revision of [2, 6, 11]) expect((await resolve(revision))[0]).toBe('snapshot.ambiguous');
  });
});

describe('a revision that only an imported file has', () => {
  it('is restored with a warning, unless the file may be from another cluster', async () => {
    await prod.backUp('I', 20, 20, { ...IMPORTED, compactRevision: 1 });
    await prod.backUp('J', 30, 30, { ...IMPORTED, compactRevision: 1, lastUnambiguousId: firstId });
    expect(await resolve(15)).toEqual([
      'I 15',
      'revision 15 is taken from the imported file I. Nothing links that file to the latest snapshot',
    ]);
    expect(await resolve(8)).toEqual(['A 8']);
    expect(await resolve(25)).toEqual(['A 25']);
  });
});
