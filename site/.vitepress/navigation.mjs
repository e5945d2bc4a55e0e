/** Derives the sidebar from the table of contents, docs/README.md. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { PAGES, ROOT, toSitePath } from './pages.mjs';

const read = (page) => readFileSync(path.join(ROOT, page), 'utf8');

/**
 * Each section of the contents is a group. The first link of a list item is a chapter, which keeps the item's number. The
 * item's other links are that chapter's pages, as are the unlisted pages in a folder of the chapter's name.
 */
export function buildSidebar() {
  const contents = read('docs/README.md');
  const unlistedPages = PAGES.filter((page) => !listLinkedPages(contents).includes(page));
  const toEntries = (line) => {
    const [isItem, number = ''] = /^(?:- |(\d+\. ))/.exec(line) ?? [];
    if (!isItem) return [];
    const [chapter, ...pages] = listLinkedPages(line);
    const folder = chapter.replace(/(\/README)?\.md$/, '/');
    const items = [...pages, ...unlistedPages.filter((page) => page.startsWith(folder))].map(toEntry);
    const { text, link } = toEntry(chapter);
    return [{ text: number + text, link, ...(items.length > 0 && { items, collapsed: true }) }];
  };
  return contents
    .split(/^## /m)
    .slice(1)
    .map((section) => {
      const [heading, ...lines] = section.split('\n');
      return { text: heading, items: lines.flatMap(toEntries) };
    });
}

function listLinkedPages(text) {
  const pages = Array.from(text.matchAll(/\]\(([^)#]+\.md)/g), ([, target]) =>
    path.posix.join('docs', target),
  );
  return [...new Set(pages)];
}

function toEntry(page) {
  const title = /^# (.+)$/m.exec(read(page))[1].replaceAll('`', '');
  return { text: title, link: `/${toSitePath(page).replace(/(index)?\.md$/, '')}` };
}
