import * as fc from 'fast-check';
import { runToCompletion, hashKV, findNewestLiveRows } from './hash-kv.ts';
import { loggedRows } from './spec-support/logged-rows.ts';
import { ReferenceStore, type Operation, type ReferenceRow } from './spec-support/reference-store.ts';

const userKey = fc.constantFrom('a', 'b', 'c', 'd', 'e');
const operation = fc.oneof(
  fc.record({ put: userKey, value: fc.constantFrom('', 'x', 'yy') }),
  fc.record({ delete: userKey }),
);
/** etcd does not accept the same key twice in one transaction. */
const txn = fc.uniqueArray(operation, {
  selector: (each) => ('put' in each ? each.put : each.delete),
  minLength: 1,
  maxLength: 4,
});
const step = fc.oneof(
  { weight: 5, arbitrary: txn },
  {
    weight: 1,
    arbitrary: fc.record({ compactAt: fc.double({ min: 0, max: 1, noNaN: true }), remove: fc.boolean() }),
  },
);

function buildStore(
  steps: readonly (readonly Operation[] | { compactAt: number; remove: boolean })[],
): ReferenceStore {
  const store = new ReferenceStore();
  for (const each of steps) {
    if (!('compactAt' in each)) store.txn(each);
    else {
      const { compactRevision, revision } = store;
      store.compact(compactRevision + Math.floor(each.compactAt * (revision - compactRevision)));
      if (each.remove) store.removeCompacted();
    }
  }
  return store;
}

const history = fc.array(step, { maxLength: 30 }).map(buildStore);
const uncompactedRevisions = ({ compactRevision, revision }: ReferenceStore): number[] =>
  Array.from({ length: revision - compactRevision + 1 }, (_, i) => compactRevision + i);

describe('hashKV', () => {
  it('matches the reference model at every revision and for every later compaction revision', async () => {
    await fc.assert(
      fc.property(history, (store) => {
        const rows = loggedRows(store.rows);
        for (const revision of uncompactedRevisions(store)) {
          const members = uncompactedRevisions(store).filter((compacted) => compacted <= revision);
          expect(hashKV(rows, revision, members)).toEqual(
            members.map((compacted) => store.hashKV(revision, compacted)),
          );
        }
      }),
      { numRuns: 15 },
    );
  });

  it('does not change when compacted rows are physically removed, as long as a key is live', async () => {
    await fc.assert(
      fc.property(history, (store) => {
        const before = loggedRows(store.rows);
        store.removeCompacted();
        const after = loggedRows(store.rows);
        for (const revision of uncompactedRevisions(store)) {
          if (store.rowsKeptAt(revision).size === 0) continue;
          const compacted = [store.compactRevision];
          expect(hashKV(after, revision, compacted)).toEqual(hashKV(before, revision, compacted));
        }
      }),
      { numRuns: 15 },
    );
  });

  it('excludes a tombstone at the compaction revision, and includes a later one', () => {
    const store = new ReferenceStore();
    store.txn([
      { put: 'a', value: '1' },
      { put: 'b', value: '1' },
    ]);
    store.txn([{ delete: 'a' }]);
    const rows = loggedRows(store.rows);
    const [uncompacted, before, at] = hashKV(rows, 3, [0, 2, 3]);
    expect(uncompacted).toBe(store.hashKV(3, 0));
    expect(before).toBe(store.hashKV(3, 2));
    expect(at).toBe(store.hashKV(3, 3));
    expect(new Set([uncompacted, before, at]).size).toBe(3);
  });

  it('includes all rows if no key is live, as etcd does, except a tombstone at the compaction revision', () => {
    const store = new ReferenceStore();
    store.txn([{ put: 'a', value: '1' }]);
    store.txn([{ delete: 'a' }]);
    const rows = loggedRows(store.rows);
    const [uncompacted, before, at] = hashKV(rows, 3, [0, 2, 3]);
    expect(before).toBe(uncompacted);
    expect(at).toBe(store.hashKV(2, 0));
    expect(at).not.toBe(uncompacted);
  });

  it('is the checksum of the bucket name if there are no rows', () => {
    expect(hashKV(loggedRows([]), 1, [0])).toEqual([new ReferenceStore().hashKV(1)]);
    expect(hashKV(loggedRows([]), 1, [])).toEqual([]);
  });
});

describe('the newest rows of live keys', () => {
  const many = new ReferenceStore();
  for (let i = 0; i < 2000; i++) {
    const name = `key-${(i * 7919) % 600}`;
    many.txn([i % 11 === 3 ? { delete: name } : { put: name, value: 'v' }]);
  }

  const byRevision = (a: ReferenceRow, b: ReferenceRow): number => a.main - b.main || a.sub - b.sub;

  it.each([Infinity, 1024, 256])('are found with a table of at most %d slots', (maxSlots) => {
    const slots = maxSlots === Infinity ? undefined : maxSlots;
    const rows = loggedRows(many.rows);
    for (const revision of [0, 1, 2, 700, many.revision - 1, many.revision]) {
      const keep = many.rowsKeptAt(revision);
      const found = runToCompletion(findNewestLiveRows(rows, revision, slots));
      expect(found.count).toBe(keep.size);
      expect(many.rows.filter((_, position) => found.has(position))).toEqual([...keep].sort(byRevision));
    }
  });

  it('are distinguished by both halves of the key hash when keys share a slot', () => {
    const store = new ReferenceStore();
    for (const name of ['a', 'b', 'c', 'a', 'c']) store.txn([{ put: name, value: 'v' }]);
    store.txn([{ delete: 'b' }]);
    const halves = { a: [7, 1], b: [7, 2], c: [7 + 16, 1] } as const;
    const rows = loggedRows(store.rows, (name) => halves[name as 'a' | 'b' | 'c']);
    const found = runToCompletion(findNewestLiveRows(rows, store.revision));
    expect(store.rows.filter((_, position) => found.has(position)).map(({ main }) => main)).toEqual([5, 6]);
    expect(found.count).toBe(2);
  });
});
