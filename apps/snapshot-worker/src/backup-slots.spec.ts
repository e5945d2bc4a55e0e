import { setImmediate as nextTurn } from 'node:timers/promises';
import { pollUntil } from '@etcd-kloset/timing';
import { BackupSlots, NoSlotForLargeDatabase } from './backup-slots.ts';

const [SMALL, LARGE] = [1024 ** 2, 1024 ** 3];

interface TestBackup {
  /** Lets the cluster report its size. */
  answer(databaseBytes: number): Promise<void>;
  finish(): Promise<void>;
  /** The error with which the backup ends. */
  readonly error: Promise<unknown>;
}

describe('the two slots of a worker', () => {
  let slots: BackupSlots;
  let concurrency: number;
  let reading: Set<string>;
  beforeEach(() => {
    [concurrency, reading] = [2, new Set()];
    slots = new BackupSlots(2, (jobs) => (concurrency = jobs));
  });

  function start(name: string, isUrgent = false, signal = new AbortController().signal): TestBackup {
    const [size, end] = [Promise.withResolvers<number>(), Promise.withResolvers<undefined>()];
    const run = slots.run(isUrgent, signal, async (waitForSlot) => {
      await waitForSlot(await size.promise);
      reading.add(name);
      await end.promise;
      reading.delete(name);
    });
    return {
      answer: (databaseBytes) => {
        size.resolve(databaseBytes);
        return nextTurn();
      },
      finish: () => {
        end.resolve(undefined);
        return nextTurn();
      },
      error: run.catch((error: unknown) => error),
    };
  }

  it('are given up for a limited number of silent clusters, and hold when those answer together', async () => {
    const backups = Array.from({ length: 40 }, (_, index) => start(`slow-${index}`, index === 39));
    await pollUntil(() => concurrency === 34);
    for (const backup of backups) await backup.answer(SMALL);
    expect([concurrency, [...reading]]).toEqual([2, ['slow-0', 'slow-1']]);
    await backups[0]!.finish();
    expect([...reading]).toEqual(['slow-1', 'slow-39']);
  });

  it('admit one small database beside two large ones, and refuse a third large one', async () => {
    for (const name of ['large-1', 'large-2']) await start(name).answer(LARGE);
    expect(concurrency).toBe(3);
    const third = start('large-3');
    await third.answer(LARGE);
    expect(await third.error).toBeInstanceOf(NoSlotForLargeDatabase);
    for (const name of ['small-1', 'small-2']) await start(name).answer(SMALL);
    expect([...reading]).toEqual(['large-1', 'large-2', 'small-1']);
  });

  it('give the next slot to a requested large database, which keeps no small one waiting', async () => {
    const first = start('large-1');
    await first.answer(LARGE);
    await start('large-2').answer(LARGE);
    await start('requested', true).answer(LARGE);
    expect([concurrency, [...reading]]).toEqual([4, ['large-1', 'large-2']]);
    await start('small').answer(SMALL);
    await first.finish();
    expect([...reading]).toEqual(['large-2', 'small', 'requested']);
  });

  it('end the wait of a cancelled backup', async () => {
    for (const name of ['large-1', 'large-2']) await start(name).answer(LARGE);
    const cancellation = new AbortController();
    const waiting = start('requested', true, cancellation.signal);
    await waiting.answer(LARGE);
    cancellation.abort(new Error('cancelled'));
    expect(await waiting.error).toBe(cancellation.signal.reason);
    expect(concurrency).toBe(3);
  });
});
