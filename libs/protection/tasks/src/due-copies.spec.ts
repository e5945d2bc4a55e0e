import { newTimestampedId } from '@etcd-kloset/kloset';
import { isAwaited } from '@etcd-kloset/retention';
import { findDueCopyResult, type PendingCopy } from './due-copies.ts';

const atHour = (hour: number): Date => new Date(Date.UTC(2026, 0, 1, hour));
const ids = Array.from({ length: 240 }, (_, hour) => newTimestampedId(atHour(hour)));
const failure = { code: 'storage.full', message: 'The store is full.' };

describe('the result of replication', () => {
  let results: NonNullable<Parameters<typeof findDueCopyResult>[1]>[];
  beforeEach(() => (results = []));
  function look(hour: number, target: string, missingIds: string[], failure?: PendingCopy['failure']): void {
    const pending = missingIds.map((snapshot) => ({ target, snapshot, failure }));
    const body = findDueCopyResult(
      { targets: [target], newestId: ids[hour]!, pending },
      results.at(-1),
      atHour(hour),
    );
    if (body !== undefined) results.push({ time: atHour(hour), body });
    expect(missingIds.filter((id) => !isAwaited(results.at(-1)!.body, id))).toEqual([]);
  }

  it('is stored once a day, and releases the copied snapshots around one that keeps failing', () => {
    for (const [hour, id] of ids.entries()) look(hour, 'offsite', [id, ids[0]!], failure);
    expect(results).toHaveLength(10);
    expect(ids.filter((id) => isAwaited(results.at(-1)!.body, id))).toEqual([ids[0], ...ids.slice(216)]);
  });

  it('stays a failure until the snapshot arrives', () => {
    look(0, 'offsite', [ids[0]!], failure);
    for (const hour of [1, 30]) look(hour, 'offsite', [ids[0]!]);
    look(31, 'offsite', []);
    expect(results.map(({ body }) => body.failure)).toEqual([failure, failure, undefined]);
  });

  it('awaits the whole backlog of a new target at once', () => {
    look(238, 'offsite', []);
    look(239, 'vault', ids);
    expect(results.map(({ body }) => body.awaited?.snapshots.length)).toEqual([0, 100]);
  });

  it('settles if two installations replicate the store', () => {
    for (let hour = 10; hour < 20; hour++) {
      look(hour, 'offsite', [ids[1]!], failure);
      look(hour, 'vault', [ids[2]!]);
    }
    expect(results).toHaveLength(3);
  });
});
