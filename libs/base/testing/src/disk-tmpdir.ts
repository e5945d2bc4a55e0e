import { tmpdir } from 'node:os';

/**
 * A temporary folder on a real disk. Other temporary test folders may be in memory (see `tools/jest.ts`). Use
 * this one for tests of disk behaviour, and for etcd, which preallocates 64 MB at every start.
 */
export const DISK_TMPDIR = process.env['ETCD_KLOSET_TEST_DISK'] ?? tmpdir();
