/* A quick version of `npm run bench -- ageing`. Its old days have hourly snapshots, but only two segments an hour. */
import { fileURLToPath } from 'node:url';
import { describeWith, requireEtcd, run } from '@etcd-kloset/testing';
import type { AgeingResult } from '../bench/ageing/measure-age.ts';

await describeWith(requireEtcd(), 'the default installation on a locked bucket', () => {
  it('stays within the requests and downloads that the manual states, although locks keep forgotten snapshots', async () => {
    const benchmark = fileURLToPath(new URL('../bench/ageing-bench.ts', import.meta.url));
    const options = ['--days=8', '--old-segments=2', '--json'];
    const { stdout } = await run(process.execPath, [benchmark, ...options]);
    const { units, restoreRequests, statusRequests } = JSON.parse(stdout) as AgeingResult;
    const sum = (field: 'dollars' | 'bytes'): number =>
      Object.values(units).reduce((total, unit) => total + unit[field], 0);
    expect(Object.keys(units)).toEqual(
      expect.arrayContaining(['status', 'follower', 'standby', 'backup', 'check']),
    );
    expect(sum('dollars')).toBeLessThan(2.15);
    expect(sum('bytes') - units['check']!.bytes).toBeLessThan(2.7e9);
    // The limits are the targets of 150 and 40, less the pages that a year adds to the listings.
    expect(Object.keys(restoreRequests)).toEqual(
      expect.arrayContaining(['time 6 days ago', 'revision 6 days ago']),
    );
    expect(Math.max(...Object.values(restoreRequests))).toBeLessThanOrEqual(150 - 20);
    expect(Math.max(...statusRequests)).toBeLessThanOrEqual(40 - 5);
    // A recent revision must not make a restore read the older history.
    expect(restoreRequests['revision an hour ago']).toBeLessThanOrEqual(
      restoreRequests['time an hour ago']! + 2,
    );
  }, 900_000);
});
