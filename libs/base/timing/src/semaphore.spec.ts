import { setImmediate as nextTurn } from 'node:timers/promises';
import { type AcquireOptions, type Release, Semaphore } from './semaphore.ts';

describe('a semaphore', () => {
  let semaphore: Semaphore;
  let holders: Map<string, Release>;
  beforeEach(() => {
    semaphore = new Semaphore(10);
    holders = new Map();
  });

  async function acquire(name: string, options: AcquireOptions): Promise<void> {
    holders.set(name, await semaphore.acquire(options));
  }
  function release(name: string): void {
    holders.get(name)!();
    holders.delete(name);
  }
  async function currentHolders(): Promise<string[]> {
    await nextTurn();
    return [...holders.keys()];
  }

  it('admits waiters in order, and runs one that exceeds the capacity alone', async () => {
    for (const [name, weight] of Object.entries({ first: 6, huge: 11, small: 1 }))
      void acquire(name, { weight });
    expect(await currentHolders()).toEqual(['first']);
    expect(semaphore.tryAcquire()).toBeUndefined();
    release('first');
    expect(await currentHolders()).toEqual(['huge']);
    release('huge');
    expect(await currentHolders()).toEqual(['small']);
    release('small');
    expect(semaphore.isIdle).toBe(true);
  });

  it('admits the next waiter when the one before it is aborted', async () => {
    const stop = new AbortController();
    await acquire('first', { weight: 6 });
    const aborted = acquire('large', { weight: 6, signal: stop.signal });
    void acquire('small', { weight: 4 });
    stop.abort(new Error('stopped'));
    await expect(aborted).rejects.toThrow('stopped');
    expect(await currentHolders()).toEqual(['first', 'small']);
    await expect(semaphore.run(() => nextTurn(), { signal: stop.signal })).rejects.toThrow('stopped');
  });

  it('never exceeds its capacity without waiting, even after a double release', () => {
    expect(semaphore.tryAcquire(11)).toBeUndefined();
    const releaseFirst = semaphore.tryAcquire(5)!;
    semaphore.tryAcquire(5);
    releaseFirst();
    releaseFirst();
    expect(semaphore.tryAcquire(6)).toBeUndefined();
    expect(semaphore.tryAcquire(5)).toBeDefined();
  });

  it('applies a new capacity to its waiters', async () => {
    await acquire('first', { weight: 4 });
    semaphore.capacity = 4;
    void acquire('second', {});
    expect(await currentHolders()).toEqual(['first']);
    semaphore.capacity = 5;
    expect(await currentHolders()).toEqual(['first', 'second']);
  });

  it('releases the capacity when the work fails', async () => {
    await expect(semaphore.run(() => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
    expect(semaphore.isIdle).toBe(true);
  });
});
