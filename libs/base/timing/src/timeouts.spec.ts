import { unlessAborted, withTimeout, withTimeoutOr } from './timeouts.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const reason = new Error('aborted');

describe('unlessAborted', () => {
  it('returns the result or failure of the work if the signal is not aborted', async () => {
    const { signal } = new AbortController();
    expect(await unlessAborted(Promise.resolve(1), signal)).toBe(1);
    expect(await unlessAborted(Promise.resolve(2), undefined)).toBe(2);
    await expect(unlessAborted(Promise.reject(new Error('the work failed')), signal)).rejects.toThrow(
      'the work failed',
    );
  });

  it('rejects with the abort reason immediately, and ignores a later failure of the work', async () => {
    const controller = new AbortController();
    const work = Promise.withResolvers<never>();
    const waiting = unlessAborted(work.promise, controller.signal);
    controller.abort(reason);
    await expect(waiting).rejects.toBe(reason);
    // A late failure must not become an unhandled rejection.
    work.reject(new Error('too late'));
    await new Promise((resolve) => setImmediate(resolve));
  });

  it('rejects immediately if the signal is already aborted', async () => {
    const failing = Promise.reject(new Error('the work failed'));
    await expect(unlessAborted(failing, AbortSignal.abort(reason))).rejects.toBe(reason);
    await expect(unlessAborted(new Promise(() => undefined), AbortSignal.abort(reason))).rejects.toBe(reason);
  });

  it('leaves no listener behind', async () => {
    const { signal } = new AbortController();
    let listeners = 0;
    const counted: AbortSignal = Object.assign(signal, {
      addEventListener: () => {
        listeners++;
      },
      removeEventListener: () => {
        listeners--;
      },
    });
    await unlessAborted(Promise.resolve(1), counted);
    expect(listeners).toBe(0);
  });
});

describe('withTimeout and withTimeoutOr', () => {
  it('return the outcome of the work, or the error or fallback value after the timeout', async () => {
    const late = (ms: number): Error => new Error(`late after ${ms}`);
    expect(await withTimeout(Promise.resolve(1), 60_000, late)).toBe(1);
    expect(await withTimeoutOr(Promise.resolve(1), 60_000, () => 2)).toBe(1);
    await expect(withTimeout(Promise.reject(new Error('the work failed')), 60_000, late)).rejects.toThrow(
      'the work failed',
    );
    const work = Promise.withResolvers<never>();
    await expect(withTimeout(work.promise, 1, late)).rejects.toThrow('late after 1');
    expect(await withTimeoutOr(work.promise, 1, () => 2)).toBe(2);
    work.reject(new Error('too late'));
    await turn();
  });
});
