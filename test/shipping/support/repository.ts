import { readFileSync } from 'node:fs';
import path from 'node:path';

export const ROOT = path.resolve(import.meta.dirname, '../../..');

export function inRepository(...names: string[]): string {
  return path.join(ROOT, ...names);
}

/** Reads a file of the repository. */
export function text(...names: string[]): string {
  return readFileSync(inRepository(...names), 'utf8');
}

/** The shell blocks of a page of the manual. */
export function listShellBlocks(page: string): string[] {
  return Array.from(text(page).matchAll(/^```sh\n([^]*?)^```$/gm), ([, block]) => block!);
}

export const { version: PRODUCT_VERSION } = JSON.parse(text('package.json')) as { version: string };
