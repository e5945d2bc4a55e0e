import { runCommand } from '../../e2e/support/command.ts';

/**
 * Finds the `etcd-kloset` commands in the code of a page and returns their arguments. Continued lines are
 * joined.
 */
export function findCommands(markdown: string): string[] {
  const code = [...markdown.matchAll(/```\w*\n([\s\S]*?)```|`([^`\n]+)`/g)].map(
    ([, block, inline]) => block ?? inline!,
  );
  return code.flatMap((each) =>
    each
      .replaceAll(/\\\n\s*/g, ' ')
      .split('\n')
      .map((line) => /^\s*etcd-kloset (?![<\d])([^#]+)/.exec(line)?.[1]?.trim())
      .filter((line) => line !== undefined),
  );
}

const helpTexts = new Map<string, Promise<string>>();

/** Returns the help text of a command. */
export function readHelp(subcommand: readonly string[]): Promise<string> {
  const name = subcommand.join(' ');
  const help = helpTexts.get(name) ?? runHelpCommand(subcommand);
  helpTexts.set(name, help);
  return help;
}

async function runHelpCommand(subcommand: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runCommand([...subcommand, '--help']);
  if (code !== 0) throw new Error(stderr);
  // For an unknown command, the program prints its general help.
  if (!stdout.includes(`etcd-kloset ${subcommand.join(' ')} `)) {
    throw new Error(`there is no command ${subcommand.join(' ')}`);
  }
  return stdout;
}

/** Returns the command name in a line of arguments, such as `keys writer`. */
export function parseSubcommand(line: string): string[] {
  const words = line.split(/\s+/);
  return words.slice(
    0,
    ['clusters', 'config', 'definitions', 'keys', 'locks', 'policy', 'services'].includes(words[0]!) ? 2 : 1,
  );
}
