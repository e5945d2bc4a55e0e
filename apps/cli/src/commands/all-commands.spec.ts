import { toFlagName, toEnvVariableName } from '../options/option.ts';
import { buildProgram } from '../program.ts';
import { allCommands, helpSections, shownCommands } from './all-commands.ts';
import { exportOptions } from './export.ts';

/** Returns the sections of `etcd-kloset --help` that list commands, each with its heading. */
async function printCommandSections(columns: number): Promise<string[]> {
  let help = '';
  const output = { writeOut: (text: string) => (help += text), writeErr: () => undefined, columns };
  const program = buildProgram(() => Promise.resolve(), output);
  await expect(program.parseAsync(['--help'], { from: 'user' })).rejects.toMatchObject({ exitCode: 0 });
  return help.split('\n\n').filter((section) => /^.*commands.*:\n/i.test(section));
}

describe('the commands', () => {
  it('are listed by how often an operator types them', async () => {
    const sections = (await printCommandSections(100)).map((section) => [
      section.split(':')[0],
      section.match(/(?<=^ {2})[a-z-]+/gm)!.join(' '),
    ]);
    expect(sections).toEqual([
      ['Main commands', 'setup status snapshots restore-points backup revert recover restore confirm drill'],
      ['Commands that inspect a backup', 'show ls get find export diff log'],
      ['Occasional commands', 'write-back import pin repair audit policy keys clusters services'],
      ['Commands that setup and the services run for you', 'init join follow copy check forget prune locks'],
    ]);
  });

  it('have one line each in 100 columns, and the main ones in 80', async () => {
    const continuationLine = /^ {3,}\S/m;
    expect((await printCommandSections(100)).join('\n')).not.toMatch(continuationLine);
    expect((await printCommandSections(80))[0]).not.toMatch(continuationLine);
  });

  it('are all in a section, except the internal ones and `completion`', () => {
    const listed = Object.values(helpSections).flat();
    const unlisted = allCommands.filter((each) => !listed.includes(each));
    expect(unlisted.map(({ name }) => name)).toEqual([
      'completion',
      'recover-agent',
      'rehearsal-sandbox',
      'setup-agent',
      'run-unit',
      'restore-job',
    ]);
  });

  it("accept etcdctl's flags and variables for the etcd connection", () => {
    const backup = allCommands.find(({ name }) => name === 'backup')!;
    for (const name of ['endpoints', 'cacert', 'cert', 'key', 'user', 'password']) {
      const option = backup.options[name]!;
      const ofV2 = name === 'endpoints' ? ['ETCDCTL_ENDPOINT', 'ETCDCTL_PEERS'] : [];
      expect([toFlagName(name), ...option.alsoEnv]).toEqual([
        `--${name}`,
        `ETCDCTL_${name.toUpperCase()}`,
        ...ofV2,
      ]);
    }
  });

  it.each(allCommands)('$name has examples that use only its own options', ({ name, options, examples }) => {
    expect(examples.length).toBeGreaterThan(0);
    const flags = new Set(Object.keys(options).map(toFlagName));
    for (const { line } of examples) {
      if (shownCommands.some((command) => command.name === name)) expect(line.startsWith(name)).toBe(true);
      for (const [flag] of line.matchAll(/--[a-z-]+/g)) expect(flags).toContain(flag);
    }
  });

  const isWithoutKey = (name: string): boolean =>
    ['check', 'copy', 'recover', 'setup', 'run-unit'].includes(name);

  it.each(allCommands.filter(({ options, name }) => 'identityFile' in options && !isWithoutKey(name)))(
    '$name has examples that name a store and a key',
    ({ examples }) => {
      for (const { line } of examples) {
        expect(line).toMatch(/--store \S+/);
        expect(line).toMatch(/--(key|passphrase)-file \S+/);
      }
    },
  );

  it('use each environment variable for one kind of option only', () => {
    const kinds = new Map<string, string>();
    for (const { options } of allCommands) {
      for (const [name, option] of Object.entries(options)) {
        // `export` takes several namespaces, and one namespace means the same as in the other commands.
        if (option.commandLineOnly || (options === exportOptions && name === 'namespace')) continue;
        const variable = toEnvVariableName(name);
        expect(kinds.get(variable) ?? option.kind).toBe(option.kind);
        kinds.set(variable, option.kind);
      }
    }
  });
});
