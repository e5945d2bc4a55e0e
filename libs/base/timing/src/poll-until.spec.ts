import { setTimeout as sleep } from 'node:timers/promises';
import { pollUntil } from './poll-until.ts';

/** A pause that no test could wait for. */
const HOUR_MS = 3_600_000;

describe('pollUntil', () => {
  it.each([0, '', null])('returns %p from the first probe without a pause', async (value) => {
    expect(await pollUntil(() => value, { intervalMs: HOUR_MS })).toBe(value);
  });

  it('probes again after false and after undefined', async () => {
    const answers = [false, undefined, 'ready', 'too late'];
    expect(await pollUntil(() => Promise.resolve(answers.shift()), { intervalMs: 1 })).toBe('ready');
  });

  it('rejects with the error of a probe', async () => {
    const error = new Error('the probe failed');
    await expect(pollUntil(() => Promise.reject(error))).rejects.toBe(error);
  });

  it('returns the result of onTimeout without waiting for the rest of the interval', async () => {
    const options = { intervalMs: HOUR_MS, timeoutMs: 5, onTimeout: () => 'timed out' };
    expect(await pollUntil(() => false, options)).toBe('timed out');
  });

  it('rejects with the error of onTimeout', async () => {
    const error = new Error('timed out');
    const options = { timeoutMs: 0, onTimeout: () => Promise.reject(error) };
    await expect(pollUntil(() => false, options)).rejects.toBe(error);
  });

  it('probes once more if the timeout passed during a probe', async () => {
    const answers = [false, 'ready'];
    const options = { timeoutMs: 200, onTimeout: () => 'timed out' };
    expect(await pollUntil(() => sleep(210, answers.shift()), options)).toBe('ready');
  });

  it('rejects with the abort reason during a pause, and does not probe again', async () => {
    const controller = new AbortController();
    const probe = jest.fn(() => false);
    const waiting = pollUntil(probe, { intervalMs: HOUR_MS, signal: controller.signal });
    await sleep(1);
    const reason = new Error('aborted');
    controller.abort(reason);
    await expect(waiting).rejects.toBe(reason);
    expect(probe).toHaveBeenCalledTimes(1);
  });
});
