import { getUtcOffsetMs, parseDuration, parseFutureTime, parsePastTime } from '@etcd-kloset/timing';

/**
 * Parsers for option values. Each throws an Error whose message continues a sentence that starts with the
 * option and its value.
 */

export { parseDuration as duration, parseFutureTime as futureTime, parsePastTime as pastTime };

/** Zero needs no unit. */
export function parseDurationOrZero(text: string): number {
  return text === '0' ? 0 : parseDuration(text);
}

export function parsePositiveDuration(text: string): number {
  const durationMs = parseDuration(text);
  if (durationMs < 1) throw new Error('is not a duration greater than zero');
  return durationMs;
}

/** Parses a positive duration that does not exceed the limit of `setTimeout`, about 24 days. */
export function parseTimeout(text: string): number {
  const timeoutMs = parseDuration(text);
  if (timeoutMs < 1 || timeoutMs > 2_147_483_647) throw new Error('is not a duration between 1ms and 24d');
  return timeoutMs;
}

export function parseTimeZone(text: string): string {
  try {
    getUtcOffsetMs(0, text);
    return text;
  } catch (cause) {
    throw new Error('is not a time zone, such as UTC, Europe/Berlin or +08:00', { cause });
  }
}

export function parseWholeNumber(text: string): number {
  const number = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(number)) throw new Error('is not a whole number');
  return number;
}

export function parsePositiveInteger(text: string): number {
  const number = parseWholeNumber(text);
  if (number === 0) throw new Error('is not a number greater than zero');
  return number;
}

/** Parses an etcd revision. It accepts the thousands separators with which revisions are printed. */
export function parseRevisionNumber(text: string): number {
  return parsePositiveInteger(/^\d{1,3}(,\d{3})+$/.test(text) ? text.replaceAll(',', '') : text);
}

/** Parses how many snapshots to keep. As in restic, -1 or `unlimited` keeps all. */
export function parseKeepCount(text: string): number {
  if (text === '-1' || text === 'unlimited') return -1;
  const count = Number(text);
  if (/^\d{1,9}$/.test(text)) return count;
  throw new Error('is not a number of snapshots to keep, or -1 for all');
}

/**
 * Parses `key=value`. The key follows the rules for Kubernetes label keys, and the value is any printable
 * text.
 */
export function parseLabel(text: string): readonly [key: string, value: string] {
  const separatorIndex = text.indexOf('=');
  const key = text.slice(0, separatorIndex);
  const value = text.slice(separatorIndex + 1);
  if (separatorIndex < 1) throw new Error('is not KEY=VALUE');
  if (!/^[A-Za-z0-9]([A-Za-z0-9._/-]{0,251}[A-Za-z0-9])?$/.test(key)) {
    throw new Error(
      'has a key that is not made of letters, digits, ".", "_", "/" and "-", with a letter or a digit at both ends',
    );
  }
  if (value.length > 1024 || /[\p{Cc}]/u.test(value) || !value.isWellFormed()) {
    throw new Error('has a value that is too long or not printable');
  }
  return [key, value];
}

/** A cluster name is any printable text on one line. */
export function parseClusterName(text: string): string {
  if (text === '') throw new Error('is empty');
  if (text.length > 253 || text.trim() !== text || /[\p{Cc}]/u.test(text) || !text.isWellFormed()) {
    throw new Error(
      'is not a valid name: use up to 253 printable characters, without leading or trailing spaces',
    );
  }
  return text;
}

/**
 * Parses 32 hex digits. Spaces, dashes and upper case are accepted, because the id may be copied from paper.
 */
export function parseStoreId(text: string): string {
  const id = text.replace(/[\s-]/g, '').toLowerCase();
  if (!/^[0-9a-f]{32}$/.test(id)) throw new Error('is not a store id of 32 hex digits');
  return id;
}

/** Returns the API's base address. The manual's `KLOSET_API` ends with `/v1`, so that suffix is accepted too. */
export function parseApiUrl(text: string): string {
  const url = URL.parse(text);
  if (url === null || !['http:', 'https:'].includes(url.protocol))
    throw new Error('is not an address such as https://backups.example.net');
  if (url.username + url.password + url.search + url.hash !== '')
    throw new Error('must not contain a user, a password or parameters');
  return url.origin + url.pathname.replace(/(\/v1)?\/*$/, '');
}

export function parseScope(text: string): string {
  if (!/^((helm|flux)\/[^/]+|argocd|namespace|cluster)\/[^/]+$/.test(text))
    throw new Error(
      'is not helm/NAMESPACE/RELEASE, argocd/APP, flux/NAMESPACE/NAME, namespace/NAME or cluster/KIND',
    );
  return text;
}

function isMassDeletionId(text: string): boolean {
  return /^deletion\/[\dT:-]{16}\/\d+\/\d+#\d+(?:#most)?$/.test(text);
}

export function parseDeletionId(text: string): string {
  if (!isMassDeletionId(text)) throw new Error('is not the id of a mass deletion, as its message prints it');
  return text;
}
