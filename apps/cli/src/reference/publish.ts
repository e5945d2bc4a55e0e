/**
 * Writes docs/reference/cli.md, apps/cli/json-output.md, and the types of `suggestCommand`.
 *
 *   npm run generate
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { format, resolveConfig } from 'prettier';
import { renderCliReference } from './cli-reference.ts';
import { renderCommandTypes } from './command-types.ts';
import { findJsonOutputs, type JsonOutput } from './json-outputs.ts';
import { renderJsonReference } from './json-reference.ts';

export const ROOT = path.resolve(import.meta.dirname, '../../../..');
export const PAGE = path.join(ROOT, 'docs/reference/cli.md');
export const JSON_PAGE = path.join(ROOT, 'apps/cli/json-output.md');
export const COMMAND_TYPES = path.join(ROOT, 'libs/base/errors/src/commands/command-options.ts');

export async function generateCliReferencePage(): Promise<string> {
  return format(renderCliReference(), { ...(await resolveConfig(PAGE)), parser: 'markdown' });
}

export async function generateJsonPage(outputs: ReadonlyMap<string, readonly JsonOutput[]>): Promise<string> {
  return format(renderJsonReference(outputs), { ...(await resolveConfig(JSON_PAGE)), parser: 'markdown' });
}

export async function generateCommandTypes(): Promise<string> {
  return format(renderCommandTypes(), { ...(await resolveConfig(COMMAND_TYPES)), parser: 'typescript' });
}

if (import.meta.main) {
  writeFileSync(COMMAND_TYPES, await generateCommandTypes());
  writeFileSync(PAGE, await generateCliReferencePage());
  writeFileSync(JSON_PAGE, await generateJsonPage(findJsonOutputs(ROOT)));
}
