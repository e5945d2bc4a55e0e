import { type KeyEntry, type KeyView } from '@etcd-kloset/inspect';
import { type Timeline } from '@etcd-kloset/kloset';
import { type DeletedKeyQuery, listDeletedKeys } from './deleted-keys.ts';
import { at, catalogOf, NOON_MS, segment, snapshot, timeline } from './spec-support/outlines.ts';

/** The revision and the key of each deletion. */
type Deletions = readonly (readonly [number, string])[];

const toEntry = (key: string): KeyEntry => ({ latin1Key: `/registry/${key}` }) as KeyEntry;
const counts = (minute: number, kind: string, deleted = 1) => ({
  minute: NOON_MS / 60_000 + minute,
  kind,
  written: 0,
  deleted,
});

/** A view has the deletions after its snapshot's compaction. The result names the views that were opened. */
async function list(
  stored: Timeline,
  deletions: Deletions,
  query: Partial<DeletedKeyQuery> = {},
  live: string[] = [],
) {
  const views: string[] = [];
  const result = await listDeletedKeys(
    catalogOf([timeline([snapshot(99, -900)]), stored]),
    { since: at(0), until: undefined, includesObjects: true, matches: () => true, limit: 100, ...query },
    (id, revision, work) => {
      views.push(`${id} ${revision ?? 'itself'}`);
      const base = stored.snapshots.find((each) => each.id === id)!;
      const known = deletions
        .filter(([each]) => each > base.compactRevision && each <= (revision ?? base.revision))
        .map(([deletionRevision, key]) => ({ deletionRevision, entry: toEntry(key) }));
      const view: Partial<KeyView> = {
        kubernetesPrefixes: ['/registry/'],
        listDeletedKeys: (isWanted, withRecreated) =>
          Promise.resolve(
            known.filter(
              ({ entry }) => isWanted(entry.latin1Key) && (withRecreated === true || live.length === 0),
            ),
          ),
        async *entries() {
          yield await Promise.resolve(live.map(toEntry));
        },
      };
      return work(view as KeyView);
    },
  );
  return {
    ...result,
    views,
    keys: result.items.map(({ deletedRevision, entry }) => `${deletedRevision} ${entry.latin1Key.slice(10)}`),
  };
}

/** One base snapshot, and the revisions 11 to 19 at the seconds 1 to 9, from a follower that did not count deletions. */
const ONE_VIEW = timeline([snapshot(10, -1)], [segment(10, [1, 2, 3, 4, 5, 6, 7, 8, 9])]);
/** Each of the revisions 11, 12 and 13 has its own base snapshot. */
const THREE_VIEWS = timeline(
  [snapshot(10, -1), snapshot(11, 1), snapshot(12, 2)],
  [10, 11, 12].map((after) => segment(after, [after - 9])),
);
const secrets = (...revisions: number[]): Deletions =>
  revisions.map((revision) => [revision, `secrets/a/s${revision}`]);

describe('the deleted keys', () => {
  it('are those of the period that match, newest first, with the snapshot that has their last state', async () => {
    const query = {
      since: at(2),
      until: at(5),
      matches: (key: string, [prefix]: readonly string[]) => key !== `${prefix!}secrets/a/s13`,
    };
    const { keys, items, ...rest } = await list(ONE_VIEW, secrets(11, 12, 13, 15, 16), query);
    expect(keys).toEqual(['15 secrets/a/s15', '12 secrets/a/s12']);
    expect(items[0]).toMatchObject({
      snapshot: 's10',
      deletedAt: { time: at(5), isExact: true },
      isRecreated: false,
      prefixes: ['/registry/'],
    });
    expect(rest).toEqual({
      truncated: false,
      recreatedCount: 0,
      newestWriteAt: at(9),
      views: ['s10 19', 's10 19'],
    });
  });

  it('are none without a snapshot', async () => {
    const query = { since: at(0), until: undefined, includesObjects: true, matches: () => true, limit: 1 };
    expect(await listDeletedKeys(catalogOf([]), query, () => Promise.reject(new Error('no view')))).toEqual({
      items: [],
      truncated: false,
      recreatedCount: 0,
    });
  });

  it('have the last deletion of each key, and those that exist again only on request', async () => {
    const deletions: Deletions = [
      [11, 'secrets/a/twice'],
      [12, 'secrets/a/again'],
      [13, 'secrets/a/twice'],
    ];
    for (const stored of [ONE_VIEW, THREE_VIEWS]) {
      expect(await list(stored, deletions, {}, ['secrets/a/again', 'secrets/a/other'])).toMatchObject({
        keys: ['13 secrets/a/twice'],
        recreatedCount: 1,
      });
      expect((await list(stored, deletions, { recreated: true }, ['secrets/a/again'])).items).toMatchObject([
        { isRecreated: false },
        { isRecreated: true },
      ]);
    }
  });

  it('have Kubernetes objects only on request, and can begin after a revision', async () => {
    const deletions: Deletions = [...secrets(11, 13), [12, 'health']];
    expect((await list(ONE_VIEW, deletions, { includesObjects: false })).keys).toEqual(['12 health']);
    expect((await list(ONE_VIEW, deletions, { afterRevision: 12 })).keys).toEqual(['13 secrets/a/s13']);
  });
});

