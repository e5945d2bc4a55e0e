import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { registerInMemorySecret } from '@etcd-kloset/kloset';
import { CliError } from '../cli-error.ts';
import { type Options } from '../options/option.ts';
import { type Environment, type ResolvedOptions } from '../options/resolve-options.ts';

/** Messages use this in place of a file name. They do not repeat the command, which may contain a token. */
const PSEUDO_FILE_NAME = '<(--key-command)';

export const KEY_OPTIONS = ['keyFile', 'passphraseFile', 'writerKeyFile', 'keeperKeyFile'];
const WRITER_OR_MAINTENANCE_KEY = /^[ \t]*ETCD-KLOSET-.*$/gm;

export function isKeyCommandPseudoFile(file: string): boolean {
  return file.startsWith(PSEUDO_FILE_NAME);
}

/** Whether a later command can read the key from the same path, which it cannot from a command or a pipe. */
export function isReusableKeyPath(file: string): boolean {
  return !isKeyCommandPseudoFile(file) && !/^(-$|\/dev\/(fd|stdin)|\/proc\/)/.test(file);
}

/**
 * Runs `--key-command`, and adds the keys that it prints to `--key-file`. They stay in memory.
 *
 * @throws CliError `keys.command-failed`
 */
export async function addKeysFromCommand(
  resolved: ResolvedOptions<Options>,
  environment: Environment,
  signal: AbortSignal,
): Promise<ResolvedOptions<Options>> {
  const { values, sourceOf } = resolved;
  const keyCommandSource = sourceOf('keyCommand');
  // The key command is skipped if it is not needed. `recover --undo`, for example, needs neither a store nor a key.
  const isKeyCommandUnneeded =
    KEY_OPTIONS.some((name) => sourceOf(name) === 'command line') ||
    ('store' in values && values['store'] === undefined);
  if (keyCommandSource === 'environment' && isKeyCommandUnneeded) return resolved;
  const keyTexts = splitOutputIntoKeys(
    await runKeyCommand(values['keyCommand'] as string, environment, signal),
  );
  const pseudoFileNames = keyTexts.map((key, index) => {
    const name = index === 0 ? PSEUDO_FILE_NAME : `${PSEUDO_FILE_NAME}#${index + 1}`;
    registerInMemorySecret(name, key);
    return name;
  });
  const givenFiles = sourceOf('keyFile') === keyCommandSource ? (values['keyFile'] as readonly string[]) : [];
  return {
    values: { ...values, keyFile: [...givenFiles, ...pseudoFileNames] },
    sourceOf: (name) => (name === 'keyFile' ? keyCommandSource : sourceOf(name)),
  };
}

/** Each writer or maintenance key is one line. The remaining lines are an identity file, unless they are only comments. */
function splitOutputIntoKeys(output: string): string[] {
  const identityFileText = output.replace(WRITER_OR_MAINTENANCE_KEY, '');
  const keyTexts = [...(output.match(WRITER_OR_MAINTENANCE_KEY) ?? [])];
  if (/^\s*[^#\s]/m.test(identityFileText)) keyTexts.push(identityFileText);
  if (keyTexts.length === 0) throw commandFailedError('printed no key');
  return keyTexts;
}

async function runKeyCommand(
  command: string,
  environment: Environment,
  signal: AbortSignal,
): Promise<string> {
  // The key command gets no standard input, because that may carry the data of `import -`. A program that asks for a
  // password uses the terminal itself.
  const child = spawn('/bin/sh', ['-c', command], {
    env: environment,
    stdio: ['ignore', 'pipe', 'inherit'],
    signal,
  });
  const [output] = await Promise.all([text(child.stdout), once(child, 'close')]);
  if (child.exitCode === 0) return output;
  throw commandFailedError(
    child.exitCode === null ? `was ended by ${child.signalCode!}` : `exited with code ${child.exitCode}`,
  );
}

function commandFailedError(outcome: string): CliError {
  return new CliError('keys.command-failed', `the command of --key-command ${outcome}`, {
    advice: 'It must print the content of a key file to standard output, and exit with code 0.',
  });
}
