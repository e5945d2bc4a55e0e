import { jest } from '@jest/globals';
import { createAdaptiveLimiter, createServerClock, readServerTime } from './request-limits.ts';

const SLOW_DOWN = new Error('slow down');
const isSlowDown = (error: unknown): boolean => error === SLOW_DOWN;

describe('the adaptive concurrency limit', () => {
  it('runs no more requests at once than its limit', async () => {
    const slots = createAdaptiveLimiter(3, isSlowDown);
    let running = 0;
    let highest = 0;
    await Promise.all(
      Array.from({ length: 10 }, () =>
        slots.run(async () => {
          highest = Math.max(highest, (running += 1));
          await new Promise(setImmediate);
          running -= 1;
        }, undefined),
      ),
    );
    expect(highest).toBe(3);
  });

  it('halves only once when several concurrent requests are throttled', async () => {
    const slots = createAdaptiveLimiter(16, isSlowDown);
    const refused = (): Promise<never> => Promise.reject(SLOW_DOWN);
    await Promise.allSettled(Array.from({ length: 16 }, () => slots.run(refused, undefined)));
    expect(slots.most).toBe(8);
    await slots.run(refused, undefined).catch(() => undefined);
    expect(slots.most).toBe(4);
  });

  it('never drops below one, and grows again one step at a time', async () => {
    const slots = createAdaptiveLimiter(4, isSlowDown);
    for (let i = 0; i < 5; i++)
      await slots.run(() => Promise.reject(SLOW_DOWN), undefined).catch(() => undefined);
    expect(slots.most).toBe(1);
    const seen: number[] = [];
    for (let i = 0; i < 8; i++) {
      await slots.run(() => Promise.resolve(), undefined);
      seen.push(slots.most);
    }
    expect(seen).toEqual([2, 2, 3, 3, 3, 4, 4, 4]);
  });

  it('is not changed by other failures', async () => {
    const slots = createAdaptiveLimiter(4, isSlowDown);
    await slots.run(() => Promise.reject(new Error('broken')), undefined).catch(() => undefined);
    expect(slots.most).toBe(4);
  });

  it('rejects an aborted waiter and runs the next one', async () => {
    const slots = createAdaptiveLimiter(1, isSlowDown);
    let finish = (): void => undefined;
    const first = slots.run(() => new Promise<void>((resolve) => (finish = resolve)), undefined);
    const controller = new AbortController();
    const second = slots.run(() => Promise.resolve('ran'), controller.signal);
    const third = slots.run(() => Promise.resolve('ran too'), undefined);
    controller.abort(new Error('no longer wanted'));
    await expect(second).rejects.toThrow('no longer wanted');
    finish();
    await first;
    await expect(third).resolves.toBe('ran too');
  });
});

describe("the server's time", () => {
  afterEach(() => jest.restoreAllMocks());

  it.each([-240_000, 1500, 240_000])(
    'is requested again only after the local clock has jumped by %d ms',
    async (jumpMs) => {
      let serverMs = Date.parse('2031-03-01T00:00:00Z');
      let errorMs = 0;
      jest.spyOn(Date, 'now').mockImplementation(() => serverMs + errorMs);
      jest.spyOn(performance, 'now').mockImplementation(() => serverMs % 86_400_000);
      const clock = createServerClock();
      const request = jest.fn(() => {
        clock.updateFromDateHeader(new Date(serverMs).toUTCString());
        return Promise.resolve();
      });
      await readServerTime(clock, request);
      serverMs += 60_000;
      expect(+(await readServerTime(clock, request))).toBe(serverMs);
      expect(request).toHaveBeenCalledTimes(1);

      errorMs = jumpMs;
      expect(+(await readServerTime(clock, request))).toBe(serverMs);
    },
  );
});
