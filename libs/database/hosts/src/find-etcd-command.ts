import path from 'node:path';
import { parseShellCommands, type Variables } from './shell-commands.ts';

/** A program with its arguments and environment. */
export interface StartedCommand {
  readonly program: string;
  readonly args: readonly string[];
  readonly variables: Variables;
}

const SHELLS = ['sh', 'bash', 'dash', 'ash'];

/** Programs that run the rest of their arguments as a command. */
const WRAPPERS =
  /^(exec|command|time|env|nice|ionice|taskset|numactl|chrt|setpriv|stdbuf|tini|dumb-init|hyperkube|watch-termination)$/;

/**
 * Kubernetes' etcd image has versioned programs such as `etcd-3.5.1`. Flatcar starts a container with
 * `etcd-wrapper`.
 */
const ETCD = /^etcd(-\d+(\.\d+)+|-wrapper)?$/;

/** First arguments with which etcd does not run as a member. */
const OTHER_ROLES = ['grpc-proxy', 'gateway', '--version', '-version', '--help'];

/** Finds the command that starts an etcd member in these words, if there is one. */
export function findEtcdCommand(words: readonly string[], variables: Variables): StartedCommand | undefined {
  const foundCommand = findCommand(ETCD, words, variables);
  return foundCommand === undefined || OTHER_ROLES.includes(foundCommand.args[0] ?? '')
    ? undefined
    : foundCommand;
}

/** Finds the call of a program in these words, also inside a shell script or after a wrapper. */
export function findCommand(
  programPattern: RegExp,
  words: readonly string[],
  variables: Variables,
): StartedCommand | undefined {
  if (SHELLS.includes(path.posix.basename(words[0] ?? '')))
    return findCommandInScript(programPattern, words, variables);
  const programIndex = words.findIndex((word) => programPattern.test(path.posix.basename(word)));
  const precedingWords = words.slice(0, Math.max(programIndex, 0));
  if (programIndex < 0 || !precedingWords.every(canPrecedeProgram)) return undefined;
  const envAssignments = precedingWords.flatMap((word) => {
    const assignmentMatch = /^([A-Za-z_]\w*)=(.*)$/s.exec(word);
    return assignmentMatch === null ? [] : [[assignmentMatch[1]!, assignmentMatch[2]!] as const];
  });
  return {
    program: words[programIndex]!,
    args: words.slice(programIndex + 1),
    variables: new Map([...variables, ...envAssignments]),
  };
}

/**
 * Whether a word can precede the program: a wrapper, its option or numeric value, or a variable assignment.
 */
function canPrecedeProgram(word: string): boolean {
  return WRAPPERS.test(path.posix.basename(word)) || /^(-.*|\d[\d,-]*|[A-Za-z_]\w*=.*)$/s.test(word);
}

/** Searches the script of `sh -c '…'`. The `c` may be combined with other options, as in `bash -ec`. */
function findCommandInScript(
  programPattern: RegExp,
  words: readonly string[],
  variables: Variables,
): StartedCommand | undefined {
  const scriptFlagIndex = words.findIndex((word) => /^-\w*c$/.test(word));
  const script = scriptFlagIndex < 0 ? undefined : words[scriptFlagIndex + 1];
  const scriptVariables = new Map(variables);
  for (const commandWords of parseShellCommands(script ?? '', scriptVariables)) {
    const foundCommand = findCommand(programPattern, commandWords, scriptVariables);
    if (foundCommand !== undefined) return foundCommand;
  }
  return undefined;
}

/** Flags that always take a value. Go uses the next word for it, even if that starts with a dash. */
const WITH_VALUE = new Set([
  'advertise-client-urls',
  'cert-file',
  'config-file',
  'data-dir',
  'initial-advertise-peer-urls',
  'initial-cluster',
  'initial-cluster-token',
  'key-file',
  'listen-client-urls',
  'name',
  'trusted-ca-file',
  'wal-dir',
]);

/** Parses `--name=value`, `--name value` and `-name …` as Go's flag package does. */
export function* parseGoFlags(args: readonly string[]): Generator<[string, string], void, undefined> {
  for (let index = 0; index < args.length; index++) {
    const flagMatch = /^--?([^=-][^=]*)(?:=(.*))?$/s.exec(args[index]!);
    // Go stops parsing at the first word that is not a flag.
    if (flagMatch === null) return;
    const name = flagMatch[1]!;
    const nextArgument = args[index + 1];
    if (flagMatch[2] !== undefined) yield [name, flagMatch[2]];
    else if (nextArgument !== undefined && (WITH_VALUE.has(name) || !nextArgument.startsWith('-'))) {
      yield [name, nextArgument];
      index += 1;
    } else yield [name, 'true'];
  }
}
