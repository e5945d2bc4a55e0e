import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  estimateRestoredDatabaseBytes,
  parseMountPoints,
  requireDiskSpaceForRestore,
} from './preconditions.ts';

it('the check of preconditions parses mount points, including those with spaces', () => {
  const info =
    '22 1 0:21 / /proc rw,relatime - proc proc rw\n' +
    '30 1 8:1 / /var/lib/etcd/member/wal rw shared:1 - ext4 /dev/sdb1 rw\n' +
    '31 1 8:2 / /srv/my\\040disk rw - ext4 /dev/sdc1 rw\n';
  expect(parseMountPoints(info)).toEqual(['/proc', '/var/lib/etcd/member/wal', '/srv/my disk']);
});

const holding = (bytes: number) => ({ buckets: [{ name: 'key', rows: 1, bytes, sequence: '0' }] });

it("the check of preconditions refuses a recovery if etcd's disk is too small, even if the data directory does not exist yet", async () => {
  const folder = path.join(tmpdir(), 'no', 'such', 'folder');
  await expect(
    requireDiskSpaceForRestore(folder, estimateRestoredDatabaseBytes(holding(1e18))),
  ).rejects.toThrow(/free, but the recovery needs/);
  await expect(
    requireDiskSpaceForRestore(folder, estimateRestoredDatabaseBytes(holding(1))),
  ).resolves.toBeUndefined();
});
