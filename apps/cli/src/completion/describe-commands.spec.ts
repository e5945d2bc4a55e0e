import { shownCommands } from '../commands/all-commands.ts';
import { toFlagName } from '../options/option.ts';
import { listCommandsForCompletion } from './describe-commands.ts';

const commands = listCommandsForCompletion(shownCommands);
const at = (...path: string[]) => commands.find((command) => command.path.join(' ') === path.join(' '))!;

describe('listCommandsForCompletion', () => {
  it('includes every command and flag that the help shows', () => {
    for (const { name, options } of shownCommands) {
      const shown = Object.entries(options).filter(([, { hidden }]) => !hidden);
      const flags = at(...name.split(' ')).flags.map(({ long }) => long);
      expect(flags).toEqual([...shown.map(([key]) => toFlagName(key)), '--help']);
    }
  });

  it('includes command groups with their subcommands', () => {
    expect(at().subcommands.map(({ name }) => name)).toContain('keys');
    expect(at('keys').subcommands.map(({ name }) => name)).toEqual([
      'generate',
      'list',
      'add',
      'remove',
      'rotate',
      'writer',
      'maintenance',
    ]);
  });

  it('describes how to complete option values and arguments', () => {
    expect(at('backup').flags.find(({ long }) => long === '--proof')!.completes).toEqual([
      'all',
      'source',
      'none',
    ]);
    expect(at('backup').flags.find(({ long }) => long === '--json')!.completes).toBeUndefined();
    expect(at('import').completes).toBe('file');
    expect(at('completion').completes).toEqual(['bash', 'zsh', 'fish']);
  });
});
