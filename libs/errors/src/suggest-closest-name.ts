/** Returns the name in `known` that the user probably meant by `given`, or undefined if none is close. */
export function suggestClosestName(given: string, known: readonly string[]): string | undefined {
  const wanted = given.toLowerCase();
  // A prefix match comes first, for example `password` for `passwordFile`.
  const longer = known.filter((name) => wanted.length > 2 && name.toLowerCase().startsWith(wanted));
  if (longer.length > 0) return longer[0];
  const maxEdits = Math.max(1, Math.floor(given.length / 3));
  let best: { readonly name: string; readonly edits: number } | undefined;
  for (const name of known) {
    const edits = editDistance(wanted, name.toLowerCase());
    if (edits <= maxEdits && (best === undefined || edits < best.edits)) best = { name, edits };
  }
  return best?.name;
}

/**
 * Counts the insertions, deletions, substitutions and swaps of adjacent letters that turn one string into the
 * other.
 */
function editDistance(one: string, other: string): number {
  const rows: number[][] = [Array.from({ length: other.length + 1 }, (_, index) => index)];
  for (let i = 1; i <= one.length; i += 1) {
    const row = [i];
    for (let j = 1; j <= other.length; j += 1) {
      const isSame = one[i - 1] === other[j - 1];
      const isSwap = i > 1 && j > 1 && one[i - 1] === other[j - 2] && one[i - 2] === other[j - 1];
      row.push(
        Math.min(
          rows[i - 1]![j - 1]! + (isSame ? 0 : 1),
          rows[i - 1]![j]! + 1,
          row[j - 1]! + 1,
          isSwap ? rows[i - 2]![j - 2]! + 1 : Infinity,
        ),
      );
    }
    rows.push(row);
  }
  return rows[one.length]![other.length]!;
}
