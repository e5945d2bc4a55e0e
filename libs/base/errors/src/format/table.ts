import { escapeForTerminal } from '../escape-control-characters.ts';

interface Column {
  readonly title: string;
  /** Aligns the column to the right, as for numbers. */
  readonly right?: boolean;
}

/** Formats a header line and rows, with columns two spaces apart. */
export function formatTable(columns: readonly Column[], rows: readonly (readonly string[])[]): string {
  const widths = columns.map(({ title }, columnIndex) =>
    Math.max(
      computeDisplayWidth(title),
      ...rows.map((row) => computeDisplayWidth(toSingleLine(row[columnIndex] ?? ''))),
    ),
  );
  const formatRow = (cells: readonly string[]): string =>
    columns
      .map(({ right: isRightAligned = false }, columnIndex) => {
        const cell = toSingleLine(cells[columnIndex] ?? '');
        const padding = ' '.repeat(widths[columnIndex]! - computeDisplayWidth(cell));
        return isRightAligned ? padding + cell : cell + padding;
      })
      .join('  ')
      .trimEnd();
  return [formatRow(columns.map(({ title }) => title)), ...rows.map(formatRow)].join('\n');
}

/** Formats name-value pairs, one per line. Pairs without a value are omitted. */
export function formatFields(
  fields: readonly (readonly [name: string, value: string | undefined])[],
): string {
  const shownFields = fields.filter((field): field is readonly [string, string] => field[1] !== undefined);
  const nameColumnWidth = Math.max(0, ...shownFields.map(([name]) => computeDisplayWidth(name)));
  return shownFields
    .map(([name, text]) => {
      // Continuation lines are indented to the value column, so that they cannot be mistaken for fields.
      const indentedValue = text.replace(/\n\s*/g, `\n${' '.repeat(nameColumnWidth + 4)}`);
      return `  ${name}${' '.repeat(nameColumnWidth - computeDisplayWidth(name))}  ${indentedValue}`;
    })
    .join('\n');
}

/** Keeps a cell on one line, whatever its text contains. */
function toSingleLine(text: string): string {
  return escapeForTerminal(text.replace(/\s*\n\s*/g, ' '));
}

/** Counts code points except zero-width joiners, which is accurate enough for cluster names. */
function computeDisplayWidth(text: string): number {
  return Array.from(text.replace(/[\u200c\u200d]/g, '')).length;
}
