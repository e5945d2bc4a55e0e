import { findTable, foldTable } from './fold-table.ts';
import { wrapLine } from './wrap-line.ts';

interface Widths {
  readonly text: number;
  readonly table: number;
}

const MAX_TEXT_WIDTH = 100;
const MIN_WIDTH = 40;

/** Only tables use more than 100 columns of a wide terminal, unless COLUMNS sets the width. A pipe has no width. */
export function measureTerminal(
  { isTTY, columns }: { readonly isTTY?: boolean; readonly columns?: number },
  environment: NodeJS.ProcessEnv = process.env,
): Widths | undefined {
  if (isTTY !== true) return undefined;
  const requested = Number(environment['COLUMNS']);
  // A pseudo-terminal without a window reports 0 columns.
  const table = Math.max(MIN_WIDTH, requested || columns || MAX_TEXT_WIDTH);
  return { text: requested ? table : Math.min(table, MAX_TEXT_WIDTH), table };
}

/** Lays out messages for a terminal. Lines that fit stay as they are, and no word is cut. */
export function fitText(text: string, widths: Widths): string {
  const lines = text.split('\n');
  const fitted: string[][] = [];
  for (let at = 0; at < lines.length;) {
    const heredocEnd = findHeredocEnd(lines, at);
    if (heredocEnd > at) {
      fitted.push(lines.slice(at, heredocEnd));
      at = heredocEnd;
      continue;
    }
    const table = findTable(lines, at);
    const isAlreadyBroken = lines[at]!.endsWith('\\') || lines[at - 1]?.endsWith('\\') === true;
    if (table !== undefined) fitted.push(foldTable(table, widths.table));
    else fitted.push(isAlreadyBroken ? [lines[at]!] : wrapLine(lines[at]!, widths.text));
    at += table?.lines.length ?? 1;
  }
  return fitted.flat().join('\n');
}

/** A here-document is a command's input, so it must stay as it is. @returns -1 if none begins in this line */
function findHeredocEnd(lines: readonly string[], at: number): number {
  const delimiter = /<<'?([A-Z]+)'?$/.exec(lines[at]!)?.[1];
  return delimiter === undefined
    ? -1
    : lines.findIndex((line, index) => index > at && line.trim() === delimiter);
}
