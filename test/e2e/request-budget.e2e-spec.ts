/* A quick version of `npm run bench -- ageing`. Its old days have hourly snapshots, but only two segments an hour. */
import { fileURLToPath } from 'node:url';
import { describeWith, requireEtcd, run } from '@etcd-kloset/testing';
import type { AgeingResult } from '../bench/ageing/measure-age.ts';

await describeWith(requireEtcd(), 'the default installation on a locked bucket', () => {
  it('stays within the requests and downloads that the manual states, although locks keep forgotten snapshots', async () => {
    const benchmark = fileURLToPath(new URL('../bench/ageing-bench.ts', import.meta.url));
    const options = ['--days=8', '--real-days=0', '--old-segments=2', '--json'];
    const { stdout } = await run(process.execPath, [benchmark, ...options]);
    const { units, restoreRequests, statusRequests } = JSON.parse(stdout) as AgeingResult;
    const sum = (field: 'dollars' | 'bytes'): number =>
      Object.values(units).reduce((total, unit) => total + unit[field], 0);
    expect(Object.keys(units)).toEqual(
      expect.arrayContaining(['status', 'follower', 'standby', 'backup', 'check']),
    );
    expect(sum('dollars')).toBeLessThan(1.85);
    expect(sum('bytes')).toBeLessThan(2e9);
    expect(Math.max(...restoreRequests)).toBeLessThanOrEqual(150);
    expect(Math.min(...statusRequests)).toBeLessThanOrEqual(40);
    expect(Math.max(...statusRequests)).toBeLessThanOrEqual(55);
  }, 300_000);
});
