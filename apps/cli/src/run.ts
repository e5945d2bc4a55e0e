import { type Readable } from 'node:stream';
import { createInterface } from 'node:readline/promises';
import { type Command } from 'commander';
import { allCommands, getFailureExitCode } from './commands/all-commands.ts';
import { type CommandDefinition } from './commands/command.ts';
import { Interrupted } from './interrupted-error.ts';
import { toEnvVariableName } from './options/option.ts';
import { resolveKeyCommandAndRoles } from './options/resolve-keys.ts';
import {
  listBooleanFlags,
  listRepeatedOptionWarnings,
  type Environment,
  readGivenOption,
  resolveOptions,
  normalizeBooleanFlags,
} from './options/resolve-options.ts';
import { exitCodeForError, formatFailure } from './output/failure.ts';
import { formatOfferedCommand } from './offered-command.ts';
import { createEscapingWriter, prepareMessage } from './output/escaping-writer.ts';
import { createReporter } from './output/report.ts';
import { measureTerminal } from './output/terminal/fit-text.ts';
import { buildProgram, CommanderError, isHelpOrVersion } from './program.ts';
import type { RememberedOptions } from './remembered/remembered-options.ts';
import { UsageError } from './usage-error.ts';
import { PROGRAM } from './version.ts';
import { needsStoreError, usesApi } from './options/store-or-api.ts';

export interface Host {
  /** Answers to questions, or the data for `import -`. Default: there is no input. */
  readonly stdin?: Readable & { readonly isTTY?: boolean };
  readonly stdout: NodeJS.WritableStream & { readonly isTTY?: boolean; readonly columns?: number };
  readonly stderr: NodeJS.WritableStream & { readonly isTTY?: boolean; readonly columns?: number };
  readonly environment: Environment;
  readonly signal: AbortSignal;
  /** Receives a function that reports the interrupt, for a process that exits before the command has ended. */
  readonly beforeForcedExit?: (reportInterrupt: () => void) => void;
}

/**
 * Runs one command line.
 *
 * @param words the arguments after the program name
 * @returns the exit code
 */
export async function runCommandLine(words: readonly string[], host: Host): Promise<number> {
  const { stdout, stderr, signal } = host;
  const [stdoutWriter, stderrWriter] = [createEscapingWriter(stdout), createEscapingWriter(stderr)];
  let exitCode = 0;
  let isJsonOutput = wantsJson(words, host.environment);
  let getFailureAdvice: (() => string) | undefined;
  host.beforeForcedExit?.(() => reportFailure(signal.reason));
  const parserOutput = {
    writeOut: stdoutWriter.writeMessage,
    writeErr: stderrWriter.writeMessage,
    columns: measureTerminal(stdout)?.text ?? stderr.columns,
  };
  const runAction = async (
    definition: CommandDefinition,
    parsedCommand: Command,
    positional: readonly string[],
  ): Promise<void> => {
    const settingWarnings: string[] = [];
    const environment = await addHostVariablesIfNoStoreGiven(
      definition,
      parsedCommand,
      host.environment,
      (warning) => settingWarnings.push(warning),
    );
    const remembered = await recallCluster(definition, parsedCommand, environment);
    requireStoreIfApiIsUnsupported(definition, parsedCommand, environment, remembered);
    const resolvedOptions = resolveOptions(
      definition.options,
      parsedCommand,
      environment,
      remembered?.values,
    );
    isJsonOutput = resolvedOptions.values['json'] === true;
    const withKeys = await resolveKeyCommandAndRoles(resolvedOptions, environment, signal);
    const { sourceOf } = withKeys;
    const values: Record<string, unknown> = { ...withKeys.values };
    if (remembered?.store !== undefined) values['store'] = remembered.store;
    const report = await createReporter({
      stdout,
      stderr,
      json: isJsonOutput,
      quiet: values['quiet'] === true,
      adviseOnFailure: (advise) => (getFailureAdvice = advise),
    });
    settingWarnings.forEach(report.warn);
    if (remembered !== undefined) report.note(remembered.note);
    listRepeatedOptionWarnings(definition.options, parsedCommand).forEach(report.warn);
    try {
      if (remembered?.rosterEntry !== undefined) {
        const { followRoster } = await import('./remembered/current-hosts.ts');
        values['ssh'] = await followRoster(remembered.rosterEntry, {
          values,
          words,
          sourceOf,
          environment,
          report,
          signal,
        });
      }
      const action = await definition.load();
      exitCode = await action({
        options: values,
        sourceOf,
        arguments: positional,
        words,
        report,
        ask: createPrompt(host),
        input: host.stdin?.isTTY === true ? undefined : host.stdin,
        environment,
        signal,
      });
    } catch (error) {
      const offeredCommand = formatOfferedCommand(error, definition, positional, words);
      if (offeredCommand !== undefined) getFailureAdvice = () => offeredCommand;
      throw error;
    } finally {
      report.endProgress();
    }
  };
  const program = buildProgram(runAction, parserOutput, words);
  try {
    await program.parseAsync(normalizeBooleanFlags(words, listBooleanFlags(allCommands)), { from: 'user' });
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError) {
      if (isHelpOrVersion(error)) return 0;
      // No command was given. The help has been printed, so no error message is needed.
      if (error.code === 'commander.help') return 2;
      if (/^error: unknown option '--api(-key-file)?['=]/.test(error.message))
        return reportFailure(needsStoreError(findCommandPath(words, program).join(' ')));
      return reportFailure(
        new UsageError(
          formatParserError(error),
          `See \`${[PROGRAM, ...findCommandPath(words, program)].join(' ')} --help\`.`,
        ),
      );
    }
    return reportFailure(error);
  }

  function reportFailure(thrown: unknown): number {
    // An interrupted operation may fail with an error of its own. The interruption is reported instead.
    const error: unknown = signal.reason instanceof Interrupted ? signal.reason : thrown;
    const write = isJsonOutput ? stderrWriter.write : stderrWriter.writeMessage;
    write(formatFailure(error, isJsonOutput, getFailureAdvice?.()));
    const errorExitCode = exitCodeForError(error);
    return errorExitCode === 1 ? getFailureExitCode(words) : errorExitCode;
  }
}

