import { suggestFieldName } from '@etcd-kloset/errors';
import { type z } from 'zod';
import { type Path } from '../json-schema.ts';

/** A validation error. The message continues a sentence that starts with the path. */
export interface Finding {
  readonly path: Path;
  readonly message: string;
}

/**
 * Converts zod issues into messages that never include the value, which may be a secret.
 *
 * @param input the validated input, used to distinguish missing from invalid values
 * @param keysAt returns the allowed keys at a path
 */
export function toFindings(
  issues: readonly z.core.$ZodIssue[],
  input: unknown,
  keysAt: (path: Path) => readonly string[],
): Finding[] {
  return issues.flatMap((issue) => {
    const path = issue.path.map((segment) => (typeof segment === 'number' ? segment : String(segment)));
    if (issue.code === 'unrecognized_keys') {
      return issue.keys.map((key) =>
        isKeySafeToShow(key)
          ? { path: [...path, key], message: describeUnknownKey(key, keysAt(path)) }
          : { path, message: INVALID_KEY },
      );
    }
    if (issue.code === 'invalid_key' && !isKeySafeToShow(String(path.at(-1))))
      return [{ path: path.slice(0, -1), message: INVALID_KEY }];
    return [{ path, message: describeIssue(issue, getAtPath(input, path)) }];
  });
}

/**
 * Without a space after the colon, as in `url:redis://…`, YAML reads the value as part of the key. The message
 * therefore does not show the key.
 */
const INVALID_KEY = 'has an invalid key. Is there a space after every colon?';

function isKeySafeToShow(key: string): boolean {
  return /^[\w.-]{1,60}$/.test(key);
}

function describeUnknownKey(key: string, knownNames: readonly string[]): string {
  const suggestion = suggestFieldName(key, knownNames);
  if (suggestion !== undefined) return `is not a key here. Did you mean ${suggestion}?`;
  return knownNames.length === 0
    ? 'is not a key here.'
    : `is not a key here; there are ${knownNames.join(', ')}.`;
}

function describeIssue(issue: z.core.$ZodIssue, input: unknown): string {
  return `${explainIssue(issue, input).replace(/\.$/, '')}.`;
}

function explainIssue(issue: z.core.$ZodIssue, input: unknown): string {
  if (input === null) return 'has no value';
  switch (issue.code) {
    case 'custom':
      return issue.message;
    case 'invalid_type':
      return input === undefined ? 'is missing' : `is not ${describeExpectedType(issue.expected, input)}`;
    case 'invalid_value':
      return input === undefined ? 'is missing' : `is not one of ${issue.values.map(String).join(', ')}`;
    case 'invalid_key': {
      const specificIssue = issue.issues.find(({ code }) => code === 'custom' || code === 'invalid_format');
      return specificIssue?.message ?? 'is not a valid name';
    }
    case 'too_small':
      return issue.origin === 'number' ? `is less than ${issue.minimum}` : 'is empty';
    case 'too_big':
      return issue.origin === 'number'
        ? `is more than ${issue.maximum}`
        : `has more than ${issue.maximum} ${issue.origin === 'string' ? 'characters' : 'entries'}`;
    case 'invalid_format':
      // Our own pattern messages start with "is" or "has", and zod's default messages do not.
      return /^(is|has) /.test(issue.message) ? issue.message : 'does not have the required format';
    case 'invalid_element':
    case 'invalid_union':
    case 'not_multiple_of':
    case 'unrecognized_keys':
      return 'is not valid';
  }
}

function describeExpectedType(expected: string, input: unknown): string {
  const isNumberOrBoolean = typeof input === 'number' || typeof input === 'boolean';
  switch (expected) {
    case 'string':
      return isNumberOrBoolean ? 'a text: put it in quotes' : 'a text';
    case 'number':
    case 'int':
      return 'a whole number';
    case 'boolean':
      return 'true or false';
    case 'array':
      return 'a list';
    default:
      return 'a map of keys and values';
  }
}

function getAtPath(input: unknown, path: Path): unknown {
  return path.reduce<unknown>(
    (value, segment) =>
      typeof value === 'object' && value !== null
        ? (value as Record<string | number, unknown>)[segment]
        : undefined,
    input,
  );
}
