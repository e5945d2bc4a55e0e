import { parseDuration } from '@etcd-kloset/timing';
import * as z from 'zod';
import { isCanonicalRelativePath } from '../file-paths.ts';

/** A value that is a single `${VARIABLE}`. Editors must accept it where they expect a number or a boolean. */
const VARIABLE = { type: 'string', pattern: '^\\$\\{[A-Za-z_][A-Za-z0-9_]*\\}$' } as const;

interface ScalarKind<Value> {
  /**
   * Parses a value. An error message continues a sentence that starts with the key, such as "is not a
   * duration".
   */
  readonly parse: (input: unknown) => Value | Invalid;
  /** The JSON Schema for editors. */
  readonly jsonSchema: Readonly<Record<string, unknown>>;
}

class Invalid {
  readonly message: string;
  constructor(message: string) {
    this.message = message;
  }
}

function missingValueProblem(input: undefined | null): Invalid {
  return new Invalid(input === null ? 'has no value' : 'is missing');
}

/** A scalar schema with our own error messages, which never echo the value. */
function scalarSchema<Value, Given>({ parse, jsonSchema }: ScalarKind<Value>): z.ZodType<Value, Given> {
  const schema = z
    .unknown()
    .transform((input, context): Value => {
      const valueOrInvalid =
        input === undefined || input === null ? missingValueProblem(input) : parse(input);
      if (!(valueOrInvalid instanceof Invalid)) return valueOrInvalid;
      context.addIssue({ code: 'custom', message: valueOrInvalid.message });
      return z.NEVER;
    })
    .meta(jsonSchema);
  return schema as unknown as z.ZodType<Value, Given>;
}

/** The duration pattern in the published JSON Schema. Editors and Helm use it, because they cannot call the parser. */
const DURATION = /^(\d+(\.\d+)?(ms|s|m|h|d|w))+$/;
/** The maximum number of characters in a duration, because the parser is slow on very long text. */
const LONGEST_DURATION = 64;

/** A duration as on the command line, such as `90s`, `1h30m` or `7d`, in milliseconds. */
export function durationSchema(min: string, max: string): z.ZodType<number, string> {
  const [minMs, maxMs] = [tryParseDuration(min)!, tryParseDuration(max)!];
  return scalarSchema({
    parse: (input) => {
      const durationMs = typeof input === 'string' ? tryParseDuration(input) : undefined;
      if (durationMs === undefined) return new Invalid('is not a duration such as 90s, 5m, 2h or 7d');
      return durationMs < minMs || durationMs > maxMs
        ? new Invalid(`is not from ${min} to ${max}`)
        : durationMs;
    },
    jsonSchema: { anyOf: [{ type: 'string', pattern: DURATION.source }, VARIABLE] },
  });
}

function tryParseDuration(text: string): number | undefined {
  try {
    return text.length > LONGEST_DURATION ? undefined : parseDuration(text);
  } catch {
    return undefined;
  }
}

const SIZE_BYTES = { B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 } as const;
const SIZE = /^(\d{1,12})(B|KiB|MiB|GiB|TiB)$/;

/** A size such as `256MiB` or `2GiB`, parsed into bytes. */
export function byteSizeSchema(min: string, max: string): z.ZodType<number, string> {
  const [minBytes, maxBytes] = [tryParseByteSize(min)!, tryParseByteSize(max)!];
  return scalarSchema({
    parse: (input) => {
      const bytes = typeof input === 'string' ? tryParseByteSize(input) : undefined;
      if (bytes === undefined) return new Invalid('is not a size such as 64KiB, 256MiB or 2GiB');
      return bytes < minBytes || bytes > maxBytes ? new Invalid(`is not from ${min} to ${max}`) : bytes;
    },
    jsonSchema: { anyOf: [{ type: 'string', pattern: SIZE.source }, VARIABLE] },
  });
}

function tryParseByteSize(text: string): number | undefined {
  const [, digits, unit] = SIZE.exec(text) ?? [];
  return digits === undefined ? undefined : Number(digits) * SIZE_BYTES[unit as keyof typeof SIZE_BYTES];
}

