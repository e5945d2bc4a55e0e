import { closeSync, openSync } from 'node:fs';
import { isatty } from 'node:tty';
import { NOHUP_VARIABLE } from '@etcd-kloset/snapshot-io';

/**
 * Whether this process was started with `nohup`. Node resets the ignored signal before any script runs, so other
 * evidence is needed:
 * - The launcher of the release archive sees the ignored signal, and sets a variable.
 * - bash, zsh and ksh put the path of the command that they started into `_`.
 * - In a terminal, `nohup` detaches all three standard streams from it.
 */
export function isUnderNohup(environment: NodeJS.ProcessEnv): boolean {
  if (environment[NOHUP_VARIABLE] === '1' || /(^|\/)nohup$/.test(environment['_'] ?? '')) return true;
  return ![0, 1, 2].some((descriptor) => isatty(descriptor)) && hasControllingTerminal();
}

function hasControllingTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return false;
  }
}
