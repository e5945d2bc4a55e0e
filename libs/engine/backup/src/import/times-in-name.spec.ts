import { findTimesInName } from './times-in-name.ts';

const iso = (name: string): string[] =>
  findTimesInName(name).map(({ time, isDateOnly }) =>
    isDateOnly ? time.toISOString().slice(0, 10) : time.toISOString().replace('.000Z', 'Z'),
  );

describe('the time in the name of a snapshot file', () => {
  it.each([
    // k3s and RKE2.
    ['etcd-snapshot-node-1-1700000000', '2023-11-14T22:13:20Z'],
    ['etcd-snapshot-ip-10-0-0-17.eu-west-1.compute.internal-1700000000.zip', '2023-11-14T22:13:20Z'],
    ['on-demand-node-1600000000-1700000000', '2023-11-14T22:13:20Z'],
    ['before-upgrade-node-1-1700000000', '2023-11-14T22:13:20Z'],
    // etcd-backup-restore puts two revisions before the time.
    ['Full-00000000-00012345-1700000000', '2023-11-14T22:13:20Z'],
    ['Full-00000000-1650000000-1700000000.gz', '2023-11-14T22:13:20Z'],
    ['Full-20240101-20240102-1700000000.zlib.final', '2023-11-14T22:13:20Z'],
    // OpenShift, RKE, etcd-manager.
    ['snapshot_2026-05-01_020304.db', '2026-05-01T02:03:04Z'],
    ['2026-05-01T02:03:04Z_etcd', '2026-05-01T02:03:04Z'],
    ['rke_etcd_snapshot_2026-05-01T02:03:04+02:00', '2026-05-01T00:03:04Z'],
    ['c-8xk2p-rl-7hjwq_2026-05-01T02:03:04Z.zip', '2026-05-01T02:03:04Z'],
    ['2026-05-01T02:03:04Z-000001', '2026-05-01T02:03:04Z'],
    // Typical names from custom scripts.
    ['etcd-20260501-020304.db', '2026-05-01T02:03:04Z'],
    ['snapshot-2026-05-01_02-03-04.db', '2026-05-01T02:03:04Z'],
    ['etcd-backup-202605010203.db.gz', '2026-05-01T02:03:00Z'],
    ['etcd_20260501020304.db', '2026-05-01T02:03:04Z'],
    ['2026-05-01 02.03.04.db', '2026-05-01T02:03:04Z'],
    ['20260501T020304.123Z.db', '2026-05-01T02:03:04Z'],
    ['etcd-20260501-020304-0001.db', '2026-05-01T02:03:04Z'],
    ['etcd-backup-1700000000.db', '2023-11-14T22:13:20Z'],
    ['etcd-backup-1700000000000.db', '2023-11-14T22:13:20Z'],
    ['etcd-2026-05-01.db', '2026-05-01'],
    ['etcd-20260501.db', '2026-05-01'],
    ['etcd-31-05-2026.db', '2026-05-31'],
    ['etcd-2023-11-14-1700000000.db', '2023-11-14T22:13:20Z'],
  ])('is read from %s as %s', (name, time) => {
    expect(iso(name)).toEqual([time]);
  });

  it.each([
    'snapshot.db',
    'db',
    'etcd-3.5.16.db',
    'etcd-10.0.0.17.db',
    'a1700000000b.db',
    'order-1234567890.db',
    'account-123456789012.db',
    'v2099-99-99.db',
    'etcd-2026-02-30.db',
    'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855',
  ])('is not confused with other numbers: %s', (name) => {
    expect(iso(name)).toEqual([]);
  });

  it.each([
    ['etcd-1600000000-1700000000.db', ['2020-09-13T12:26:40Z', '2023-11-14T22:13:20Z']],
    ['etcd-01-05-2026.db', ['2026-05-01', '2026-01-05']],
    ['2026-05-01-to-2026-05-02.db', ['2026-05-01', '2026-05-02']],
  ])('has every possible reading if the name is ambiguous: %s', (name, times) => {
    expect(iso(name)).toEqual(times);
  });

  it('reports whether the name includes a time zone', () => {
    const zones = [
      '2026-05-01T02:03:04Z',
      '2026-05-01T02:03:04',
      'x-1700000000',
      'a-20260501-0203_UTC.db',
    ].map((name) => findTimesInName(name)[0]!.hasZone);
    expect(zones).toEqual([true, false, true, true]);
  });
});
