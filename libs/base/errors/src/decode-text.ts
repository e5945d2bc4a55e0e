export interface DecodeOptions {
  /**
   * Detect UTF-16 even without a byte-order mark. Default: true. Disable it for passphrases: a passphrase
   * file that opened a store before must keep decoding to the same text.
   */
  readonly guess?: boolean;
}

/**
 * Decodes a text file in UTF-8 or UTF-16, and removes the byte-order mark if there is one.
 * @returns undefined if the bytes are in another encoding, such as a Windows code page
 */
export function decodeText(
  bytes: Uint8Array,
  { guess: detectsUtf16WithoutBom = true }: DecodeOptions = {},
): string | undefined {
  try {
    return new TextDecoder(detectEncoding(bytes, detectsUtf16WithoutBom), { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/**
 * Detects the encoding from the first two bytes. Without a byte-order mark, a zero byte indicates UTF-16,
 * because the files that the project reads start with an ASCII character.
 */
export function detectEncoding(
  [firstByte, secondByte]: Uint8Array,
  detectsUtf16WithoutBom = true,
): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (
    (firstByte === 0xff && secondByte === 0xfe) ||
    (detectsUtf16WithoutBom && firstByte !== 0 && secondByte === 0)
  )
    return 'utf-16le';
  if (
    (firstByte === 0xfe && secondByte === 0xff) ||
    (detectsUtf16WithoutBom && firstByte === 0 && secondByte !== 0)
  )
    return 'utf-16be';
  return 'utf-8';
}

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
