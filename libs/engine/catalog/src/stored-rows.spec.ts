/* The parts of the catalog that read the rows of snapshots and segments. */
import { ChangeLogVersions } from '@etcd-kloset/inspect';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { encodeRawRows } from '@etcd-kloset/kloset/testing';
import { crc32c } from '@etcd-kloset/mvcc';
import { verifyAllChangeLogs } from './change-log-verification-reports.ts';
import { listPrefixChanges } from './prefix-changes.ts';
import { resolveRestorePoint } from './resolve-restore-point.ts';
import { at, type SnapshotChanges } from './spec-support/outlines.ts';
import { type Rows, StoredCluster } from './spec-support/stored-cluster.ts';

let prod: StoredCluster;
beforeEach(async () => {
  prod = await StoredCluster.create();
});

const containing = (text: string): string => expect.stringContaining(text) as string;
const put = (main: number, key = 'app/a'): Rows[number] => ({ main, key, value: 'x' });
const remove = (main: number, key: string): Rows[number] => ({ main, key, value: undefined });

describe('a time without a change log', () => {
  const KUBERNETES: SnapshotChanges = { kubernetes: { keys: 3, prefixes: ['/registry'], encrypted: [] } };
  const renewal = (main: number, name: string, renewTime: unknown, resource = 'leases'): Rows[number] => ({
    main,
    key: `/registry/${resource}/kube-system/${name}`,
    value: JSON.stringify({
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { name },
      spec: { renewTime },
    }),
  });
  const rows = [
    renewal(10, 'z', at(5)),
    renewal(11, 'z', at(20)),
    renewal(12, 'a', at(30)),
    renewal(13, 'a', 'never'),
    renewal(14, 'a', 7),
    put(15, '/registry/leases/kube-system/a'),
    renewal(16, 'other', at(31), 'secrets'),
    renewal(17, 'z', at(40)),
    renewal(18, 'a', at(50)),
  ];
  const backUp = (changes: SnapshotChanges = {}): Promise<void> =>
    prod.backUpRows('B', rows, 100, { ...KUBERNETES, compactRevision: 11, ...changes });

  it('is dated by the renewals of leases, and is refused five seconds after the last one', async () => {
    await backUp();
    expect(await prod.resolve({ second: 20 })).toEqual(['B 11']);
    expect(await prod.resolve({ second: 35, name: 'B' })).toEqual(['B 12']);
    expect(await prod.resolve({ second: 35.001 })).toEqual([
      'moment.doubtful',
      containing('the last earlier write with a known time was at @30'),
      expect.stringMatching(/^Revision 12 of snapshot B .* Revision 16 of snapshot B/),
    ]);
    // Only a rollback could have hidden another revision at these times.
    expect(await prod.resolve({ second: 29 })).toEqual(['B 11', containing('a restore in between')]);
    expect(await prod.resolve({ second: 90 })).toEqual(['B 18', containing('a restore in between')]);
    const point = await resolveRestorePoint(prod.cluster, {
      reference: 'latest',
      cluster: 'prod',
      time: at(31),
    });
    expect(point.at).toEqual({
      revision: 12,
      written: at(30),
      next: at(40),
      uncertainUpTo: 16,
      uncertaintyMs: 1000,
    });
  });

  it('is refused if etcd had compacted it', async () => {
    await backUp();
    const refusal = [
      'moment.compacted',
      'snapshot B holds nothing that old: etcd had compacted everything before @20',
    ];
    expect(await prod.resolve({ second: 10 })).toEqual([
      ...refusal,
      'The oldest snapshot is B of @100: name it instead, without a time. Run `etcd-kloset restore-points --at @10` to see what exists for prod.',
    ]);
    await expect(
      resolveRestorePoint(prod.cluster, { reference: 'latest', cluster: 'prod', time: at(10) }),
    ).rejects.toMatchObject({ context: { from: at(20).toISOString() } });
    await prod.backUp('A', 5, 0);
    expect(await prod.resolve({ second: 10 })).toEqual([
      ...refusal,
      'The last snapshot before that time is A of @0, with revision 5: name it instead, without a time. Revision 18 of snapshot B can have later writes.',
    ]);
  });

  it.each([
    [50, 'moment.doubtful'],
    [51, 'moment.no-times'],
  ])('does not use a renewal that is older than a snapshot at second %i', async (second, result) => {
    await prod.backUpRows('A', rows, second);
    await backUp({ revision: 19 });
    expect((await prod.resolve({ second: 90 }))[0]).toBe(result);
  });

  it('prefers a recent renewal to the end of an earlier timeline, and that end to an old renewal', async () => {
    await prod.backUp('A', 50, 0);
    await prod.follow(50, [10]);
    await backUp({ etcd: { timeline: 2 } });
    expect(await prod.resolve({ second: 41 })).toEqual(['B 17']);
    expect(await prod.resolve({ second: 39 })).toEqual([
      'moment.doubtful',
      containing('had another history'),
      containing('Revision 51 of snapshot A'),
    ]);
  });

  it('does not use the renewals of an earlier snapshot that a wrong clock has dated after it', async () => {
    await backUp();
    await prod.backUp('C', 25, 60);
    expect(await prod.resolve({ second: 90 })).toEqual([
      'moment.none',
      'no snapshot or change was stored since @90',
      containing('The last snapshot before that time is C'),
    ]);
  });

  it('uses the renewals of a snapshot that may be from another cluster only if that is named', async () => {
    await backUp({ lastUnambiguousId: await prod.backUp('A', 50, 25), etcd: { clusterId: 'c2' } });
    expect((await prod.resolve({ second: 41 }))[2]).toContain('Revision 50 of snapshot A');
    expect((await prod.resolve({ second: 21 }))[0]).toBe('moment.no-times');
    expect((await prod.resolve({ second: 41, name: 'B' }))[0]).toBe('B 17');
  });
});

