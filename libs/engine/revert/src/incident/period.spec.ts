import { type RestorePointCatalog } from '@etcd-kloset/catalog';
import { encodeWriteTimes } from '@etcd-kloset/kloset';
import { resolvePeriod } from './period.ts';

const NOON_MS = Date.parse('2027-01-01T12:00Z');
const at = (seconds: number): Date => new Date(NOON_MS + seconds * 1000);

/** A snapshot at revision 10 an hour before noon, and a segment with one write at each of these seconds after noon. */
function buildCatalog(seconds: readonly number[], { hasTimes = true } = {}): RestorePointCatalog {
  const snapshots = [{ revision: 10, time: at(-3600).toISOString() }];
  const to = 10 + seconds.length;
  const writeTimes = encodeWriteTimes(
    hasTimes ? seconds.map((second, index) => [11 + index, +at(second)]) : [],
  );
  const segments = [{ id: 'a', after: 10, to, receivedMs: +at(seconds.at(-1)!), writeTimes }];
  const ranges = [{ from: 10, to, isCurrentTimeline: true, snapshots, timeline: { snapshots, segments } }];
  return { ranges } as unknown as RestorePointCatalog;
}

describe('a period with --since', () => {
  it('begins with its first write, however long the cluster was idle before', () => {
    expect(resolvePeriod(buildCatalog([5, 9]), { since: at(0) })).toMatchObject({
      from: 10,
      start: at(5),
      startsEarly: false,
      warnings: [],
    });
  });

  it('starts early if the times of the writes are unknown', () => {
    expect(resolvePeriod(buildCatalog([5, 9], { hasTimes: false }), { since: at(0) })).toMatchObject({
      from: 10,
      start: at(-3600),
      startsEarly: true,
      warnings: [expect.stringContaining('begins at 2027-01-01 11:00:00Z')],
    });
  });
});
