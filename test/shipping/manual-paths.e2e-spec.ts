import path from 'node:path';
import { text } from './support/repository.ts';

const countWords = (page: string): number => text(page).trim().split(/\s+/).length;
const listLinkedPages = (page: string, markdown: string): string[] =>
  Array.from(markdown.matchAll(/\]\(([^)#]+\.md)/g), ([, target]) => path.join(path.dirname(page), target!));

describe.each(['Protect a fleet', 'Protect one cluster'])('the path "%s"', (heading) => {
  const section = text('docs/README.md').split(`## ${heading}\n`)[1]!.split('\n## ')[0]!;
  const chapters = listLinkedPages('docs/README.md', section);

  it('has fewer than 10,000 words', () => {
    expect(chapters.map(countWords).reduce((a, b) => a + b)).toBeLessThan(10_000);
  });

  it('leads from each chapter to the next', () => {
    for (const [index, chapter] of chapters.entries()) {
      const lastLine = text(chapter).trim().split('\n').at(-1)!;
      expect(listLinkedPages(chapter, lastLine)).toContain(chapters[index + 1] ?? 'docs/README.md');
    }
  });
});

it('Getting started has fewer than 900 words', () => {
  expect(countWords('docs/getting-started.md')).toBeLessThan(900);
});
