import { allCommands } from '@etcd-kloset/cli/testing';
import { COMMAND_TABLE, EXEMPT_COMMANDS } from './support/exit-codes/command-table.ts';

// The table runs in test/compat, in exit-codes.compat-spec.ts and unmatched-selectors.compat-spec.ts.

it('every command has a row in the table of exit codes', () => {
  const covered = [...Object.keys(COMMAND_TABLE), ...Object.keys(EXEMPT_COMMANDS)];
  expect(covered.sort()).toEqual(allCommands.map(({ name }) => name).sort());
});
