import { StoredTimes } from './stored-until-tracker.ts';

const at = (second: number): Date => new Date(second * 1000);

let reported: [second: number, revision: number][];
let times: StoredTimes;
beforeEach(() => {
  reported = [];
  times = new StoredTimes(({ time, revision }) => reported.push([time.getTime() / 1000, revision]));
});

describe('StoredTimes', () => {
  it('reports the last time at which the cluster had no unstored write', () => {
    times.restartAt(10, Promise.resolve(false));
    times.recordClusterRevision(10, at(0));
    times.recordClusterRevision(12, at(10));
    times.recordClusterRevision(15, at(20));
    expect(reported).toEqual([]);
    times.recordStoredRevision(13);
    times.recordStoredRevision(14);
    times.recordStoredRevision(15);
    times.recordClusterRevision(15, at(30));
    expect(reported).toEqual([
      [10, 13],
      [20, 15],
      [30, 15],
    ]);
  });

  it('reports nothing until the base snapshot is stored', async () => {
    const isLed = Promise.withResolvers<boolean>();
    times.restartAt(10, isLed.promise);
    times.recordClusterRevision(10, at(0));
    times.recordClusterRevision(10, at(10));
    expect(reported).toEqual([]);
    isLed.resolve(true);
    await isLed.promise;
    expect(reported).toEqual([[10, 10]]);
  });

  it('starts again after a rollback', async () => {
    const isLed = Promise.withResolvers<boolean>();
    times.restartAt(100, isLed.promise);
    times.restartAt(3, Promise.resolve(false));
    isLed.resolve(true);
    await isLed.promise;
    times.recordClusterRevision(4, at(0));
    expect(reported).toEqual([]);
    times.recordStoredRevision(4);
    expect(reported).toEqual([[0, 4]]);
  });

  it('catches up after a long store outage', () => {
    times.restartAt(0, Promise.resolve(false));
    for (let second = 1; second <= 10_000; second++) times.recordClusterRevision(second, at(second));
    times.recordStoredRevision(9000);
    times.recordStoredRevision(10_000);
    expect(reported.at(-1)).toEqual([10_000, 10_000]);
    times.recordClusterRevision(10_001, at(10_001));
    times.recordStoredRevision(10_001);
    expect(reported.at(-1)).toEqual([10_001, 10_001]);
  });
});
