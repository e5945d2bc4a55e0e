import { shownCommands } from '../commands/all-commands.ts';
import { type Action } from '../commands/command.ts';
import { type completionOptions } from '../commands/completion.ts';
import { buildBashCompletion, buildFishCompletion, buildZshCompletion } from '../completion/scripts.ts';
import { listCommandsForCompletion } from '../completion/describe-commands.ts';
import { UsageError } from '../usage-error.ts';

const SHELLS = { bash: buildBashCompletion, zsh: buildZshCompletion, fish: buildFishCompletion } as const;

export const printCompletionScript: Action<typeof completionOptions> = async ({
  arguments: [shell],
  report,
}) => {
  if (shell === undefined || !Object.hasOwn(SHELLS, shell)) {
    throw new UsageError(`There is no completion for ${JSON.stringify(shell)}.`, 'Give bash, zsh or fish.');
  }
  const script = SHELLS[shell as keyof typeof SHELLS](listCommandsForCompletion(shownCommands));
  if (report.json) report.answer({ shell, script }, () => '');
  else await report.printFormattedPieces([`${script}\n`]);
  return 0;
};
