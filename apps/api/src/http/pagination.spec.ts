import * as fc from 'fast-check';
import { compareByKey, paginate } from './pagination.ts';

const keyFor = (item: string): string => item;

describe('pages', () => {
  it('add up to the whole list for any page size', async () => {
    await fc.assert(
      fc.property(
        fc.uniqueArray(fc.string({ maxLength: 20, unit: 'binary' })),
        fc.integer({ min: 1, max: 7 }),
        fc.boolean(),
        (names, limit, descending) => {
          const sorted = names.toSorted(compareByKey(keyFor));
          if (descending) sorted.reverse();
          const seen: string[] = [];
          let cursor: string | undefined;
          do {
            const page = paginate(sorted, keyFor, { limit, cursor }, { descending });
            expect(page.items.length).toBeLessThanOrEqual(limit);
            seen.push(...page.items);
            cursor = page.next;
          } while (cursor !== undefined);
          expect(seen).toEqual(sorted);
        },
      ),
    );
  });

  it('neither skip nor repeat items when the list changes', () => {
    const first = paginate(['a', 'c', 'e'], keyFor, { limit: 2 });
    expect(first.items).toEqual(['a', 'c']);
    expect(paginate(['b', 'd', 'e'], keyFor, { limit: 2, cursor: first.next }).items).toEqual(['d', 'e']);
  });

  it.each(['', 'MTIz', 'bm90IEpTT04', '%00', Buffer.from('{"a":1}').toString('base64url')])(
    'reject the cursor %j, which the API did not issue',
    (cursor) => {
      expect(() => paginate(['a'], keyFor, { limit: 1, cursor })).toThrow(
        expect.objectContaining({ code: 'http.bad-parameter' }) as Error,
      );
    },
  );
});
