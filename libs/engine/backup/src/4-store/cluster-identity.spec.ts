import { findKeyLosses } from '@etcd-kloset/kloset';
import { type Write } from '@etcd-kloset/snapshot-io/testing';
import { backUp, BUMP, recordRestore, rows, useEmptyStore } from '../spec-support/named-backups.ts';

useEmptyStore();

describe.each([false, true])(
  'the identity of a cluster (last backed up by release 0.3: %s)',
  (isOldRelease) => {
    const systemNamespace = (main: number, digit: number): Write => ({
      main,
      key: '/registry/namespaces/kube-system',
      value: `k8s\0\n\vkube-system*$${String(digit).repeat(8)}-0000-4000-8000-000000000000`,
    });
    const versions = (from: number, to: number): Write[] =>
      rows('', from, to).map((each) => ({ ...each, key: '/counter' }));

    it('changes with the UID of kube-system, even if all other keys and the cluster id are equal', async () => {
      const prod = await backUp('a', [...rows('same', 10, 200), systemNamespace(200, 1)], { isOldRelease });
      expect((await backUp('a', [...rows('same', 10, 200), systemNamespace(200, 2)])).lastUnambiguousId).toBe(
        prod.id,
      );
    });

    it('survives a restore onto other hosts that keeps only kube-system', async () => {
      const old = await backUp('a', [systemNamespace(9, 1)], { isOldRelease });
      await backUp('a', [systemNamespace(9, 1), ...rows('prod', 10, 900)], { isOldRelease });
      // Releases up to 0.3 recorded no UID.
      if (isOldRelease) await recordRestore(old);
      expect(
        (await backUp('b', [systemNamespace(9, 1), ...rows('new', 10, 50)])).lastUnambiguousId,
      ).toBeUndefined();
    });

    it.each(['a', 'b'])(
      'survives a revision bump that removes nearly all rows, under the cluster id %s',
      async (id) => {
        const before = await backUp('a', [...rows('prod', 10, 15), ...versions(15, 999)], { isOldRelease });
        const after = await backUp(id, [...rows('prod', 10, 15), BUMP, ...versions(1001, 1002)]);
        expect([after.lastUnambiguousId, after.keys?.live, findKeyLosses([before, after])]).toEqual([
          undefined,
          6,
          [],
        ]);
      },
    );

    it.each([
      ['an empty etcd', 'a', []],
      ['a new installation with the same first writes', 'a', rows('init', 10, 20)],
      [
        'another cluster with the same first writes',
        'b',
        [...rows('init', 10, 20), ...rows('other', 20, 70)],
      ],
    ])('is not that of %s', async (_, id, writes) => {
      const prod = await backUp('a', [...rows('init', 10, 20), ...rows('prod', 20, 70)], { isOldRelease });
      expect((await backUp(id, writes)).lastUnambiguousId).toBe(prod.id);
    });

    it.each([0, 6])(
      'stays after a restore to six keys, and only the %i keys deleted since count as a deletion',
      async (count) => {
        const restored = rows('prod', 10, 16);
        const deletions = restored
          .slice(0, count)
          .map(({ key }, sub): Write => ({ main: 1002, sub, key, value: undefined }));
        const before = await backUp('a', rows('prod', 10, 99), {
          isOldRelease,
          readClusterRevision: () => Promise.resolve(98),
        });
        const after = await backUp('a', [...restored, BUMP, ...versions(1001, 1002), ...deletions], {
          readClusterRevision: () => Promise.resolve(1002),
        });
        expect(after.lastUnambiguousId).toBeUndefined();
        expect(findKeyLosses([before, after]).filter(({ isDeletion }) => isDeletion)).toMatchObject(
          count > 0 ? [{ keysBefore: 6, keysAfter: 1, before: { revision: 1000 } }] : [],
        );
      },
    );

    it.each([3, 4, 6])(
      'stays after %i of six keys were deleted, and the loss of most is found',
      async (count) => {
        const writes = [...rows('prod', 10, 15), ...versions(15, 900)];
        const deletions = writes
          .slice(0, count)
          .map(({ key }, sub): Write => ({ main: 900, sub, key, value: undefined }));
        const readClusterRevision = () => Promise.resolve(900);
        const before = await backUp('a', writes, { isOldRelease, readClusterRevision });
        const after = await backUp('a', [...writes, ...deletions], { readClusterRevision });
        expect(after.lastUnambiguousId).toBeUndefined();
        expect(findKeyLosses([before, after])).toMatchObject(
          count > 3 ? [{ keysBefore: 6, keysAfter: 6 - count, isDeletion: true }] : [],
        );
      },
    );
  },
);

it('a large database has an exact count of live keys, and an estimate of those without a lease', async () => {
  const { keys } = await backUp(
    'a',
    rows('prod', 10, 20_010).map((each) => ({ ...each, lease: BigInt(each.main % 2) })),
  );
  expect(keys?.live).toBe(20_000);
  expect(keys!.durable / 20_000).toBeCloseTo(0.5, 1);
});
