/** Alerts reach chat rooms and pagers, so they name only the first folder of a prefix. A deeper one can be a token. */
export function listTopFolders(prefixes: readonly string[]): string[] {
  return [...new Set(prefixes.map((prefix) => /^\/*[^/]+\//.exec(prefix)?.[0] ?? prefix))];
}
