import * as z from 'zod';
import { KlosetStoreError } from '../errors.ts';

/**
 * The maximum number of `[`, `{`, `,` and `:` characters in JSON input. A snapshot summary has 16 such delimiters per
 * attachment and a few hundred others, so 100,000 attachments fit.
 */
const MAX_DELIMITERS = 2_000_000;

/** Shared, because thousands of small objects may be parsed in a row. */
const decoder = new TextDecoder('utf-8', { fatal: true });

/** A lookup table with 1 for each byte that starts or separates JSON values. */
const isDelimiter = new Uint8Array(256);
for (const delimiter of Buffer.from('[{,:')) isDelimiter[delimiter] = 1;

/**
 * Parses JSON from a store. A few bytes of JSON can take a hundred bytes of memory, so input with implausibly
 * many values is rejected before it is parsed.
 *
 * @throws SyntaxError, RangeError, TypeError
 */
export function parseJson(plaintext: Uint8Array): unknown {
  if (hasTooManyElements(plaintext)) throw new RangeError(`it has more than ${MAX_DELIMITERS} JSON elements`);
  return JSON.parse(decoder.decode(plaintext));
}

/**
 * Parses the JSON of an object and validates it against a schema.
 *
 * @param problem the error message, which follows the object's name
 * @throws KlosetStoreError `object.malformed`
 */
export function parseJsonWithSchema<Schema extends z.ZodType>(
  schema: Schema,
  plaintext: Uint8Array,
  objectName: string,
  problem = 'does not have the expected content',
): z.output<Schema> {
  try {
    return schema.parse(parseJson(plaintext));
  } catch (cause) {
    throw new KlosetStoreError('object.malformed', `${objectName} ${problem}`, {
      context: { object: objectName },
      cause,
    });
  }
}

/**
 * Like {@link parseJsonWithSchema}, for content that is stored again and must keep the fields of newer releases. The schema must not
 * transform anything.
 */
export function parseJsonKeepingUnknownFields<Schema extends z.ZodType>(
  schema: Schema,
  json: Uint8Array,
  objectName: string,
): z.output<Schema> {
  const validateAndReturnOriginal = (value: unknown): z.output<Schema> => {
    // `validate` builds no copy, and `parse` explains a failure.
    if (!z.validate(schema, value)) schema.parse(value);
    return value as z.output<Schema>;
  };
  return parseJsonWithSchema(z.unknown().transform(validateAndReturnOriginal), json, objectName);
}

/** Whether `parseJson` would reject this input. Writers use it to avoid storing unreadable objects. */
export function hasTooManyElements(plaintext: Uint8Array): boolean {
  let delimiterCount = 0;
  for (let offset = 0; plaintext.length > MAX_DELIMITERS && offset < plaintext.length; offset++) {
    delimiterCount += isDelimiter[plaintext[offset]!]!;
    if (delimiterCount > MAX_DELIMITERS) return true;
  }
  return false;
}