/** A command that needs a store and names none uses the configuration of this host, as the archive's units always do. */
async function addHostVariablesIfNoStoreGiven(
  { options }: CommandDefinition,
  parsedCommand: Command,
  environment: Environment,
  warn: (sentence: string) => void,
): Promise<Environment> {
  const isStoreSpecified = ['store', 'api'].some(
    (name) =>
      name in options &&
      (parsedCommand.getOptionValue(name) !== undefined || Boolean(environment[toEnvVariableName(name)])),
  );
  const unitFile = environment['ETCD_KLOSET_UNIT_ENV_FILE'] || undefined;
  if (options['store']?.required !== true || (isStoreSpecified && unitFile === undefined)) return environment;
  const hostVariables = await (
    await import('./host/host-variables.ts')
  ).loadHostVariables(environment, unitFile, warn);
  // Copy the variables to `process.env`, because the storage and HTTP libraries read their credentials and proxies from there.
  Object.assign(process.env, hostVariables);
  return { ...environment, ...hostVariables };
}

async function recallCluster(
  definition: CommandDefinition,
  parsedCommand: Command,
  environment: Environment,
): Promise<RememberedOptions | undefined> {
  const { options } = definition;
  if (!('store' in options && 'cluster' in options)) return undefined;
  const read = (name: string): ReturnType<typeof readGivenOption> =>
    options[name] && readGivenOption(name, options[name], parsedCommand, environment);
  const addressOption = usesApi((name) => read(name)?.source ?? 'default') ? 'api' : 'store';
  const given = (name: string): unknown => read(name === 'store' ? addressOption : name)?.value;
  const { findRememberedOptions } = await import('./remembered/remembered-options.ts');
  const remembered = await findRememberedOptions(definition, given, environment);
  // A key in the environment, such as a temporary one, takes precedence over the remembered file.
  return remembered && environment[toEnvVariableName('apiKey')]
    ? { ...remembered, values: { ...remembered.values, apiKeyFile: undefined } }
    : remembered;
}

/** A team that has only the API's address must not be asked for a store without an explanation. */
function requireStoreIfApiIsUnsupported(
  { name, options }: CommandDefinition,
  parsedCommand: Command,
  environment: Environment,
  remembered: RememberedOptions | undefined,
): void {
  if ('api' in options || options['store']?.required !== true) return;
  const store =
    readGivenOption('store', options['store'], parsedCommand, environment) ?? remembered?.values['store'];
  if (
    store === undefined &&
    (remembered?.values['api'] ?? environment[toEnvVariableName('api')] ?? '') !== ''
  )
    throw needsStoreError(name);
}

/** Prompts go to standard error, so that they are visible when standard output is redirected. */
function createPrompt({ stdin, stderr, signal }: Host): ((question: string) => Promise<string>) | undefined {
  if (stdin?.isTTY !== true || stderr.isTTY !== true) return undefined;
  return async (question) => {
    const lineReader = createInterface({ input: stdin, output: stderr });
    // End of input (^D) counts as an empty answer.
    const endOfInput = new Promise<string>((resolve) => lineReader.once('close', () => resolve('')));
    // readline intercepts ^C during a prompt, so the signal is raised again.
    lineReader.once('SIGINT', () => process.kill(process.pid, 'SIGINT'));
    try {
      return await Promise.race([
        lineReader.question(prepareMessage(question, stderr), { signal }),
        endOfInput,
      ]);
    } finally {
      lineReader.close();
    }
  };
}

/** Whether errors must be printed as JSON. This must also work for a command line that cannot be parsed. */
export function wantsJson(words: readonly string[], environment: Environment): boolean {
  return words.includes('--json') || /^(1|true|yes|on)$/i.test(environment[toEnvVariableName('json')] ?? '');
}

/** Returns the leading words that name a command. */
function findCommandPath([word, ...remainingWords]: readonly string[], parent: Command): string[] {
  const command = parent.commands.find((each) => each.name() === word);
  return command === undefined ? [] : [command.name(), ...findCommandPath(remainingWords, command)];
}

/** Commander's messages start with "error: " and may have a suggestion on a second line. */
function formatParserError({ message }: CommanderError): string {
  return message.replace(/^error: /, '').replace(/\n\(Did you mean (.*)\?\)$/s, ' (did you mean $1?)');
}
