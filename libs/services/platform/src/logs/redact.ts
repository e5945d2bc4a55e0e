const MAX_DEPTH = 8;

const MAX_ENTRIES = 100;

const MAX_TEXT_LENGTH = 8192;

/**
 * A copy of a value that is safe to log. Fields with secret names and strings that look like secrets are
 * redacted at any depth. This is a safety net, not a licence to log secrets.
 *
 * The copy is plain data of bounded size. Byte arrays are replaced with their length.
 */
export function redact(value: unknown): unknown {
  return redactValue(value, 0, new Set());
}

function redactValue(value: unknown, depth: number, ancestors: Set<object>): unknown {
  if (typeof value === 'string') return truncateText(withoutSecrets(value));
  if (typeof value === 'bigint') return value.toString();
  if (typeof value === 'function' || typeof value === 'symbol') return `[${typeof value}]`;
  if (typeof value !== 'object' || value === null) return value;
  if (ArrayBuffer.isView(value)) return `[${value.byteLength} bytes]`;
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? 'no date' : value.toISOString();
  if (value instanceof URL) return withoutSecrets(value.href);
  if (ancestors.has(value)) return '[itself]';
  if (depth >= MAX_DEPTH) return '[too deep]';

  ancestors.add(value);
  try {
    return redactChildren(value, depth, ancestors);
  } catch {
    // A getter threw. The rest of the line is still logged.
    return '[unreadable]';
  } finally {
    ancestors.delete(value);
  }
}

function redactChildren(value: object, depth: number, ancestors: Set<object>): unknown {
  if (Array.isArray(value) || value instanceof Set) {
    const items = [...(value as Iterable<unknown>)];
    const redactedItems = items.slice(0, MAX_ENTRIES).map((item) => redactValue(item, depth + 1, ancestors));
    return items.length > MAX_ENTRIES
      ? [...redactedItems, `[${items.length - MAX_ENTRIES} more]`]
      : redactedItems;
  }
  const entries: [unknown, unknown][] = value instanceof Map ? [...value] : listEntries(value);
  const redactedFields: Record<string, unknown> = {};
  for (const [key, item] of entries.slice(0, MAX_ENTRIES)) {
    const name =
      typeof key === 'string' ? key : JSON.stringify([redactValue(key, depth + 1, ancestors)]).slice(1, -1);
    redactedFields[withoutSecrets(name)] =
      item !== undefined && isSecretName(name, item) ? REDACTED : redactValue(item, depth + 1, ancestors);
  }
  if (entries.length > MAX_ENTRIES) redactedFields['…'] = `[${entries.length - MAX_ENTRIES} more]`;
  return redactedFields;
}

function truncateText(text: string): string {
  return text.length <= MAX_TEXT_LENGTH
    ? text
    : `${text.slice(0, MAX_TEXT_LENGTH)}… [${text.length - MAX_TEXT_LENGTH} more characters]`;
}

/** The entries of an object, including an error's non-enumerable name, message and cause. */
function listEntries(value: object): [string, unknown][] {
  const entries = Object.entries(value);
  if (!(value instanceof Error)) return entries;
  const nonEnumerableFields: [string, unknown][] = [
    ['name', value.name],
    ['message', value.message],
  ];
  if (value.cause !== undefined) nonEnumerableFields.push(['cause', value.cause]);
  return [...nonEnumerableFields, ...entries.filter(([name]) => name !== 'cause' && name !== 'name')];
}

export const REDACTED = '[redacted]';

/** Field names whose values are always redacted. */
const SECRET =
  /pass(word|phrase|wd)|secret|token|authori[sz]ation|cookie|credential|identity|signature|private|bearer|^auth$/i;

/** Names such as `key`, `writerKey` or `api_keys` are secret unless the value is a number or a boolean. */
const KEY = /(^|[^a-z])keys?$|Keys?$/;

/** Names that only refer to a secret, such as `passwordFile`. */
const SECRET_REFERENCE_NAME = /(File|Folder|Path|Env|Name|Id)$|_(file|folder|path|env|name|id)$/;

function isSecretName(name: string, value: unknown): boolean {
  if (SECRET_REFERENCE_NAME.test(name)) return false;
  if (SECRET.test(name)) return typeof value !== 'boolean';
  return KEY.test(name) && typeof value !== 'number' && typeof value !== 'boolean';
}

/**
 * Patterns of secrets in any text. The first capture group is kept. Each pattern runs in linear time, because
 * texts can be long.
 */
const SECRET_PATTERNS: readonly RegExp[] = [
  // Age identities, writer and maintenance keys, and API keys.
  /AGE-SECRET-KEY-[A-Z0-9-]*/gi,
  /(ETCD-KLOSET-[A-Z]{1,20}-KEY-[0-9]{1,9}:)[A-Za-z0-9_-]+/g,
  /\bek_[A-Za-z0-9_-]{40,}/g,
  // Authorization headers, and `name=value` or `name: value` pairs.
  /((?:Bearer|Basic)\s{1,10})[A-Za-z0-9._~+/=-]{8,}/gi,
  /((?:pass(?:word|phrase|wd)|secret|token|api[-_]?key|access[-_]?key|signature|credential)["']?\s{0,10}[=:]\s{0,10}["']?)[^\s"',;&]+/gi,
  // The password in an address.
  /([a-z][a-z0-9+.-]{0,20}:\/\/[^\s/:@?#]{0,200}:)\S{1,500}(?=@)/gi,
  /-----BEGIN [A-Z ]{0,30}PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z ]{0,30}PRIVATE KEY-----|$)/g,
];

/** Redacts everything in a text that looks like a secret. */
export function withoutSecrets(text: string): string {
  return SECRET_PATTERNS.reduce(
    (redactedText, secretPattern) =>
      redactedText.replace(
        secretPattern,
        (_match, keptPrefix: unknown) => (typeof keptPrefix === 'string' ? keptPrefix : '') + REDACTED,
      ),
    text,
  );
}
