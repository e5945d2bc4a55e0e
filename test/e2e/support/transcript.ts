/* Keeps the output that the manual shows equal to what the program prints. */
import { writeFileSync } from 'node:fs';
import { inRepository, text } from '../../shipping/support/repository.ts';

/** In a page, this stands for omitted lines, or for the omitted end of a line. */
const OMISSION = '…';

/**
 * Expects that every line of the code block after `<!-- transcript: NAME -->` occurs in the output. The block may be an
 * excerpt, and the order is not compared, because load adds progress messages and reorders those of several hosts.
 * With `UPDATE_TRANSCRIPTS=true`, the output replaces a block that is empty or outdated.
 *
 * @param examples maps texts of the test, such as its temporary folder, to those that the page shows instead
 */
export function expectTranscript(
  page: string,
  name: string,
  output: string,
  examples: Readonly<Record<string, string>> = {},
): void {
  const transcript = Object.entries(examples)
    .reduce((result, [actual, example]) => result.replaceAll(actual, example), output)
    .trimEnd();
  const markdown = text(page);
  const pattern = new RegExp(`(?<=<!-- transcript: ${name} -->\n\n\`{3}\\w+\n)[^]*?(?=^\`{3}$)`, 'm');
  const block = pattern.exec(markdown)?.[0];
  if (block === undefined) throw new Error(`${page} has no code block after <!-- transcript: ${name} -->.`);
  const outdatedLines =
    block.trim() === '' ? ['(The block is empty.)'] : listOutdatedLines(block, transcript);
  if (outdatedLines.length === 0) return;
  if (process.env['UPDATE_TRANSCRIPTS'] !== 'true') {
    throw new Error(
      `The transcript "${name}" in ${page} has lines that the program did not print:\n${outdatedLines.join('\n')}\n\n` +
        `Edit them, or run this test with UPDATE_TRANSCRIPTS=true. The output was:\n${transcript}`,
    );
  }
  writeFileSync(
    inRepository(page),
    markdown.replace(pattern, () => `${transcript}\n`),
  );
}

export function listOutdatedLines(block: string, output: string): string[] {
  const printedLines = output.split('\n').map(normalize);
  return block.split('\n').filter((line) => {
    if (line === '') return false;
    return line.endsWith(OMISSION)
      ? !printedLines.some((printedLine) => printedLine.startsWith(normalize(line.slice(0, -1))))
      : !printedLines.includes(normalize(line));
  });
}

/** Removes what differs between runs: ids, times, sizes, counts, the plurals after counts, and the width of columns. */
function normalize(line: string): string {
  return line
    .replaceAll(/\b[\da-f]{8,}\b|(?<=\dz-)[\da-f]+/g, '0')
    .replaceAll(/\b\d+[dhm] \d\d[hms]\b|\b[\d.]+ (?:s|[kMG]?B)\b/g, '0')
    .replaceAll(/\d+(?:[.,]\d+)*/g, '0')
    .replaceAll(/\b0(?: [a-z-]+){1,2}/gi, (countedNoun) => countedNoun.replaceAll(/s\b/g, ''))
    .replaceAll(/\s+/g, ' ')
    .trim();
}
