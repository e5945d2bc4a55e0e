/**
 * Scripts in which a zero-width joiner or non-joiner between two letters is part of normal spelling, as in
 * Persian.
 */
const JOINING_SCRIPTS =
  'Arabic Syriac Mongolian Nko Devanagari Bengali Gurmukhi Gujarati Oriya Tamil Telugu Kannada Malayalam Sinhala Khmer Myanmar'
    .split(' ')
    .map((script) => `\\p{Script=${script}}`)
    .join('');
/**
 * Matches legitimate joiners: those in `JOINING_SCRIPTS` and in composite emoji. Any other joiner is just an
 * invisible character.
 */
const JOINER = [
  `(?<=[${JOINING_SCRIPTS}])[\\u200c\\u200d](?=[${JOINING_SCRIPTS}])`,
  '(?<=[\\p{Extended_Pictographic}\\p{Emoji_Modifier}\\ufe0f])\\u200d(?=\\p{Extended_Pictographic})',
].join('|');
/**
 * Matches control characters, and format characters that hide or reorder text, except for legitimate joiners.
 */
const UNSAFE_CHARACTERS = new RegExp(`[\\p{Cc}\\p{Cf}\\u2028\\u2029](?<!${JOINER})`, 'gu');

/** The fast path: nearly all text is printable ASCII. */
const PLAIN_ASCII = /^[\n -~]*$/;

/**
 * Makes text safe to print to a terminal, by replacing control and format characters other than line feeds
 * with JSON escapes. Names and error messages come from clusters, servers and anyone who can write to the
 * store, so they must not be able to move the cursor, change colours or reverse a line. A JSON document keeps
 * its parsed value.
 */
export function escapeForTerminal(text: string): string {
  if (PLAIN_ASCII.test(text)) return text;
  return text.replace(UNSAFE_CHARACTERS, (character) =>
    character === '\n' ? character : escapeCharacter(character),
  );
}

function escapeCharacter(character: string): string {
  const codeUnits = Array.from({ length: character.length }, (_, at) => character.charCodeAt(at));
  return codeUnits.map((unit) => `\\u${unit.toString(16).padStart(4, '0')}`).join('');
}
