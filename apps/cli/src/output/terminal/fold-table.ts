/* Finds the output of `formatTable` in a text, and narrows it without losing a cell. */
import { wrapLine } from './wrap-line.ts';

const HEADER = /^ *[A-Z]+(?: [A-Z]+)*(?: {2,}[A-Z]+(?: [A-Z]+)*)+$/;
/** A last column with less room than this goes below its row. */
const MIN_WRAPPED_COLUMN = 30;

interface Table {
  /** The header and the rows. */
  readonly lines: readonly string[];
  /** The position at which each column begins. */
  readonly starts: readonly number[];
}

/** Returns the table whose header is `lines[at]`. It ends before the first line that does not keep its columns apart. */
export function findTable(lines: readonly string[], at: number): Table | undefined {
  if (!HEADER.test(lines[at]!)) return undefined;
  // Titles can be aligned to either side, so a column can begin anywhere in the gap before its title.
  let candidates = Array.from(lines[at]!.matchAll(/(?<=\S) {2,}/g), ({ index, 0: gap }) =>
    Array.from({ length: gap.length - 1 }, (_, offset) => index + 2 + offset),
  );
  let end = at + 1;
  for (; end < lines.length && /\S {2}|^ /.test(lines[end]!) && !HEADER.test(lines[end]!); end++) {
    const row = lines[end]!;
    const remaining = candidates.map((starts) =>
      starts.filter((start) => !row.slice(start - 2, start).trim()),
    );
    if (remaining.some((starts) => starts.length === 0)) break;
    candidates = remaining;
  }
  return { lines: lines.slice(at, end), starts: [0, ...candidates.map((starts) => starts.at(-1)!)] };
}

/** Wraps the last column, or else moves the columns that do not fit below their rows. */
export function foldTable({ lines, starts }: Table, width: number): string[] {
  if (lines.every((line) => line.length <= width)) return [...lines];
  const lastStart = starts.at(-1)!;
  if (width - lastStart >= MIN_WRAPPED_COLUMN) {
    return lines.flatMap((line) =>
      wrapLine(line.slice(lastStart), width - lastStart).map((part, at) =>
        at === 0 ? line.slice(0, lastStart) + part : ' '.repeat(lastStart) + part,
      ),
    );
  }
  const keptCount = Math.max(
    1,
    starts.findLastIndex((start) => start - 2 <= width),
  );
  const readCell = (line: string, column: number): string =>
    line.slice(starts[column], starts[column + 1]).trim();
  return lines.flatMap((line, row) => {
    const movedCells = starts.flatMap((_, column) =>
      row === 0 || column < keptCount || ['', '-'].includes(readCell(line, column))
        ? []
        : `${readCell(lines[0]!, column).toLowerCase()}: ${readCell(line, column)}`,
    );
    return [
      line.slice(0, starts[keptCount]).trimEnd(),
      ...(movedCells.length === 0 ? [] : wrapLine(`  ${movedCells.join('; ')}`, width)),
    ];
  });
}
