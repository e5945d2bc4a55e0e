import { isObject, type Json, type JsonObject } from './json.ts';

/**
 * Formats an object like `kubectl get -o yaml`, except for the field order. YAML 1.1 and 1.2 parsers both
 * read it back unchanged, because any string that could be mistaken for a number, time or boolean is quoted.
 * Terminal control characters are escaped.
 */
export function toYaml(object: JsonObject): string {
  return Object.keys(object).length === 0 ? '{}\n' : formatFields(object, '');
}

function formatFields(object: JsonObject, indent: string): string {
  let text = '';
  for (const [name, value] of Object.entries(object))
    text += `${indent}${formatKey(name, indent)}:${formatFieldValue(value, indent)}`;
  return text;
}

/** Formats everything after the colon of a field, including the final newline. */
function formatFieldValue(value: Json, indent: string): string {
  if (isObject(value) && Object.keys(value).length > 0) return `\n${formatFields(value, `${indent}  `)}`;
  // kubectl does not indent the dashes of a list relative to its field.
  if (Array.isArray(value) && value.length > 0) return `\n${formatItems(value as readonly Json[], indent)}`;
  return ` ${formatScalar(value, indent)}\n`;
}

function formatItems(list: readonly Json[], indent: string): string {
  let text = '';
  for (const item of list) {
    const childIndent = `${indent}  `;
    if (isObject(item) && Object.keys(item).length > 0)
      text += `${indent}- ${formatFields(item, childIndent).slice(childIndent.length)}`;
    else if (Array.isArray(item) && item.length > 0)
      text += `${indent}- ${formatItems(item as readonly Json[], childIndent).slice(childIndent.length)}`;
    else text += `${indent}- ${formatScalar(item, indent)}\n`;
  }
  return text;
}

function formatScalar(value: Json, indent: string): string {
  if (typeof value === 'string')
    return fitsLiteralBlock(value) ? formatLiteralBlock(value, `${indent}  `) : formatString(value);
  if (typeof value === 'object' && value !== null) return Array.isArray(value) ? '[]' : '{}';
  return String(value);
}

/** YAML requires the explicit `? key` syntax for longer keys. */
const MAX_SIMPLE_KEY_LENGTH = 1000;

function formatKey(name: string, indent: string): string {
  const text = formatString(name);
  return text.length > MAX_SIMPLE_KEY_LENGTH ? `? ${text}\n${indent}` : text;
}

const CONTROL_CHARACTERS = /[\p{Cc}\p{Cf}\u2028\u2029\ufffe\uffff]/gu;
/** Matches the start of a string unless that is a YAML indicator. */
const PLAIN_START = /^(?!---|\.\.\.)(?:[\p{L}\p{N}_./$(;^\\+]|-\S)/u;
/** Finds what a plain string cannot contain: control characters, white space other than inner spaces, `: ` and ` #`. */
const NOT_PLAIN = /[\p{Cc}\p{Cf}\ufffe\uffff]|[^\S ]|:(?: |$)| (?:#|$)/u;
/** Most strings have only these characters. Testing for them is several times faster than `NOT_PLAIN`. */
const HARMLESS = /^[\w./+=-]*$/;
const WORD = /^(?:y|n|yes|no|on|off|true|false|null|[-+]?\.(?:inf|nan|_*))$/i;
const NUMBER =
  /^[-+]?(?:0[xob][\da-f_]*|[\d_,]*\.?[\d_]*(?:e[-+]?[\d_]*)?|[\d_]+(?::[\d_]+)+(?:\.[\d_]*)?)$/i;
const TIME = /^\d{4}-\d\d?-\d\d?/;

function formatString(value: string): string {
  const isPlain =
    PLAIN_START.test(value) &&
    (HARMLESS.test(value) || !NOT_PLAIN.test(value)) &&
    !WORD.test(value) &&
    !(NUMBER.test(value) && /\d/.test(value)) &&
    !TIME.test(value);
  return isPlain
    ? value
    : JSON.stringify(value.toWellFormed()).replaceAll(CONTROL_CHARACTERS, escapeCharacter);
}

function escapeCharacter(character: string): string {
  const codePointHex = character.codePointAt(0)!.toString(16);
  return codePointHex.length > 4
    ? `\\U${codePointHex.padStart(8, '0')}`
    : `\\u${codePointHex.padStart(4, '0')}`;
}

/** Whether a multi-line string can be written as a literal block. */
function fitsLiteralBlock(text: string): boolean {
  return (
    /^\S/.test(text) &&
    text.includes('\n') &&
    !/^[ \t]+$/.test(text.slice(text.lastIndexOf('\n') + 1)) &&
    !INVISIBLE_CHARACTERS.test(text)
  );
}

const INVISIBLE_CHARACTERS = /[^\P{Cc}\n\t]|[\p{Cf}\p{Cs}\u2028\u2029\ufffe\uffff]/u;

function formatLiteralBlock(text: string, indent: string): string {
  const blockHeader = text.endsWith('\n\n') ? '|+' : text.endsWith('\n') ? '|' : '|-';
  const lines = text.endsWith('\n') ? text.slice(0, -1) : text;
  return `${blockHeader}\n${indent}${lines.replaceAll(/\n(?=[^\n])/g, `\n${indent}`)}`;
}
