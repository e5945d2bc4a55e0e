import { type HostOperations } from '../host/host-operations.ts';
import { type Journal } from '../host/journal.ts';
import { type Participant, startMembersSequentially } from './participants.ts';
import { type Session } from './session.ts';

/** @returns the operations that three hosts were asked for, in order */
async function startMembers(silent?: string): Promise<string[]> {
  const calls: string[] = [];
  const participants = ['cp1', 'cp2', 'cp3'].map((name): Participant => {
    const run: Partial<HostOperations> = {
      waitForPeerPort: () => {
        calls.push(`wait for ${name}`);
        return Promise.resolve(name !== silent);
      },
    };
    return { name, operations: run as HostOperations, journal: {} as Journal, hasJournal: true };
  });
  await startMembersSequentially({} as Session, participants, ({ name, journal }) => {
    calls.push(`start ${name}`);
    return Promise.resolve(journal);
  });
  return calls;
}

describe('startMembersSequentially', () => {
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
