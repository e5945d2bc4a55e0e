/** Returns the name in `knownNames` that the user probably meant by `givenName`, or undefined if none is close. */
export function suggestClosestName(givenName: string, knownNames: readonly string[]): string | undefined {
  const lowerCaseName = givenName.toLowerCase();
  // A prefix match comes first, for example `password` for `passwordFile`.
  const prefixMatches = knownNames.filter(
    (name) => lowerCaseName.length > 2 && name.toLowerCase().startsWith(lowerCaseName),
  );
  if (prefixMatches.length > 0) return prefixMatches[0];
  const maxEdits = Math.max(1, Math.floor(givenName.length / 3));
  let closestMatch: { readonly name: string; readonly edits: number } | undefined;
  for (const name of knownNames) {
    const editDistance = computeEditDistance(lowerCaseName, name.toLowerCase());
    if (editDistance <= maxEdits && (closestMatch === undefined || editDistance < closestMatch.edits))
      closestMatch = { name, edits: editDistance };
  }
  return closestMatch?.name;
}

/**
 * Counts the insertions, deletions, substitutions and swaps of adjacent letters that turn one string into the
 * other.
 */
function computeEditDistance(first: string, second: string): number {
  const distanceMatrix: number[][] = [Array.from({ length: second.length + 1 }, (_, index) => index)];
  for (let i = 1; i <= first.length; i += 1) {
    const row = [i];
    for (let j = 1; j <= second.length; j += 1) {
      const isSame = first[i - 1] === second[j - 1];
      const isSwap = i > 1 && j > 1 && first[i - 1] === second[j - 2] && first[i - 2] === second[j - 1];
      row.push(
        Math.min(
          distanceMatrix[i - 1]![j - 1]! + (isSame ? 0 : 1),
          distanceMatrix[i - 1]![j]! + 1,
          row[j - 1]! + 1,
          isSwap ? distanceMatrix[i - 2]![j - 2]! + 1 : Infinity,
        ),
      );
    }
    distanceMatrix.push(row);
  }
  return distanceMatrix[first.length]![second.length]!;
}