describe('the changes to a prefix', () => {
  async function list(): Promise<string[]> {
    const summaries: SnapshotSummary[] = Object.values(prod.snapshots);
    const changeLog = await ChangeLogVersions.read(prod.cluster, summaries, undefined);
    const lines: string[] = [];
    for await (const each of listPrefixChanges(
      { cluster: prod.cluster, summaries, changeLog },
      Buffer.from('app/'),
    )) {
      const largest =
        each.largestDeletion === undefined
          ? ''
          : `, ${each.largestDeletion.keys} at ${each.largestDeletion.revision}`;
      lines.push(
        prod.shorten(
          `${each.summary.id} ${each.after ?? ''}-${each.until} ${each.from}..${each.to} +${each.written} -${each.deleted}${largest}`,
        ),
      );
    }
    return lines;
  }

  it('are counted for each segment, and from there to the next snapshot', async () => {
    const first = [put(4), put(5), put(6, 'other'), put(7)];
    const followed = [
      remove(8, 'app/a'),
      remove(9, 'app/b'),
      remove(9, 'app/c'),
      remove(10, 'app/d'),
      remove(10, 'app/e'),
    ];
    await prod.backUpRows('A', first, 0, { compactRevision: 4 });
    await prod.follow(7, [10, 11, 12], {}, followed);
    await prod.follow(10, [20], {}, [put(11, 'other')]);
    await prod.backUpRows('B', [put(11, 'other'), put(12)], 30, {
      compactRevision: 11,
      etcd: { linkedRevision: 11 },
    });
    await prod.follow(12, [40], {}, [put(13)]);
    expect(await list()).toEqual([
      'A -@0 5..7 +2 -0',
      'A @0-@12 8..10 +0 -5, 2 at 9',
      'B @20-@30 12..12 +1 -0',
      'B @30-@40 13..13 +1 -0',
    ]);
  });

  it('are divided at a snapshot within a segment, and begin again after a rollback', async () => {
    await prod.backUpRows('A', [put(5)], 0);
    await prod.backUpRows('B', [put(5), put(6)], 15, { etcd: { linkedRevision: 5 } });
    await prod.follow(5, [10, 20], {}, [put(6), put(7)]);
    await prod.backUp('O', 8, 25, { encoding: 'opaque' });
    await prod.backUpRows('C', [put(5)], 30, { etcd: { timeline: 2 } });
    expect(await list()).toEqual([
      'A -@0 5..5 +1 -0',
      'A @0-@20 6..6 +1 -0',
      'B @15-@20 7..7 +1 -0',
      'C -@30 5..5 +1 -0',
    ]);
  });

  it('are none without a snapshot', async () => {
    expect(await list()).toEqual([]);
  });
});

it("each snapshot's change log is verified up to the next snapshot, if it has hashes and can be read", async () => {
  const upTo = (revision: number): Rows => Array.from({ length: revision - 1 }, (_, index) => put(index + 2));
  const hashAt = (revision: number, rows = upTo(revision)) => [
    {
      revision,
      compactRevision: 0,
      members: ['m1'],
      hash: crc32c(Buffer.concat([Buffer.from('key'), encodeRawRows(rows).bytes])),
    },
  ];
  await prod.backUpRows('A', upTo(2), 0);
  await prod.follow(2, [10], { hashes: hashAt(3) }, [put(3)]);
  await prod.backUpRows('B', upTo(3), 20, { etcd: { linkedRevision: 3 } });
  await prod.follow(3, [30], { hashes: hashAt(4, upTo(3)) }, [put(4)]);
  await prod.backUpRows('C', upTo(4), 40, { etcd: { linkedRevision: 4 } });
  const verify = async (): Promise<string[]> =>
    (await verifyAllChangeLogs(prod.cluster, { intactSnapshots: Object.values(prod.snapshots) })).map(
      ({ snapshot, status }) => prod.shorten(`${snapshot} ${status}`),
    );
  expect(await verify()).toEqual(['A verified', 'B mismatch']);
  await prod.follow(4, [50], {}, [put(5)]);
  prod.corruptRecord('A');
  expect(await verify()).toEqual(['B mismatch']);
});
