import { createLimiter, forEachConcurrently, mapConcurrentlyInOrder } from './concurrency.ts';

describe('mapConcurrentlyInOrder', () => {
  it('yields results in order and respects the concurrency limit', async () => {
    let running = 0;
    let peak = 0;
    const work = async (item: number): Promise<number> => {
      peak = Math.max(peak, ++running);
      // Earlier items finish later.
      for (let turn = 0; turn < 40 - item * 2; turn++) await Promise.resolve();
      running--;
      return item * item;
    };
    const results: number[] = [];
    for await (const { item, result } of mapConcurrentlyInOrder([...Array(20).keys()], 4, work)) {
      expect(result).toBe(item * item);
      results.push(item);
    }
    expect(results).toEqual([...Array(20).keys()]);
    expect(peak).toBe(4);
  });

  it('throws a failure only after all running operations have settled', async () => {
    let running = 0;
    const work = async (item: number): Promise<void> => {
      running++;
      for (let turn = 0; turn < 10 * item; turn++) await Promise.resolve();
      running--;
      if (item === 1) throw new Error('the second fails');
    };
    const loop = async (): Promise<void> => {
      for await (const { result } of mapConcurrentlyInOrder([0, 1, 2, 3, 4], 3, work))
        expect(result).toBeUndefined();
    };
    await expect(loop()).rejects.toThrow('the second fails');
    expect(running).toBe(0);
  });

  it('starts no further work after the consumer leaves the loop', async () => {
    const started: number[] = [];
    const work = (item: number): Promise<void> => {
      started.push(item);
      return Promise.resolve();
    };
    for await (const { item } of mapConcurrentlyInOrder([0, 1, 2, 3, 4, 5], 2, work)) if (item === 1) break;
    expect(started).toEqual([0, 1, 2, 3]);
  });
});

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const limits = (atOnce: number) => ({ atOnce, bytes: 10, sizeOf: ({ size }: { size: number }) => size });
const items = (...sizes: number[]) => sizes.map((size, number) => ({ number, size }));

/** Returns a work function whose calls finish only when the test ends or fails them. */
function controlledWork() {
  const begun: number[] = [];
  const ends = new Map<
    number,
    { resolve: (value: undefined) => void; reject: (error: Error) => void; promise: Promise<undefined> }
  >();
  return {
    begun,
    work: async ({ number }: { number: number }): Promise<void> => {
      begun.push(number);
      const end = Promise.withResolvers<undefined>();
      ends.set(number, end);
      await end.promise;
    },
    end: async (number: number): Promise<void> => {
      ends.get(number)!.resolve(undefined);
      await turn();
    },
    fail: async (number: number, error: Error): Promise<void> => {
      ends.get(number)!.reject(error);
      await turn();
    },
  };
}

describe('forEachConcurrently', () => {
  it('respects both the concurrency limit and the byte limit', async () => {
    const { begun, work, end } = controlledWork();
    const all = forEachConcurrently(items(4, 4, 4, 1, 1), limits(3), work);
    await turn();
    expect(begun).toEqual([0, 1]);
    await end(1);
    expect(begun).toEqual([0, 1, 2, 3]);
    await end(0);
    expect(begun).toEqual([0, 1, 2, 3, 4]);
    for (const each of [2, 3, 4]) await end(each);
    await all;
  });

  it('runs an item that exceeds the byte limit alone', async () => {
    const { begun, work, end } = controlledWork();
    const all = forEachConcurrently(items(1, 99, 1), limits(3), work);
    await turn();
    expect(begun).toEqual([0]);
    await end(0);
    expect(begun).toEqual([0, 1]);
    await end(1);
    expect(begun).toEqual([0, 1, 2]);
    await end(2);
    await all;
  });

  it('starts nothing after a failure, and waits for running operations', async () => {
    const { begun, work, end, fail } = controlledWork();
    let isOver = false;
    const all = forEachConcurrently(items(1, 1, 1), limits(2), work).finally(() => (isOver = true));
    all.catch(() => undefined);
    await turn();
    await fail(0, new Error('the first one'));
    expect([begun, isOver]).toEqual([[0, 1], false]);
    await end(1);
    await expect(all).rejects.toThrow('the first one');
    expect(begun).toEqual([0, 1]);
  });
});

describe('createLimiter', () => {
  it('limits concurrency and continues after failures', async () => {
    const limit = createLimiter(2);
    let running = 0;
    let peak = 0;
    const work = async (item: number): Promise<number> => {
      peak = Math.max(peak, ++running);
      for (let turn = 0; turn < 10; turn++) await Promise.resolve();
      running--;
      if (item % 2 === 1) throw new Error('odd');
      return item;
    };
    const ended = await Promise.allSettled([...Array(9).keys()].map((item) => limit(() => work(item))));
    expect(ended.filter(({ status }) => status === 'fulfilled')).toHaveLength(5);
    expect(peak).toBe(2);
  });
});
