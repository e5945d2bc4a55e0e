import { exponentialDelayMs } from './exponential-delay.ts';

it('the back-off doubles up to its limit, however many attempts have failed', () => {
  expect([1, 2, 3, 4, 5000].map((count) => exponentialDelayMs(100, 500, count))).toEqual([
    100, 200, 400, 500, 500,
  ]);
  expect(exponentialDelayMs(0, 500, 5000)).toBe(0);
});
