import { toFlagName, toEnvVariableName } from '../options/option.ts';
import { buildProgram } from '../program.ts';
import { allCommands, helpSections, shownCommands } from './all-commands.ts';
import { exportOptions } from './export.ts';

describe('the commands', () => {
  it('are listed in four sections, without the hidden aliases', async () => {
    let help = '';
    const output = { writeOut: (text: string) => (help += text), writeErr: () => undefined, columns: 120 };
    const program = buildProgram(() => Promise.resolve(), output);
    await expect(program.parseAsync(['--help'], { from: 'user' })).rejects.toMatchObject({ exitCode: 0 });
    const parts = help.split(/^(?=\S.*:$)/m).map((part) => {
      const names = part.matchAll(/^ {2}([a-z-]+)(?= .*? {2}\S)/gm);
      return [part.split(':')[0], Array.from(names, ([, name]) => name)] as const;
    });
    const shown = Object.entries(helpSections).map(
      ([part, commands]) => [part, [...new Set(commands.map(({ name }) => name.split(' ')[0]))]] as const,
    );
    expect(parts.filter(([part]) => part! in helpSections)).toEqual(shown);
    expect(shown.map(([part]) => part)).toEqual([
      'Back up and restore',
      'Inspect backups',
      'Maintain the store',
      'Services',
    ]);
    expect(help).not.toMatch(/^ {2}(unpin|stats|moments|config|api-key|definitions) /m);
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
        for (const variable of [name, ...option.aliases].map(toEnvVariableName)) {
          expect(kinds.get(variable) ?? option.kind).toBe(option.kind);
          kinds.set(variable, option.kind);
        }
      }
    }
  });
});
