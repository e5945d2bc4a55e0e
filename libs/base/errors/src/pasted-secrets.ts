/** Removes the one trailing line ending that `echo` and editors append to a secret. */
export function withoutLineEnding(text: string): string {
  return text.replace(/\r?\n$/, '');
}

const PASTE_MISTAKES: readonly (readonly [RegExp, string])[] = [
  [/^\s/u, 'begins with a space'],
  [/\s$/u, 'ends with a space'],
  [/^(["'`]).*\1$/su, 'is enclosed in quotes'],
  [/[‘’‚“”„«»‹›]/u, 'has typographic quotes'],
  [/[–—−]/u, 'has a long dash'],
  [/(?! )[\p{Zs}]/u, 'contains a no-break space or another unusual space'],
  [/[\p{Cf}\p{Cc}]/u, 'contains invisible characters'],
];

/**
 * Lists likely copy-and-paste mistakes in a secret, such as "ends with a space", to help a user whose secret
 * was rejected. The result does not reveal the letters of the secret.
 */
export function findPasteMistakes(secret: string): string[] {
  return PASTE_MISTAKES.filter(([pattern]) => pattern.test(secret)).map(
    ([, mistakeDescription]) => mistakeDescription,
  );
}
