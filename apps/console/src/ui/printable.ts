import { formatCount } from './format.ts';

/**
 * Invisible characters, and characters that change how the surrounding text is displayed, such as
 * right-to-left marks.
 */
const INVISIBLE_CHARACTERS = /[^\P{C}\n\t]|[\u2028\u2029]/gu;

/** Makes invisible characters visible. A right-to-left mark becomes `\u{202e}`. */
export function escapeInvisibleCharacters(text: string): string {
  return text.replace(INVISIBLE_CHARACTERS, (character) => `\\u{${character.codePointAt(0)!.toString(16)}}`);
}

/** An etcd key as the API returns it: plain text, or base64 if it is not UTF-8. */
export interface Key {
  readonly text: string;
  readonly base64: boolean;
}

export function toKey(text: string | undefined, base64: string | undefined): Key {
  return text === undefined ? { text: base64!, base64: true } : { text, base64: false };
}

/** The API refuses longer keys in a request. */
const MAX_KEY_LENGTH = 1000;

export function isKeyTooLongForApi({ text }: Key): boolean {
  return text.length > MAX_KEY_LENGTH;
}

/** The API builds no manifest for a binary key or a very long one. Kubernetes writes neither. */
export function canBeInManifest(key: Key): boolean {
  return !key.base64 && !isKeyTooLongForApi(key);
}

const MAX_KEY_CHARACTERS = 300;

/** Formats a key on one line. Binary bytes are written as `\xff`, as in the CLI, and a very long key is shortened. */
export function formatKey({ text, base64: isBase64 }: Key): string {
  const escapedKey = isBase64
    ? atob(text).replaceAll(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`)
    : escapeInvisibleCharacters(text).replaceAll('\n', '\\n').replaceAll('\t', '\\t');
  if (escapedKey.length <= MAX_KEY_CHARACTERS) return escapedKey;
  return `${escapedKey.slice(0, MAX_KEY_CHARACTERS).toWellFormed()}… (${formatCount(escapedKey.length)} characters)`;
}

/** Names a Kubernetes resource as kubectl does, such as `deployments.apps`. Other keys have no resource. */
export function formatResource(resource?: string | null, group?: string | null): string {
  if (!resource) return 'other keys';
  return group ? `${resource}.${group}` : resource;
}

/** A browser needs seconds to lay out a megabyte of text, so only this much is shown at first. */
const SHOWN_CHARACTERS = 100_000;

/** Returns the start of a long text. It cuts at a line break if there is one nearby. */
export function truncateText(text: string, maxLength = SHOWN_CHARACTERS): string {
  if (text.length <= maxLength) return text;
  const lastLineBreakIndex = text.lastIndexOf('\n', maxLength);
  return text
    .slice(0, lastLineBreakIndex > maxLength / 2 ? lastLineBreakIndex + 1 : maxLength)
    .toWellFormed();
}
