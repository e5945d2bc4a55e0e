import { StorageError } from '@etcd-kloset/storage';
import { readSegmentOutlines } from '../change-log/segment-header-summaries.ts';
import { newTimestampedId, parseIdTime } from '../format/object-names.ts';
import { type PruneDecision } from './prune-decision.ts';
import { atHour, hourToMs, KEEP_CHANGE_LOG, StoreToPrune } from './testing/store-to-prune.ts';

let store: StoreToPrune;
/** The segment of each hour from 1 to 7 holds the revision after that number. */
let ids: string[];
beforeEach(async () => {
  store = await StoreToPrune.create();
  ids = [];
  for (let hour = 1; hour <= 7; hour++) ids.push(await store.at(hour).follow());
  store.at(20);
});

const withGaps = (...gaps: [number, number][]): Partial<PruneDecision> => ({
  changeLog: {
    ...KEEP_CHANGE_LOG,
    arrivedSinceMs: Infinity,
    gaps: gaps.map(([after, before]) => ({ afterMs: hourToMs(after), beforeMs: hourToMs(before) })),
  },
});
const listHours = (): number[] => ids.flatMap((id, index) => (store.has(id) ? index + 1 : []));
const readRecords = async () =>
  (await readSegmentOutlines(store.cluster, new Date(1))).filter(({ lost }) => lost !== undefined);
const listRecorded = async (): Promise<string[]> =>
  (await readRecords()).map(({ lost }) => lost!.join('..')).sort();

describe('the segments between a hold and the recovery window', () => {
  it('expire without those at both ends, and a record accounts for their revisions', async () => {
    expect([(await store.prune(withGaps([2, 5]), { dryRun: true })).followed, await listRecorded()]).toEqual([
      2,
      [],
    ]);
    await store.prune(withGaps([2, 5]));
    const records = await readRecords();
    expect([listHours(), records, parseIdTime(records[0]!.id)]).toMatchObject([
      [1, 2, 5, 6, 7],
      [{ after: 3, to: 3, lost: [3, 5] }],
      atHour(19),
    ]);
  });

  it('get a record for each gap, and a new one only when a gap grows', async () => {
    await store.prune(withGaps([1, 3], [4, 6]));
    expect([listHours(), await listRecorded()]).toEqual([
      [1, 3, 4, 6, 7],
      ['2..3', '5..6'],
    ]);
    await store.prune(withGaps([1, 3], [4, 7]));
    expect(await listRecorded()).toEqual(['2..3', '5..6', '5..7']);
  });

  it('do not account for a hole that was there before, or for another timeline', async () => {
    store.storage.lose(store.list(ids[1]!)[0]!);
    await store.at(4.5).follow(newTimestampedId(atHour(0)), { timeline: 2, after: 1, to: 9 });
    await store.at(20).prune(withGaps([3, 5]));
    expect(await listRecorded()).toEqual(['4..5']);
  });

  it('get a new record when the old one expires while the hold lasts', async () => {
    await store.prune(withGaps([2, 5]));
    const [old] = await readRecords();
    await store.at(40).prune(withGaps([2, 5], [18, 30]));
    expect([store.has(old!.id), await listRecorded()]).toEqual([false, ['3..5']]);
  });

  it('are recorded although one of them is corrupt', async () => {
    store.corrupt(ids[2]!);
    await store.prune(withGaps([2, 5]));
    expect(await listRecorded()).toEqual(['3..5']);
  });

  it('stay if the record is denied, and are deleted first in a full store', async () => {
    store.intercept = (request) =>
      request.startsWith('put followed/')
        ? new StorageError('storage.denied', 'Access is denied.')
        : undefined;
    expect([(await store.prune(withGaps([2, 5]))).stopped?.code, listHours().length]).toEqual([
      'prune.not-deleted',
      7,
    ]);
    store.intercept = (request) =>
      request.startsWith('put followed/') && store.has(ids[2]!)
        ? new StorageError('storage.full', 'The disk is full.')
        : undefined;
    await store.prune(withGaps([2, 5]));
    expect([listHours(), await listRecorded()]).toEqual([[1, 2, 5, 6, 7], ['3..5']]);
  });
});
