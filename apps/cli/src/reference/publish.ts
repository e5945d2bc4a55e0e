/**
 * Writes docs/reference/cli.md.
 *
 *   npx node apps/cli/src/reference/publish.ts
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { format, resolveConfig } from 'prettier';
import { renderCliReference } from './cli-reference.ts';
import { findJsonOutputs, type JsonOutput } from './json-outputs.ts';

export const ROOT = path.resolve(import.meta.dirname, '../../../..');
export const PAGE = path.join(ROOT, 'docs/reference/cli.md');

export async function generatePage(outputs: ReadonlyMap<string, readonly JsonOutput[]>): Promise<string> {
  return format(renderCliReference(outputs), { ...(await resolveConfig(PAGE)), parser: 'markdown' });
}

if (import.meta.main) writeFileSync(PAGE, await generatePage(findJsonOutputs(ROOT)));
