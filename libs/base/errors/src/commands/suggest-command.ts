import type { CommandArguments, CommandName, CommandOptions } from './command-options.ts';
import { formatShellCommand } from './shell-command.ts';

export const PROGRAM = 'etcd-kloset';

type OptionValue = string | number | boolean | readonly string[] | undefined;

/**
 * Builds a command that a user can paste into a shell. The compiler checks the command, the number of its arguments
 * and its options against the command line's definitions.
 *
 * @param options by their names in camel case, in the order in which they are printed. An undefined option is left out.
 * Write a value that the user must fill in with capitals, such as `STORE`.
 * @example suggestCommand('recover', ['latest'], { ssh: 'cp1,cp2', keyFile: 'identity.txt' })
 */
export function suggestCommand<Name extends CommandName>(
  name: Name,
  positional: CommandArguments[Name],
  options: CommandOptions[Name] = {},
): string {
  const flags = Object.entries(options as Record<string, OptionValue>).flatMap(([key, value]) =>
    toOptionArguments(
      key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`),
      value,
    ),
  );
  const positionalArguments = [...positional].filter((value) => value !== undefined);
  // An argument such as a key can begin with a dash, and would then be read as an option.
  const argumentWords = positionalArguments.some((value) => /^-./s.test(value))
    ? [...flags, '--', ...positionalArguments]
    : [...positionalArguments, ...flags];
  return formatShellCommand([PROGRAM, ...name.split(' '), ...argumentWords]);
}

/** Works on every host of `setup`. The name alone does not, because RHEL's `sudo` does not search /usr/local/bin. */
export const PROGRAM_ON_HOSTS = `/opt/${PROGRAM}/${PROGRAM}`;

/** Turns a result of `suggestCommand` into the command for a host of `setup`. */
export function toHostCommand(command: string): string {
  return `sudo ${PROGRAM_ON_HOSTS}${command.slice(PROGRAM.length)}`;
}

function toOptionArguments(name: string, value: OptionValue): string[] {
  if (value === undefined) return [];
  if (typeof value === 'boolean') return [value ? `--${name}` : `--no-${name}`];
  return [value].flat().flatMap((each) => [`--${name}`, String(each)]);
}
