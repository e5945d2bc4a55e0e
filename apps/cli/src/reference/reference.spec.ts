import { readFileSync } from 'node:fs';
import { findJsonOutputs } from './json-outputs.ts';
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
