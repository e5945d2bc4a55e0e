import { type RecoveryContext, type Journal } from '../journal.ts';
import { type HostOperations } from './host-operations.ts';
import { type Participant, startEtcdInTurn } from './run-recovery.ts';

/** @returns the operations that three hosts were asked for, in order */
async function startMembers(silent?: string): Promise<string[]> {
  const calls: string[] = [];
  const participants = ['cp1', 'cp2', 'cp3'].map((name): Participant => {
    const run: Partial<HostOperations> = {
      runStep: ({ journal, name: step }) => {
        calls.push(`${step} ${name}`);
        return Promise.resolve(journal);
      },
      waitForPeerPort: () => {
        calls.push(`wait for ${name}`);
        return Promise.resolve(name !== silent);
      },
    };
    return { name, run: run as HostOperations, journal: {} as Journal, hasJournal: true };
  });
  await startEtcdInTurn({} as RecoveryContext, participants, 'done');
  return calls;
}

describe('startEtcdInTurn', () => {
  it('starts each member when the previous one answers its peers', async () => {
    expect(await startMembers()).toEqual([
      'start cp1',
      'wait for cp1',
      'start cp2',
      'wait for cp2',
      'start cp3',
    ]);
  });

  it('starts the remaining members together when one does not answer in time', async () => {
    expect(await startMembers('cp1')).toEqual(['start cp1', 'wait for cp1', 'start cp2', 'start cp3']);
  });
});
