import { escapeForTerminal } from '../escape-control-characters.ts';

/** Joins words into a command that can be pasted into a shell, quoting words with special characters. */
export function formatShellCommand(words: readonly string[]): string {
  return words.map(quoteWord).join(' ');
}

function quoteWord(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word;
  return hasControlCharacters(word)
    ? `$'${Array.from(word, escapeForDollarQuotes).join('')}'`
    : `'${word.replaceAll("'", `'\\''`)}'`;
}

/** Whether the text has a newline or a terminal control character, which must be escaped. */
function hasControlCharacters(text: string): boolean {
  return text.includes('\n') || escapeForTerminal(text) !== text;
}

/**
 * Escapes UTF-8 bytes in octal, the only form that bash, zsh, ksh and POSIX read alike whatever character
 * follows.
 */
function escapeForDollarQuotes(character: string): string {
  if (character === "'" || character === '\\') return `\\${character}`;
  if (!hasControlCharacters(character)) return character;
  return Array.from(
    new TextEncoder().encode(character),
    (byte) => `\\${byte.toString(8).padStart(3, '0')}`,
  ).join('');
}
