/** Joins names for a sentence. A large cluster can have hundreds, so the list is cut short. */
export function formatNameList(names: readonly string[], maxNames = 10): string {
  const shownNames =
    names.length > maxNames ? [...names.slice(0, maxNames), `${names.length - maxNames} more`] : names;
  return shownNames.length < 2
    ? shownNames.join('')
    : `${shownNames.slice(0, -1).join(', ')} and ${shownNames.at(-1)!}`;
}
