/** What nobody sees, or what changes how the rest is seen: marks for right-to-left, and what a terminal obeys. */
const HIDDEN = /[^\P{C}\n\t]|[\u2028\u2029]/gu;

/** Text as it is, but that each character is seen: a mark for right-to-left is `\u{202e}`. */
export function visible(text: string): string {
  return text.replace(HIDDEN, (character) => `\\u{${character.codePointAt(0)!.toString(16)}}`);
}

/** A key of etcd as answers have it: `text`, or base64 where it is no UTF-8. */
export interface Key {
  readonly text: string;
  readonly base64: boolean;
}

export function keyOf(text: string | undefined, base64: string | undefined): Key {
  return text === undefined ? { text: base64!, base64: true } : { text, base64: false };
}

/** A key in one line for people; bytes that are no text are `\xff`, as the command line writes them. */
export function nameOf({ text, base64 }: Key): string {
  if (!base64) return visible(text).replaceAll('\n', '\\n').replaceAll('\t', '\\t');
  return atob(text).replaceAll(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
}

/** So much is shown at once: a browser takes seconds for a megabyte. */
const SHOWN_CHARACTERS = 100_000;

/** The beginning of a long text, up to the end of a line where one is near. */
export function beginningOf(text: string, most = SHOWN_CHARACTERS): string {
  if (text.length <= most) return text;
  const line = text.lastIndexOf('\n', most);
  return text.slice(0, line > most / 2 ? line + 1 : most).toWellFormed();
}
