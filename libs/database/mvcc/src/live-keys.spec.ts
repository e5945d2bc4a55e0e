import * as fc from 'fast-check';
import { LiveKeys } from './live-keys.ts';

interface Version {
  readonly key: number;
  readonly main: number;
  readonly sub: number;
  readonly isTombstone: boolean;
}

const GROUPS = 3;

/** A reference implementation: a key is live if its newest version is not a tombstone. */
function countWithReference(versions: readonly Version[]): number[] {
  const newest = new Map<number, Version>();
  for (const version of versions) {
    const known = newest.get(version.key);
    if (
      known === undefined ||
      known.main < version.main ||
      (known.main === version.main && known.sub < version.sub)
    ) {
      newest.set(version.key, version);
    }
  }
  const counts = Array.from({ length: GROUPS }, () => 0);
  for (const { key, isTombstone } of newest.values()) if (!isTombstone) counts[key % GROUPS]!++;
  return counts;
}

describe('LiveKeys', () => {
  it('counts the keys whose newest version is not a deletion, for any order of versions', async () => {
    const version = fc.record({
      key: fc.nat(20),
      main: fc.nat(50),
      sub: fc.nat(3),
      isTombstone: fc.boolean(),
    });
    // Revisions are unique in etcd.
    const versions = fc.uniqueArray(version, {
      selector: ({ main, sub }) => `${main} ${sub}`,
      maxLength: 60,
    });
    await fc.assert(
      fc.property(versions, (all) => {
        const live = new LiveKeys();
        for (const { key, main, sub, isTombstone } of all) {
          live.addKeyVersion(Buffer.from(`key ${key}`), main, sub, isTombstone, key % GROUPS);
        }
        expect(Array.from(live.countByGroup(GROUPS))).toEqual(countWithReference(all));
      }),
    );
  });

  it('grows beyond its initial size', () => {
    const live = new LiveKeys();
    for (let i = 0; i < 100_000; i++)
      live.addKeyVersion(Buffer.from(`/registry/pods/${i}`), i + 2, 0, i % 4 === 0, i % 2);
    expect(Array.from(live.countByGroup(2))).toEqual([25_000, 50_000]);
  });
});
