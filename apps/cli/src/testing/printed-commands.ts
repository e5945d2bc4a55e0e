/* Finds the `etcd-kloset` commands in a text, and checks each with the parser of the command line. */
import { describeError } from '@etcd-kloset/errors';
import { type Command } from 'commander';
import { requireValidDestinationOptions } from '../actions/restore-option-conflicts.ts';
import { allCommands, commandGroups } from '../commands/all-commands.ts';
import { type CommandDefinition } from '../commands/command.ts';
import { listEnvVariableNames, type Options } from '../options/option.ts';
import { listBooleanFlags, normalizeBooleanFlags, resolveOptions } from '../options/resolve-options.ts';
import { buildProgram, CommanderError, isHelpOrVersion } from '../program.ts';
import { requireCompatibleOptions } from '../actions/recover-option-conflicts.ts';

export { allCommands, listEnvVariableNames };

export interface PrintedCommand {
  /** The words after the program's name, as a shell would pass them. */
  readonly words: readonly string[];
  /** Whether it is quoted inside a sentence. Such a command may leave out arguments. */
  readonly isMention: boolean;
}

/** A word that stands for text which is known only at run time, such as an expression in a template. */
export const UNKNOWN_TEXT = '…';

const FIRST_WORDS = [...new Set(allCommands.map(({ name }) => name.split(' ')[0]!))].join('|');
const MENTION = /`(?:sudo \S*\/)?etcd-kloset ([a-z][^`\n]*)`/g;
/** A command begins a line, or follows a colon, `sudo` or a shell operator. */
const COMMAND = new RegExp(
  String.raw`(?:^[ \t]*|(?:(?<!Usage)[:|&;]|(?<!\x60)\bsudo|\b[Rr]un) +)(?:/opt/etcd-kloset/)?etcd-kloset ((?:${FIRST_WORDS})(?: .*)?)$`,
  'gm',
);
const WORD = /(?:\$'(?:[^'\\]|\\.)*'|'[^']*'|"[^"]*"|\\.|[^\s'"\\])+/g;
const END_OF_COMMAND = /^(?:[|&;<>#]|\d>|\()/;

export function findCommands(text: string): PrintedCommand[] {
  const textWithoutContinuations = text.replaceAll(/\\\n\s*/g, ' ');
  return [
    ...Array.from(textWithoutContinuations.matchAll(MENTION), ([, line]) => ({
      words: splitWords(line!),
      isMention: true,
    })),
    ...Array.from(textWithoutContinuations.matchAll(COMMAND), ([, line]) => ({
      words: splitWords(line!),
      isMention: false,
    })),
  ];
}

function splitWords(line: string): string[] {
  const words = Array.from(line.matchAll(WORD), ([word]) => word);
  const commandEndIndex = words.findIndex((word) => END_OF_COMMAND.test(word));
  return words
    .slice(0, commandEndIndex < 0 ? undefined : commandEndIndex)
    .map((word) => word.replaceAll(/\$?'([^']*)'|"([^"]*)"|\\(.)/g, '$1$2$3'));
}

export interface CheckOptions {
  /** Whether the command must also have the options that could come from the environment, such as `--store`. */
  readonly isComplete?: boolean;
}

/**
 * Returns one sentence for each command in the text that the command line would reject.
 *
 * @param text plain text, or a document whose strings are searched
 */
export async function findInvalidCommands(text: unknown, options: CheckOptions = {}): Promise<string[]> {
  const invalidCommandMessages = new Set<string>();
  for (const command of listStrings(text).flatMap(findCommands)) {
    await requireCommandAccepted(command, options).catch((error: unknown) => {
      invalidCommandMessages.add(`etcd-kloset ${command.words.join(' ')}: ${describeError(error)}`);
    });
  }
  return [...invalidCommandMessages];
}

/** Fails the test if a run of the command line has suggested a command that it would reject. */
export async function requireValidSuggestions<Result extends { stdout: string; stderr: string }>(
  words: readonly string[],
  result: Result,
): Promise<Result> {
  // The help shows the syntax of commands, and completion scripts are code.
  if (words.length === 0 || words.some((word) => /^(-h|--help|help|completion)$/.test(word))) return result;
  const outputsWithCommands = [result.stdout, result.stderr].filter((text) => text.includes('etcd-kloset '));
  const invalidCommandMessages = await findInvalidCommands(
    outputsWithCommands.flatMap((text) => text.split('\n')).map(parseIfJson),
  );
  if (invalidCommandMessages.length === 0) return result;
  throw new Error(`\`${words.join(' ')}\` printed invalid commands:\n${invalidCommandMessages.join('\n')}`);
}

function parseIfJson(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return line;
  }
}

function listStrings(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(listStrings) : [];
}

/** The checks that a command makes after parsing, before it opens anything. */
const OPTION_CHECKS: Readonly<Record<string, (invocation: never) => void>> = {
  recover: requireCompatibleOptions,
  restore: requireValidDestinationOptions,
};

async function requireCommandAccepted(
  { words, isMention: isQuotedInSentence }: PrintedCommand,
  { isComplete: enforcesRequiredOptions = false }: CheckOptions,
): Promise<void> {
  const mayOmitArguments =
    isQuotedInSentence || words.some((word) => word.includes(UNKNOWN_TEXT) || word.startsWith('$'));
  if (mayOmitArguments && words[0]! in commandGroups && (words[1] ?? UNKNOWN_TEXT).includes(UNKNOWN_TEXT))
    return;
  const validateParsedCommand = (
    definition: CommandDefinition,
    parsed: Command,
    positional: readonly string[],
  ): Promise<void> => {
    const options = relaxOptions(definition.options, enforcesRequiredOptions && !mayOmitArguments);
    const { values, sourceOf } = resolveOptions(options, parsed, {});
    if (!mayOmitArguments)
      OPTION_CHECKS[definition.name]?.({ options: values, sourceOf, arguments: positional } as never);
    return Promise.resolve();
  };
  const silentOutput = { writeOut: () => undefined, writeErr: () => undefined, columns: 120 };
  const program = buildProgram(validateParsedCommand, silentOutput, words);
  try {
    await program.parseAsync(normalizeBooleanFlags(words, listBooleanFlags(allCommands)), { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    const isMissingArgumentError = /missingArgument/i.test(error.code);
    const isExcessFromPlaceholder =
      error.code === 'commander.excessArguments' && words.includes(UNKNOWN_TEXT);
    if (!isHelpOrVersion(error) && !(mayOmitArguments && isMissingArgumentError) && !isExcessFromPlaceholder)
      throw error;
  }
}

/** Accepts placeholders, such as `TIME` or `$STORE`, as the value of any option. */
function relaxOptions(options: Options, enforcesRequiredOptions: boolean): Options {
  const isPlaceholder = (text: string): boolean => /^[A-Z][A-Z_-]*$|^\$|…/.test(text);
  return Object.fromEntries(
    Object.entries(options).map(([name, option]) => [
      name,
      {
        ...option,
        required: option.required && enforcesRequiredOptions,
        parse: (text: string) => (isPlaceholder(text) ? text : option.parse(text)),
      },
    ]),
  );
}
