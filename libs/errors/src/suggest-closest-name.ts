/** Returns the name in `knownNames` that the user probably meant by `givenName`, or undefined if none is close. */
export function suggestClosestName(givenName: string, knownNames: readonly string[]): string | undefined {
  const lowerCaseName = givenName.toLowerCase();
  // A prefix match comes first, for example `password` for `passwordFile`.
  const longerNames = knownNames.filter(
    (name) => lowerCaseName.length > 2 && name.toLowerCase().startsWith(lowerCaseName),
  );
  if (longerNames.length > 0) return longerNames[0];
  const maxEdits = Math.max(1, Math.floor(givenName.length / 3));
  let closestMatch: { readonly name: string; readonly edits: number } | undefined;
  for (const name of knownNames) {
    const edits = computeEditDistance(lowerCaseName, name.toLowerCase());
    if (edits <= maxEdits && (closestMatch === undefined || edits < closestMatch.edits))
      closestMatch = { name, edits };
  }
  return closestMatch?.name;
}

/**
 * Counts the insertions, deletions, substitutions and swaps of adjacent letters that turn one string into the
 * other.
 */
function computeEditDistance(first: string, second: string): number {
  const rows: number[][] = [Array.from({ length: second.length + 1 }, (_, index) => index)];
  for (let i = 1; i <= first.length; i += 1) {
    const row = [i];
    for (let j = 1; j <= second.length; j += 1) {
      const isSame = first[i - 1] === second[j - 1];
      const isSwap = i > 1 && j > 1 && first[i - 1] === second[j - 2] && first[i - 2] === second[j - 1];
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
  return rows[first.length]![second.length]!;
}
