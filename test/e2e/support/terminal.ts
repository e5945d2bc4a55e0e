import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';
import { formatShellCommand } from '@etcd-kloset/errors';
import { type Prerequisite } from '@etcd-kloset/testing';
import { PROGRAM } from './command.ts';

/** The `script` of util-linux provides the pseudo-terminal. That of BSD takes other options. */
export const TERMINAL: Prerequisite = { program: 'script' };

/** The progress bar removes itself with this sequence. */
const ERASE_LINE = '\u001b[2K';

/**
 * Runs the built program in a pseudo-terminal, and types an answer at each expected prompt. Any other prompt gets the end of input.
 *
 * @returns the exit code, and the output of both streams without escape sequences
 */
export function runInTerminal(
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  dialogue: readonly (readonly [prompt: string, answer: string])[] = [],
  columns = 100,
): Promise<{ code: number | null; output: string }> {
  const command = formatShellCommand([process.execPath, PROGRAM, ...args]);
  const remaining = [...dialogue];
  const answer = (output: string): string | undefined => {
    const [prompt, text] = remaining.shift() ?? [];
    return prompt !== undefined && output.endsWith(prompt) ? text : undefined;
  };
  return runShellInTerminal(command, env, answer, columns);
}

/** @param answer returns what to type at the prompt with which the output ends, or undefined for the end of input */
export async function runShellInTerminal(
  command: string,
  env: NodeJS.ProcessEnv,
  answer: (output: string) => string | undefined,
  columns = 100,
): Promise<{ code: number | null; output: string }> {
  const child = spawn(
    'script',
    ['--quiet', '--return', '--command', `stty cols ${columns} rows 50; ${command}`, '/dev/null'],
    {
      env: {
        XDG_STATE_HOME: process.env['XDG_STATE_HOME'],
        NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
        ...env,
      },
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  );
  let raw = '';
  let answeredUpTo = 0;
  const readOutput = (): string =>
    stripVTControlCharacters(raw.replace(/[^\n]+/g, (line) => line.split(ERASE_LINE).at(-1)!)).replaceAll(
      '\r',
      '',
    );
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    raw += text;
    const output = readOutput();
    if (output.length === answeredUpTo || !/(yes:|none\):|\]:?) $/.test(output)) return;
    answeredUpTo = output.length;
    const typed = answer(output);
    child.stdin.write(typed === undefined ? '\u0004' : `${typed}\r`);
  });
  const [code] = (await once(child, 'close')) as [number | null];
  return { code, output: readOutput() };
}
