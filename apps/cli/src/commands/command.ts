import { type Readable } from 'node:stream';
import { type Completion, type Options, type OptionValues } from '../options/option.ts';
import { type ResolvedOptions } from '../options/resolve-options.ts';
import { type Report } from '../output/report.ts';

/** The exit codes that a command returns. `exit-codes.ts` explains them. */
export type ExitCode = 0 | 1 | 2 | 3 | 4 | 5;

export interface Argument {
  readonly name: string;
  readonly about: string;
  readonly completes: Completion;
}

interface Example {
  readonly what: string;
  /** The command line, without the program name. */
  readonly line: string;
}

/** Everything that a running command receives. */
export interface Invocation<O extends Options> {
  readonly options: OptionValues<O>;
  readonly sourceOf: ResolvedOptions<O>['sourceOf'];
  readonly arguments: readonly string[];
  /** The raw command line after the program name. */
  readonly words: readonly string[];
  readonly report: Report;
  /** Prompts the user. Undefined when the program does not run in a terminal. */
  readonly ask: ((question: string) => Promise<string>) | undefined;
  /** Standard input, if it is a pipe or a file. */
  readonly input?: Readable | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Aborted on SIGINT, SIGTERM or SIGHUP. */
  readonly signal: AbortSignal;
}

export type Action<O extends Options> = (invocation: Invocation<O>) => Promise<ExitCode>;

/**
 * Describes a command for the parser, the help and shell completion. The implementation is loaded only when
 * the command runs, so that the program starts quickly.
 */
export interface CommandDefinition<O extends Options = Options> {
  /** The command's full name, such as `backup` or `keys add`. */
  readonly name: string;
  readonly about: string;
  /** Further paragraphs for the command's own help, separated by empty lines. */
  readonly details?: string;
  readonly arguments: readonly Argument[];
  readonly options: O;
  readonly examples: readonly Example[];
  /** The exit code for a failure, in commands such as `diff` where 1 is a regular result. Default: 1. */
  readonly failureExitCode?: 2;
  readonly load: () => Promise<Action<O>>;
}

/**
 * Checks that a definition's action matches its options, then erases their type so that all commands fit one
 * list.
 */
export function defineCommand<const O extends Options>(definition: CommandDefinition<O>): CommandDefinition {
  return definition as unknown as CommandDefinition;
}
