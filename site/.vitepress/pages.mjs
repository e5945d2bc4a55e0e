import { globSync } from 'node:fs';
import path from 'node:path';

export const ROOT = path.resolve(import.meta.dirname, '../..');
/** The Markdown files that the site shows, as paths from the repository's root. */
export const PAGES = globSync(['*.md', 'docs/**/*.md'], { cwd: ROOT }).sort();
/** The address of the repository on GitHub. Without it, links to source code become plain text. */
export const REPOSITORY_URL = process.env.SITE_REPOSITORY_URL;

/** A folder's README is its index page, as on GitHub. */
export function toSitePath(page) {
  return page.replace(/README\.md$/, 'index.md');
}
