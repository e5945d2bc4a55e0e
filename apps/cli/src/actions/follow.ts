import { followUntilStopped } from '../backup/follow.ts';
import { type Action } from '../commands/command.ts';
import { type followOptions } from '../commands/follow.ts';

export const follow: Action<typeof followOptions> = async (invocation) => {
  await followUntilStopped(invocation);
  return 0;
};
