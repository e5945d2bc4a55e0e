/**
 * A value as `JSON.parse` returns it, except that integers beyond 2^53 are bigints. Keys keep the order of
 * Go's encoder, except integer-like keys, which JavaScript always lists first.
 */
export type Json =
  null | boolean | number | bigint | string | readonly Json[] | { readonly [key: string]: Json };
export type JsonObject = Readonly<Record<string, Json>>;

export function isObject(json: Json | undefined): json is JsonObject {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

/** Returns the value at a path, or `undefined` if there is none. */
export function getAtPath(json: Json | undefined, ...path: readonly string[]): Json | undefined {
  let value = json;
  for (const name of path) value = isObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
  return value;
}

/** Returns the string at a path, or an empty string if there is none. */
export function getStringAtPath(json: Json | undefined, ...path: readonly string[]): string {
  const value = getAtPath(json, ...path);
  return typeof value === 'string' ? value : '';
}

/** Looks up an untrusted name, such as `constructor`, without hitting the prototype. */
export function getOwnProperty<Item>(table: Readonly<Record<string, Item>>, name: string): Item | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined;
}

/** Sets a field with an untrusted name. A ConfigMap can have the key `__proto__`. */
export function setField(object: Record<string, Json>, name: string, value: Json): void {
  if (name === '__proto__')
    Object.defineProperty(object, name, { value, enumerable: true, configurable: true, writable: true });
  else object[name] = value;
}

const LONG_NUMBER = /\d{16}/;

/**
 * The nesting limit for parsed JSON. It is far deeper than any real object, and shallow enough that recursive code
 * cannot overflow the stack.
 */
const MAX_DEPTH = 500;

/** @throws SyntaxError if the text is not JSON or is nested too deeply. */
export function parseJson(text: string): Json {
  const json = (LONG_NUMBER.test(text) ? JSON.parse(text, reviveBigInteger) : JSON.parse(text)) as Json;
  // Each level takes two characters.
  if (text.length > 2 * MAX_DEPTH && !isWithinDepth(json, MAX_DEPTH))
    throw new SyntaxError('the JSON is nested too deeply');
  return json;
}

function isWithinDepth(json: Json, maxDepth: number): boolean {
  if (typeof json !== 'object' || json === null) return true;
  return maxDepth > 0 && Object.values(json).every((child) => isWithinDepth(child, maxDepth - 1));
}

function reviveBigInteger(_: string, value: Json, { source }: { source?: string } = {}): Json {
  if (typeof value !== 'number' || Number.isSafeInteger(value) || !/^-?\d+$/.test(source ?? '')) return value;
  return BigInt(source!);
}

/** @param indent The number of spaces per level. With 0, the output is a single line. */
export function toJson(json: Json, indent = 0): string {
  try {
    return JSON.stringify(json, undefined, indent);
  } catch {
    // A replacer makes the call several times slower, and only a bigint needs one.
    return JSON.stringify(json, replaceBigInteger, indent);
  }
}

function replaceBigInteger(_: string, value: Json): unknown {
  return typeof value === 'bigint' ? (JSON as unknown as RawJson).rawJSON(String(value)) : value;
}

/** TypeScript's library does not declare this function yet. */
interface RawJson {
  rawJSON(text: string): unknown;
}
