import { type Logger } from '../logs/logger.ts';
import { startBackgroundLoop } from './background-loop.ts';

describe('a background task', () => {
  const messages: string[] = [];
  const note = (message: string): void => void messages.push(message);
  const log: Logger = { debug: note, info: note, warn: note, error: note, with: () => log };

  it('continues after errors, and logs each once', async () => {
    const { promise, resolve } = Promise.withResolvers<undefined>();
    let rounds = 0;
    const task = startBackgroundLoop({ name: 'test', log, everyMs: 1 }, () => {
      if (++rounds === 1) return Promise.reject(new Error('once'));
      resolve(undefined);
      return Promise.resolve();
    });
    task.wake();
    await promise;
    await task.stop();
    expect(messages).toEqual([
      'A background task failed and will be retried.',
      'A background task has recovered.',
    ]);
  });

  it('can be woken and stopped both while it pauses and while it works', async () => {
    let rounds = 0;
    const started: (() => void)[] = [];
    const round = (): Promise<void> => new Promise((resolve) => started.push(resolve));
    const begun = round();
    const task = startBackgroundLoop({ name: 'test', log, everyMs: 1_000_000 }, async (signal) => {
      rounds++;
      started.splice(0).forEach((resolve) => resolve());
      if (rounds === 2) await new Promise((resolve) => signal.addEventListener('abort', resolve));
    });
    await begun;
    const second = round();
    task.wake();
    await second;
    task.wake();
    await task.stop();
    expect(rounds).toBe(2);
  });
});
