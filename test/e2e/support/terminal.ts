import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { stripVTControlCharacters } from 'node:util';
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
export async function runInTerminal(
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  dialogue: readonly (readonly [prompt: string, answer: string])[] = [],
  columns = 100,
): Promise<{ code: number | null; output: string }> {
  const command = [process.execPath, PROGRAM, ...args]
    .map((word) => `'${word.replaceAll("'", "'\\''")}'`)
    .join(' ');
  const child = spawn(
    'script',
    ['--quiet', '--return', '--command', `stty cols ${columns} rows 50; ${command}`, '/dev/null'],
    {
      env: { XDG_STATE_HOME: process.env['XDG_STATE_HOME'], ...env },
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  );
  const remaining = [...dialogue];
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
    if (output.length === answeredUpTo || !/(yes:|\]:?) $/.test(output)) return;
    answeredUpTo = output.length;
    const [prompt, answer] = remaining.shift() ?? [];
    child.stdin.write(prompt !== undefined && output.endsWith(prompt) ? `${answer!}\r` : '\u0004');
  });
  const [code] = (await once(child, 'close')) as [number | null];
  return { code, output: readOutput() };
}
