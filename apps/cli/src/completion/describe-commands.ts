import { commandGroups } from '../commands/all-commands.ts';
import { type CommandDefinition } from '../commands/command.ts';
import { toFlagName, type Completion, type Option } from '../options/option.ts';

export interface CompletedFlag {
  readonly long: string;
  readonly short: string | undefined;
  readonly about: string;
  /** Undefined for a flag that takes no value. */
  readonly completes: Completion | undefined;
}

/** A command as the completion scripts need it. A group has only subcommands. */
export interface CompletedCommand {
  /** The words of the command's name, such as `['keys', 'add']` for `keys add`. */
  readonly path: readonly string[];
  readonly about: string;
  readonly flags: readonly CompletedFlag[];
  readonly subcommands: readonly { readonly name: string; readonly about: string }[];
  /** How to complete the command's arguments. */
  readonly completes: Completion;
}

const HELP: CompletedFlag = { long: '--help', short: '-h', about: 'print the help', completes: undefined };
const VERSION: CompletedFlag = {
  long: '--version',
  short: '-V',
  about: 'print the version',
  completes: undefined,
};

/** Lists all commands and groups. The program itself has an empty path. */
export function listCommandsForCompletion(definitions: readonly CommandDefinition[]): CompletedCommand[] {
  const groupNames = Object.keys(commandGroups);
  // A group is listed at the position of its first command.
  const topLevelCommands = new Map(
    definitions.map(({ name, about }) => {
      const [firstWord] = name.split(' ');
      return [firstWord!, { name: firstWord!, about: commandGroups[firstWord!] ?? about }];
    }),
  );
  return [
    {
      path: [],
      about: '',
      flags: [HELP, VERSION],
      subcommands: [...topLevelCommands.values()],
      completes: 'nothing',
    },
    ...groupNames.map((group): CompletedCommand => ({
      path: [group],
      about: commandGroups[group]!,
      flags: [HELP],
      subcommands: definitions
        .filter(({ name }) => name.startsWith(`${group} `))
        .map(({ name, about }) => ({ name: name.slice(group.length + 1), about })),
      completes: 'nothing',
    })),
    ...definitions.map((definition): CompletedCommand => ({
      path: definition.name.split(' '),
      about: definition.about,
      flags: [
        ...Object.entries(definition.options)
          .filter(([, { hidden }]) => !hidden)
          .map(([name, option]) => toCompletionFlag(name, option)),
        HELP,
      ],
      subcommands: [],
      completes: definition.arguments[0]?.completes ?? 'nothing',
    })),
  ];
}

function toCompletionFlag(
  name: string,
  { letter, about, kind, completes: valueCompletion }: Option<unknown>,
): CompletedFlag {
  return {
    long: toFlagName(name),
    short: letter === undefined ? undefined : `-${letter}`,
    about,
    completes: kind === 'flag' ? undefined : valueCompletion,
  };
}
