import {
  findLaterOfferedPoint,
  findOfferedPoint,
  formatShellCommand,
  type NamedPoint,
} from '@etcd-kloset/errors';
import { ClusterNotNamedError, RefusalWithOffer } from './cli-error.ts';
import { type CommandDefinition } from './commands/command.ts';
import { toFlagName } from './options/option.ts';
import { copyCommandLineOptionsExcept } from './options/typed-options.ts';
import { PROGRAM } from './version.ts';

/**
 * Repeats a refused command line with the option, or with each restore point, that the refusal offers.
 *
 * @returns undefined if the error offers none, or the command takes no restore point
 */
export function formatOfferedCommand(
  error: unknown,
  definition: CommandDefinition,
  positional: readonly string[],
  words: readonly string[],
): string | undefined {
  if (error instanceof RefusalWithOffer) {
    const { option, value } = error.offer;
    return formatCommand(definition, words, positional, [toFlagName(option), value], [option]);
  }
  if (error instanceof ClusterNotNamedError && error.clusters.length > 0)
    return error.clusters
      .map((cluster) => formatCommand(definition, words, positional, ['--cluster', cluster], ['cluster']))
      .join('\n');
  const commands = [findOfferedPoint(error), findLaterOfferedPoint(error)].flatMap(
    (point) => (point && formatCommandForPoint(point, definition, positional, words)) ?? [],
  );
  return commands.length === 0 ? undefined : commands.join('\n');
}

/** Formats an indented command line, with those of the user's options that the command also has. */
export function formatCommand(
  { name, options }: Pick<CommandDefinition, 'name' | 'options'>,
  words: readonly string[],
  args: readonly string[],
  flags: readonly string[] = [],
  replaced: readonly string[] = [],
): string {
  const allFlags = [...flags, ...copyCommandLineOptionsExcept(options, words, replaced)];
  const hasDash = args.some((each) => each.startsWith('-'));
  const rest = hasDash ? [...allFlags, '--', ...args] : [...args, ...allFlags];
  return `  ${formatShellCommand([PROGRAM, ...name.split(' '), ...rest])}`;
}

function formatCommandForPoint(
  { snapshot, revision, time }: NamedPoint,
  definition: CommandDefinition,
  positional: readonly string[],
  words: readonly string[],
): string | undefined {
  const { name, options } = definition;
  const [firstArgument] = definition.arguments;
  const format = (
    args: readonly string[],
    flags: readonly string[],
    replaced = ['revision', 'time'],
  ): string => formatCommand(definition, words, args, flags, replaced);
  if (name === 'diff') {
    // The newest write is the likelier one to be refused, and `--time` and `--revision` apply only to the first side.
    const side =
      positional[1] === 'latest'
        ? 1
        : positional.slice(0, 2).findIndex((each) => /^latest(@\d+)?$/.test(each));
    const named = revision === undefined ? snapshot : `${snapshot}@${revision}`;
    return side === -1 ? undefined : format(positional.with(side, named), [], side === 0 ? undefined : []);
  }
  if (firstArgument?.name.includes('SNAPSHOT') !== true || !('revision' in options)) return undefined;
  return format(
    [snapshot, ...positional.slice(1)],
    revision !== undefined ? ['--revision', String(revision)] : time === undefined ? [] : ['--time', time],
  );
}
