import { formatTable } from '@etcd-kloset/errors';

export { formatFields, formatTable } from '@etcd-kloset/errors';

type Column = Parameters<typeof formatTable>[0][number];

/**
 * Omits as many of the optional columns as a terminal needs.
 *
 * @param optionalTitles the least important column comes first
 * @param width undefined for a file or a pipe, which gets all columns
 */
export function formatTableWithin(
  width: number | undefined,
  optionalTitles: readonly string[],
  columns: readonly Column[],
  rows: readonly (readonly string[])[],
): string {
  const table = formatTable(columns, rows);
  const [title, ...otherTitles] = optionalTitles;
  if (width === undefined || title === undefined || table.split('\n').every((line) => line.length <= width))
    return table;
  const isKept = (_: unknown, at: number): boolean => columns[at]!.title !== title;
  return formatTableWithin(
    width,
    otherTitles,
    columns.filter(isKept),
    rows.map((row) => row.filter(isKept)),
  );
}
