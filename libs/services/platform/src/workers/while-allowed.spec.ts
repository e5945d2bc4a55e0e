import { runWithCancellationCheck } from '../service/background-loop.ts';

const never = new AbortController().signal;

const untilAborted = (signal: AbortSignal): Promise<never> =>
  new Promise((_resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason as Error));
  });

describe('cancellable work', () => {
  it('is not begun when it is not allowed', async () => {
    let begun = false;
    const work = runWithCancellationCheck(
      () => Promise.reject(new Error('cancelled')),
      never,
      () => Promise.resolve((begun = true)),
    );
    await expect(work).rejects.toThrow('cancelled');
    expect(begun).toBe(false);
  });

  it('is aborted with the reason when it is no longer allowed', async () => {
    let looks = 0;
    const check = (): Promise<void> =>
      ++looks === 1 ? Promise.resolve() : Promise.reject(new Error('cancelled'));
    await expect(runWithCancellationCheck(check, never, untilAborted)).rejects.toThrow('cancelled');
    expect(looks).toBe(2);
  });

  it('fails with that reason, even if a client wrapped it', async () => {
    let looks = 0;
    const cancelled = new Error('cancelled');
    const work = runWithCancellationCheck(
      () => (++looks === 1 ? Promise.resolve() : Promise.reject(cancelled)),
      never,
      (signal) =>
        untilAborted(signal).catch((cause: unknown) => {
          throw new Error('Talking to etcd was cancelled.', { cause });
        }),
    );
    await expect(work).rejects.toBe(cancelled);
  });

  it('continues while Redis is unavailable', async () => {
    let looks = 0;
    const { promise, resolve } = Promise.withResolvers<string>();
    const check = (): Promise<void> => {
      if (++looks === 3) resolve('done');
      return looks === 1
        ? Promise.resolve()
        : Promise.reject(new Error('connect ECONNREFUSED 127.0.0.1:6379'));
    };
    expect(await runWithCancellationCheck(check, never, () => promise)).toBe('done');
  });

  it('is aborted by the signal of its job', async () => {
    const stop = new AbortController();
    const work = runWithCancellationCheck(() => Promise.resolve(), stop.signal, untilAborted);
    setImmediate(() => stop.abort(new Error('the lock is lost')));
    await expect(work).rejects.toThrow('the lock is lost');
    await expect(
      runWithCancellationCheck(() => Promise.resolve(), stop.signal, untilAborted),
    ).rejects.toThrow('lock');
  });
});
