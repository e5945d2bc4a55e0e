import { compareWithReleased } from '@etcd-kloset/testing';
import { toFlagName, listEnvVariableNames } from '../options/option.ts';
import { allCommands } from './all-commands.ts';
import { type Argument } from './command.ts';

/** Returns the usage line with all arguments, and one for each optional argument that is left out. */
function usageForms(name: string, given: readonly Argument[]): readonly string[] {
  const form = [name, ...given.map((argument) => argument.name)].join(' ');
  return given.at(-1)?.name.startsWith('[') === true
    ? [form, ...usageForms(name, given.slice(0, -1))]
    : [form];
}

/** Flags that were released with one value and are repeatable today. Commands that give them once keep working. */
const MADE_REPEATABLE = [
  'api-key --role VALUE (required)',
  'services api-key --role VALUE (required)',
  'export --namespace VALUE',
  'export -n VALUE',
];

/** Forms whose first argument was required in a release, and is optional today. */
const MADE_OPTIONAL = ['restore SNAPSHOT', 'restore SNAPSHOT [PREFIX]'];

/** Forms whose argument has another name in today's help. Nobody types that name. */
const RENAMED_ARGUMENTS = [{ released: 'revert [INCIDENT]', current: 'revert [CHANGE]' }];

/** Users' scripts and systemd units rely on these names. */
it('the command line has every command, argument, flag and variable that was released', () => {
  const lines = allCommands.flatMap(({ name, arguments: given, options }) => [
    ...usageForms(name, given),
    ...Object.entries(options).flatMap(([key, option]) => {
      const { kind, letter, required, aliases } = option;
      const value = kind === 'flag' ? '' : kind === 'list' ? ' VALUE …' : ' VALUE';
      return [
        ...[key, ...aliases].map(
          (each) => `${name} ${toFlagName(each)}${value}${required ? ' (required)' : ''}`,
        ),
        ...(letter === undefined ? [] : [`${name} -${letter}${value}`]),
        ...listEnvVariableNames(key, option).map((variable) => `${name} ${variable}=`),
      ];
    }),
  ]);
  lines.push(...MADE_REPEATABLE.filter((line) => lines.includes(line.replace('VALUE', 'VALUE …'))));
  lines.push(...MADE_OPTIONAL.filter((line) => lines.includes(line.replace('SNAPSHOT', '[SNAPSHOT]'))));
  lines.push(
    ...RENAMED_ARGUMENTS.flatMap(({ released, current }) => (lines.includes(current) ? released : [])),
  );
  expect(compareWithReleased('command-line', lines)).toEqual({ gone: [], toBeAdded: [] });
});
