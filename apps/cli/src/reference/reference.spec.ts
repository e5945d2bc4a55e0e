import { readFileSync } from 'node:fs';
import { compareWithReleased } from '@etcd-kloset/testing';
import { allCommands } from '../commands/all-commands.ts';
import { findJsonOutputs } from './json-outputs.ts';
import { listFieldPaths } from './json-shape.ts';
import {
  COMMAND_TYPES,
  generateCommandTypes,
  generateCliReferencePage,
  generateJsonPage,
  JSON_PAGE,
  PAGE,
  ROOT,
} from './publish.ts';

const outputs = findJsonOutputs(ROOT);

it('docs/reference/cli.md is up to date (if not, run `npm run generate`)', async () => {
  expect(readFileSync(PAGE, 'utf8')).toBe(await generateCliReferencePage());
});

it('apps/cli/json-output.md is up to date (if not, run `npm run generate`)', async () => {
  expect(readFileSync(JSON_PAGE, 'utf8')).toBe(await generateJsonPage(outputs));
});

it('the types of suggestCommand are up to date (if not, run `npm run generate`)', async () => {
  expect(readFileSync(COMMAND_TYPES, 'utf8')).toBe(await generateCommandTypes());
});

/** Users' scripts rely on these fields. An alias has the output of its command. */
it('the --json output of every command has all fields that were released', () => {
  const lines = allCommands
    .filter(({ options }) => 'json' in options)
    .flatMap(({ name, replacedBy = name }) =>
      (outputs.get(name) ?? outputs.get(replacedBy) ?? []).flatMap(({ shape }) =>
        listFieldPaths(shape).map((field) => `${name} ${field}`),
      ),
    );
  expect(compareWithReleased('command-line-json', lines)).toEqual({ gone: [], toBeAdded: [] });
});
