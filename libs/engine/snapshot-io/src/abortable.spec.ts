import { listClusterObjects } from '@etcd-kloset/kloset';
import { type RequestOptions, type Storage } from '@etcd-kloset/storage';
import {
  abortableCluster,
  abortableStore,
  preferAbortReason,
  createEventLoopYielder,
  runWithYields,
} from './abortable.ts';
import { bindStorageMethods, makeTestStore, type TestStore } from './testing/test-store.ts';

const reason = new Error('told to stop');

describe('preferAbortReason', () => {
  it('returns the abort reason instead of the error once the signal is aborted', () => {
    const own = new Error('of its own');
    expect(preferAbortReason(own, undefined)).toBe(own);
    expect(preferAbortReason(own, new AbortController().signal)).toBe(own);
    expect(preferAbortReason(own, AbortSignal.abort(reason))).toBe(reason);
  });
});

describe('createEventLoopYielder', () => {
  it('yields to the event loop, and throws once the signal is aborted', async () => {
    const controller = new AbortController();
    const yieldIfDue = createEventLoopYielder(controller.signal);
    let iterations = 0;
    const loop = (async () => {
      for (;;) if ((await yieldIfDue()) === undefined) iterations++;
    })();
    // This timer can fire only if the loop yields.
    setTimeout(() => {
      controller.abort(reason);
    }, 1);
    await expect(loop).rejects.toBe(reason);
    expect(iterations).toBeGreaterThan(0);
  });

  it('yields without a signal too', async () => {
    const yieldIfDue = createEventLoopYielder(undefined);
    const start = performance.now();
    let paused: Promise<void> | undefined;
    while (paused === undefined && performance.now() - start < 10_000) paused = yieldIfDue();
    expect(await paused).toBeUndefined();
    expect(paused).toBeDefined();
  });
});

describe('runWithYields', () => {
  it('returns the result and lets timers run in the meantime', async () => {
    let hadTurn = false;
    setTimeout(() => (hadTurn = true), 1);
    function* untilOthersHadTheirTurn(): Generator<undefined, string, undefined> {
      while (!hadTurn) yield;
      return 'done';
    }
    expect(await runWithYields(untilOthersHadTheirTurn(), undefined)).toBe('done');
  });

  it('stops when the signal is aborted', async () => {
    const controller = new AbortController();
    setTimeout(() => {
      controller.abort(reason);
    }, 1);
    function* endless(): Generator<undefined, never, undefined> {
      for (;;) yield;
    }
    await expect(runWithYields(endless(), controller.signal)).rejects.toBe(reason);
  });
});

describe('abortableStore', () => {
  const NAME = `clusters/${'a'.repeat(32)}/chunks/${'b'.repeat(64)}`;

  let test: TestStore;

  beforeEach(async () => (test = await makeTestStore()));

  afterEach(() => test.remove());

  it('behaves like the original store until the signal is aborted', async () => {
    const { signal } = new AbortController();
    const { storage } = abortableStore(test.cluster.store, signal);
    expect(await storage.put(NAME, Buffer.from('x'))).toBe('created');
    expect((await storage.get(NAME)).toString()).toBe('x');
    expect((await storage.get(NAME, { offset: 0, length: 1 }, { maxBytes: 1 })).toString()).toBe('x');
    expect((await storage.stat(NAME))?.size).toBe(1);
    expect(await storage.folders('clusters/')).toEqual(['a'.repeat(32)]);
    expect(Math.abs((await storage.now()).getTime() - Date.now())).toBeLessThan(60_000);
    const names: string[] = [];
    for await (const { name } of storage.list('clusters/')) names.push(name);
    expect(names).toEqual([NAME]);
    await storage.delete(NAME);
    expect(await storage.stat(NAME)).toBeUndefined();
    await expect(storage.get(NAME, undefined, { maxBytes: 1 })).rejects.toMatchObject({
      code: 'storage.not-found',
    });
    expect(abortableStore(test.cluster.store, undefined)).toBe(test.cluster.store);
  });

  it('rejects every request with the abort reason after the signal is aborted', async () => {
    const { storage } = abortableStore(test.cluster.store, AbortSignal.abort(reason));
    const requests: Promise<unknown>[] = [
      storage.put(NAME, Buffer.from('x')),
      storage.get(NAME),
      storage.stat(NAME),
      storage.folders('clusters/'),
      storage.delete(NAME),
      storage.now(),
      listClusterObjects(abortableCluster(test.cluster, AbortSignal.abort(reason))),
    ];
    for (const request of await Promise.allSettled(requests))
      expect(request).toEqual({ status: 'rejected', reason });
    expect(await test.storage.stat(NAME)).toBeUndefined();
  });

  it('combines its signal with the signal of a request', async () => {
    const own = new AbortController();
    const all = new AbortController();
    const seen: (AbortSignal | undefined)[] = [];
    const watched: Storage = {
      ...bindStorageMethods(test.storage),
      stat: (_: string, options?: RequestOptions) => {
        seen.push(options?.signal);
        return Promise.resolve(undefined);
      },
    };
    const { storage } = abortableStore({ ...test.cluster.store, storage: watched }, all.signal);
    await storage.stat(NAME);
    await storage.stat(NAME, { signal: undefined });
    await storage.stat(NAME, { signal: own.signal });
    const { signal } = new AbortController();
    await storage.stat(NAME, { signal });
    own.abort(reason);
    expect(seen.map((each) => each?.aborted)).toEqual([false, false, true, false]);
    all.abort(reason);
    expect(seen.map((each) => each?.aborted)).toEqual([true, true, true, true]);
  });
});