describe('the search for deleted keys', () => {
  it.each([
    [1, 3, true],
    [2, 4, true],
    [3, 4, false],
  ])('with a limit of %i opens %i views', async (limit, viewCount, truncated) => {
    const result = await list(THREE_VIEWS, secrets(11, 12, 13), { limit });
    expect([result.keys.length, result.keys[0], result.views.length, result.truncated]).toEqual([
      limit,
      '13 secrets/a/s13',
      viewCount,
      truncated,
    ]);
  });

  it('opens at most 48 views, and then says that it is incomplete', async () => {
    const result = await list(
      timeline(Array.from({ length: 49 }, (_, index) => snapshot(10 * (index + 1), index))),
      [],
    );
    expect([result.views.length, result.views[0], result.truncated, result.newestWriteAt]).toEqual([
      48,
      's490 itself',
      true,
      at(48),
    ]);
  });

  it('opens a snapshot itself only if it is from the period, has rows, and no change log leads to it', async () => {
    const snapshots = [
      snapshot(10, -1),
      snapshot(20, 0, { compactRevision: 15 }),
      snapshot(21, 5),
      snapshot(30, 6, { encoding: 'opaque' }),
      snapshot(40, 10),
      snapshot(50, 11),
    ];
    const result = await list(timeline(snapshots, [segment(20, [1], { activity: [] })]), secrets(18), {
      until: at(10),
    });
    expect([result.keys, result.views]).toEqual([
      ['18 secrets/a/s18'],
      ['s40 itself', 's20 itself', 's50 itself'],
    ]);
  });

  it('replays no further than the next snapshot', async () => {
    expect(
      (await list(timeline([snapshot(10, -1), snapshot(11, 1)], [segment(10, [1, 2])]), [])).views,
    ).toEqual(['s11 12', 's10 11']);
  });

  it.each<[string, ReturnType<typeof counts>[], Partial<DeletedKeyQuery>, boolean]>([
    ['a deletion', [counts(0, 'pods'), counts(0, 'secrets')], {}, true],
    ['only writes', [counts(0, 'secrets', 0)], {}, false],
    ['objects that are not wanted', [counts(0, 'secrets')], { includesObjects: false }, false],
    ['other keys', [counts(0, '')], { includesObjects: false }, true],
    ['a deletion in the last minute', [counts(1, 'secrets')], { until: at(60) }, true],
    ['a deletion after the period', [counts(1, 'secrets')], { until: at(59) }, false],
    ['a deletion that arrived at the start', [counts(1, 'secrets')], { since: at(7200) }, true],
    ['a deletion that arrived before the start', [counts(1, 'secrets')], { since: at(7201) }, false],
  ])('replays a segment with %s only if needed', async (_, activity, query, isReplayed) => {
    const stored = timeline(
      [snapshot(10, -1)],
      [segment(10, [60], { activity: [] }), segment(11, [7200], { activity })],
    );
    expect((await list(stored, [], query)).views.includes('s10 12')).toBe(isReplayed);
  });
});