/** An integer. A string of digits is accepted too, because variables are strings. */
export function integerSchema(min: number, max: number): z.ZodType<number, number | string> {
  return scalarSchema({
    parse: (input) => {
      const number = typeof input === 'string' && /^-?\d{1,15}$/.test(input) ? Number(input) : input;
      if (typeof number !== 'number' || !Number.isSafeInteger(number))
        return new Invalid('is not a whole number');
      return number < min || number > max ? new Invalid(`is not from ${min} to ${max}`) : number;
    },
    jsonSchema: { anyOf: [{ type: 'integer', minimum: min, maximum: max }, VARIABLE] },
  });
}

export function booleanSchema(): z.ZodType<boolean, boolean | string> {
  return scalarSchema({
    parse: (input) => {
      if (input === true || input === 'true') return true;
      if (input === false || input === 'false') return false;
      return new Invalid('is neither true nor false');
    },
    jsonSchema: { anyOf: [{ type: 'boolean' }, VARIABLE] },
  });
}

export function choiceSchema<const Choice extends string>(
  choices: readonly Choice[],
): z.ZodType<Choice, Choice> {
  return scalarSchema({
    parse: (input) =>
      choices.find((each) => each === input) ?? new Invalid(`is not one of ${choices.join(', ')}`),
    jsonSchema: { anyOf: [{ enum: [...choices] }, VARIABLE] },
  });
}

interface TextRules {
  /** The maximum length in characters. Default: 4096. */
  readonly maxLength?: number;
  readonly pattern?: RegExp;
  /** The error message for a text that does not match the pattern. */
  readonly patternMessage?: string;
  /** Returns an error message that continues a sentence starting with the key, or undefined. */
  readonly findProblem?: (text: string) => string | undefined;
}

/** A schema for a non-empty, single-line string. */
export function textSchema({
  maxLength = 4096,
  pattern,
  patternMessage,
  findProblem,
}: TextRules = {}): z.ZodType<string, string> {
  return scalarSchema({
    parse: (input) => {
      if (typeof input !== 'string') return new Invalid(describeNonStringValue(input));
      if (input === '') return new Invalid('is empty');
      if (input.length > maxLength) return new Invalid(`is longer than ${maxLength} characters`);
      if (/\p{Cc}/u.test(input) || !input.isWellFormed())
        return new Invalid('has characters that cannot be printed');
      if (/^[‘’‚“”„«»].*[‘’‚“”„«»]$/u.test(input))
        return new Invalid('is in typographic quotes: use plain quotes, or none');
      if (pattern !== undefined && !pattern.test(input))
        return new Invalid(patternMessage ?? 'does not have the required format');
      const problem = findProblem?.(input);
      return problem === undefined ? input : new Invalid(problem);
    },
    // The pattern is not published to editors, because any part of the text can be a variable.
    jsonSchema: { type: 'string', minLength: 1 },
  });
}

/** The name of a file or folder; relative ones start at the folder of the configuration file. */
export function filePathSchema(): z.ZodType<string, string> {
  return textSchema();
}

/** A relative subfolder of `secrets.folder`. */
export function secretsSubfolderSchema(): z.ZodType<string, string> {
  return textSchema({
    findProblem: (folder) =>
      isCanonicalRelativePath(folder)
        ? undefined
        : 'is not a folder below secrets.folder, relative to it and without ".."',
  });
}

function describeNonStringValue(input: unknown): string {
  return typeof input === 'object' ? 'is not a text' : 'is not a text: put it in quotes';
}

/** One of the choices, or a non-empty list of them. */
export function choiceOrListSchema<const Choice extends string>(
  choices: readonly Choice[],
): z.ZodType<Choice | Choice[], Choice | readonly Choice[]> {
  return scalarSchema({
    parse: (input) => {
      const items = [input].flat();
      const isValid = items.length > 0 && items.every((item) => choices.some((each) => each === item));
      return isValid ? (input as Choice | Choice[]) : new Invalid(`is not one of ${choices.join(', ')}`);
    },
    jsonSchema: {
      anyOf: [
        { enum: [...choices] },
        { type: 'array', items: { enum: [...choices] }, minItems: 1 },
        VARIABLE,
      ],
    },
  });
}
