/** The subset of JSON Schema that parameters use. */
export interface ParameterSchema {
  readonly type?: string;
  readonly const?: string;
  readonly enum?: readonly string[];
  readonly examples?: readonly string[];
  readonly format?: string;
  readonly pattern?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly maxItems?: number;
  readonly items?: ParameterSchema;
}

/** Valid and invalid boundary values of a parameter. */
export interface Values {
  readonly good: readonly string[][];
  readonly bad: readonly string[][];
}

/** Strings of different shapes, so that each pattern accepts some and rejects others. */
const TEXTS = ['a=b', '1-1', '"7"', '\u{1F512}'];

export function listTestValues(schema: ParameterSchema): Values {
  const { type, enum: words, items, maxItems, minimum, maximum, minLength, maxLength, pattern } = schema;
  const toQueryValues = (...values: readonly (string | number)[]): string[][] =>
    values.map((value) => [String(value)]);
  if (schema.const !== undefined)
    return { good: toQueryValues(schema.const), bad: toQueryValues(`${schema.const}x`) };
  if (words !== undefined)
    return { good: toQueryValues(words[0]!, words.at(-1)!), bad: toQueryValues('no-such-word') };
  if (type === 'boolean') return { good: toQueryValues('true', 'false'), bad: toQueryValues('maybe', '') };
  if (type === 'integer' || type === 'number') {
    const [least, most] = [minimum ?? -7, maximum ?? 7];
    return {
      good: toQueryValues(least, most),
      bad: toQueryValues(
        'ten',
        '1.5',
        ...(minimum === undefined ? [] : [least - 1]),
        ...(maximum === undefined ? [] : [most + 1]),
      ),
    };
  }
  if (type === 'array') {
    const one = listTestValues(items!);
    return {
      good: [...one.good, one.good.flat()],
      bad: [...one.bad, Array(maxItems! + 1).fill(one.good[0]![0]!) as string[]],
    };
  }
  const matchesSchema = (text: string): boolean =>
    schema.format === undefined &&
    text.length >= (minLength ?? 0) &&
    text.length <= (maxLength ?? Infinity) &&
    (pattern === undefined || new RegExp(pattern, 'u').test(text));
  const others =
    maxLength === undefined ? TEXTS : [...TEXTS, 'x'.repeat(maxLength), 'x'.repeat(maxLength + 1)];
  return {
    good: toQueryValues(...(schema.examples ?? []), ...others.filter(matchesSchema)),
    bad: toQueryValues(...others.filter((text) => !matchesSchema(text))),
  };
}
