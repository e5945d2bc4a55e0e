import { type WatchedRevision } from '@etcd-kloset/etcd';
import { createKeyHasher, RevisionRowsBuilder, writeKeyValue } from '@etcd-kloset/mvcc';
import { encodeRow } from '@etcd-kloset/snapshot-io/testing';
import { detectWatchGaps, type CheckedRevision } from './watch-gaps.ts';

interface Change {
  readonly key: string;
  /** Version 0 stands for a deletion. */
  readonly version: number;
}

/** Builds a revision as a watch delivers it. */
function watchedRevision(revision: number, ...changes: readonly Change[]): WatchedRevision {
  return buildRevision(revision, changes);
}

function buildRevision(revision: number, changes: readonly Change[]): WatchedRevision {
  const rows = new RevisionRowsBuilder();
  for (const { key, version } of changes) {
    const isDelete = version === 0;
    const numbers = {
      createRevision: isDelete ? 0 : version === 1 ? revision : 1,
      modRevision: revision,
      version,
      lease: 0n,
    };
    const out = Buffer.alloc(100);
    const value = Buffer.from(isDelete ? '' : 'value');
    const end = writeKeyValue(out, 0, Buffer.from(key), numbers, value);
    rows.add(out.subarray(0, end), isDelete);
  }
  return { revision: BigInt(revision), rows: rows.build(revision) };
}

/** A watch that delivers exactly these revisions. */
async function* only(revisions: Iterable<WatchedRevision>): AsyncGenerator<WatchedRevision> {
  for (const each of revisions) yield await Promise.resolve(each);
}

/** A fixed seed makes the same keys share a slot in every run. */
const SEED = new Uint8Array(16).fill(7);

async function follow(from: bigint, ...revisions: readonly WatchedRevision[]): Promise<CheckedRevision[]> {
  const followed: CheckedRevision[] = [];
  for await (const each of detectWatchGaps(only(revisions), from, createKeyHasher(SEED))) followed.push(each);
  return followed;
}

async function gaps(from: bigint, ...revisions: readonly WatchedRevision[]): Promise<unknown[]> {
  return (await follow(from, ...revisions)).map(({ gap }) => gap && [gap.after, gap.before]);
}

const put = (version: number, key = 'a'): Change => ({ key, version });
const deletion = (key = 'a'): Change => ({ key, version: 0 });

describe('detectWatchGaps', () => {
  it('yields database rows, numbered by their place in the transaction', async () => {
    const [first, second] = await follow(
      7n,
      watchedRevision(7, put(1), put(1, 'b')),
      watchedRevision(8, put(1, 'c'), deletion()),
    );
    expect(first).toMatchObject({ revision: 7n, gap: undefined });
    const rows = [first!, second!].flatMap((each) => Array.from(each.rows, ({ key, value }) => [key, value]));
    expect(rows).toEqual([
      encodeRow({ main: 7, key: 'a', value: 'value' }),
      encodeRow({ main: 7, sub: 1, key: 'b', value: 'value' }),
      encodeRow({ main: 8, key: 'c', value: 'value' }),
      encodeRow({ main: 8, sub: 1, key: 'a', value: undefined }),
    ]);
  });

  it('reports no gap while revisions and versions are consecutive', async () => {
    const all = [
      watchedRevision(2, put(1)),
      watchedRevision(3, put(2)),
      watchedRevision(4, deletion()),
      watchedRevision(5, put(1)),
      watchedRevision(6, put(9, 'b')),
    ];
    expect(await gaps(2n, ...all)).toEqual(Array(5).fill(undefined));
  });

  it('reports a gap for missing revisions, including the first ones', async () => {
    expect(
      await gaps(2n, watchedRevision(4, put(1)), watchedRevision(5, put(2)), watchedRevision(9, put(1, 'b'))),
    ).toEqual([[1n, 4n], undefined, [5n, 9n]]);
  });

  it.each([
    ['a deletion', [put(1), put(1)]],
    ['a write between two deletions', [deletion(), deletion()]],
    ['a change', [put(4), put(6)]],
    ['a deletion and the writes after it', [put(4), put(3)]],
  ])('reports a gap if the watch omitted %s', async (_, [before, after]) => {
    const others = [watchedRevision(3, put(1, 'b')), watchedRevision(4, put(2, 'b'))];
    expect(
      await gaps(
        2n,
        watchedRevision(2, before!),
        ...others,
        watchedRevision(5, after!),
        watchedRevision(6, put(3, 'b')),
      ),
    ).toEqual([...[undefined, undefined, undefined], [2n, 5n], undefined]);
  });

  it('reports a gap for an impossible version, or a revision that arrives twice', async () => {
    expect(await gaps(2n, watchedRevision(2, put(1)), watchedRevision(3, put(7)))).toEqual([
      undefined,
      [1n, 3n],
    ]);
    expect(
      await gaps(2n, watchedRevision(2, put(1)), watchedRevision(2, put(1, 'b')), watchedRevision(3, put(2))),
    ).toEqual([undefined, [1n, 3n], undefined]);
  });

  it('does not let a progress notification close a gap', async () => {
    const alive = watchedRevision(5);
    expect(await gaps(2n, watchedRevision(2, put(1)), alive, watchedRevision(6, put(2)))).toEqual([
      undefined,
      undefined,
      [2n, 6n],
    ]);
  });

  it('checks the versions of most keys in a small cluster', async () => {
    const changes = Array.from({ length: 500 }, (_, i) => put(1, `key-${i}`));
    const missed = Array.from({ length: 500 }, (_, i) => watchedRevision(3 + i, put(3, `key-${i}`)));
    const found = (await gaps(2n, buildRevision(2, changes), ...missed)).filter((gap) => gap !== undefined);
    expect(found.length).toBeGreaterThan(300);
  });

  it('checks only the most recently changed keys in a large cluster', async () => {
    const changes = Array.from({ length: 500_000 }, (_, i) => put(1, `key-${i}`));
    const newest = watchedRevision(4, put(3, 'key-499999'));
    const forgotten = watchedRevision(5, put(3, 'key-0'));
    expect(
      await gaps(2n, buildRevision(2, changes), watchedRevision(3, put(1, 'b')), newest, forgotten),
    ).toEqual([...[undefined, undefined], [2n, 4n], undefined]);
  });
});
