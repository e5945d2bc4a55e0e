import { createHook } from 'node:async_hooks';
import { jest } from '@jest/globals';
import { keepThreadPoolAwake } from './keep-thread-pool-awake.ts';

afterEach(() => jest.useRealTimers());

it('keeps sending requests to the thread pool', async () => {
  let requests = 0;
  const hook = createHook({ init: (_, type) => void (requests += Number(type === 'HASHREQUEST')) }).enable();
  jest.useFakeTimers();
  keepThreadPoolAwake();
  await jest.advanceTimersByTimeAsync(15_000);
  hook.disable();
  expect(requests).toBeGreaterThanOrEqual(3);
});
