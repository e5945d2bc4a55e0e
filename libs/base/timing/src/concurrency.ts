import { Semaphore } from './semaphore.ts';

/**
 * Runs `work` for each item, at most `concurrency` items ahead of the consumer, and yields the results in the items' order.
 * A failure is thrown after all running operations have settled.
 */
export async function* mapConcurrentlyInOrder<Item, Result>(
  items: Iterable<Item>,
  concurrency: number,
  work: (item: Item) => Promise<Result>,
): AsyncGenerator<{ readonly item: Item; readonly result: Result }> {
  const itemIterator = items[Symbol.iterator]();
  const runningTasks: { item: Item; result: Promise<Result> }[] = [];
  const startTasksUpToLimit = (): void => {
    while (runningTasks.length < concurrency) {
      const nextItem = itemIterator.next();
      if (nextItem.done === true) return;
      const resultPromise = work(nextItem.value);
      // Prevents an unhandled rejection. The result is awaited later, in order.
      resultPromise.catch(() => undefined);
      runningTasks.push({ item: nextItem.value, result: resultPromise });
    }
  };
  try {
    startTasksUpToLimit();
    for (let oldestTask = runningTasks.shift(); oldestTask !== undefined; oldestTask = runningTasks.shift()) {
      const result = await oldestTask.result;
      startTasksUpToLimit();
      yield { item: oldestTask.item, result };
    }
  } finally {
    await Promise.allSettled(runningTasks.map(({ result }) => result));
  }
}

/** Like {@link mapConcurrentlyInOrder}, but returns all results as an array. */
export async function mapConcurrently<Item, Result>(
  items: Iterable<Item>,
  concurrency: number,
  work: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  for await (const { result } of mapConcurrentlyInOrder(items, concurrency, work)) results.push(result);
  return results;
}

export interface ConcurrencyLimits<Item> {
  /** The number of items in progress. */
  readonly atOnce: number;
  /** The total size of the items in progress. An item that exceeds it runs alone. Default: no limit. */
  readonly bytes?: number;
  readonly sizeOf?: (item: Item) => number;
}

/**
 * Runs `work` for each item, concurrently within the limits. After a failure no further item is started, and the first
 * failure is thrown when all running operations have settled.
 */
export async function forEachConcurrently<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  {
    atOnce: maxConcurrentItems,
    bytes: maxBytesInFlight = Infinity,
    sizeOf = () => 0,
  }: ConcurrencyLimits<Item>,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const runningTasks = new Set<Promise<void>>();
  const failures: unknown[] = [];
  const [concurrencySemaphore, byteBudgetSemaphore] = [
    new Semaphore(maxConcurrentItems),
    new Semaphore(maxBytesInFlight),
  ];
  const runAndCollectFailure = async (item: Item): Promise<void> => {
    try {
      await work(item);
    } catch (error) {
      failures.push(error);
    }
  };
  try {
    for await (const item of items) {
      const releaseCallbacks = [
        await concurrencySemaphore.acquire(),
        await byteBudgetSemaphore.acquire({ weight: sizeOf(item) }),
      ];
      if (failures.length > 0) break;
      const task = runAndCollectFailure(item).finally(() => {
        runningTasks.delete(task);
        for (const release of releaseCallbacks) release();
      });
      runningTasks.add(task);
    }
  } finally {
    await Promise.all(runningTasks);
  }
  if (failures.length > 0) throw failures[0];
}

/** Returns a function that runs at most `concurrency` operations at a time. The others wait in order. */
export function createLimiter(concurrency: number): <T>(work: () => Promise<T>) => Promise<T> {
  const semaphore = new Semaphore(concurrency);
  return (work) => semaphore.run(work);
}
