import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const FOLDER = path.resolve(import.meta.dirname, '../../../test/released');

const HOW_TO_ADD = 'Run this test with ADD_TO_RELEASED=true to add these lines:';

/** The parts of a JSON schema that determine what clients can send or receive. */
interface Schema {
  readonly $ref?: string | undefined;
  readonly type?: string | readonly string[] | undefined;
  readonly format?: string | undefined;
  readonly pattern?: string | undefined;
  readonly const?: unknown;
  readonly enum?: readonly unknown[] | undefined;
  readonly properties?: Readonly<Record<string, Schema | boolean>> | undefined;
  readonly required?: readonly string[] | undefined;
  readonly additionalProperties?: Schema | boolean | undefined;
  readonly items?: Schema | boolean | undefined;
  readonly anyOf?: readonly (Schema | boolean)[] | undefined;
  readonly oneOf?: readonly (Schema | boolean)[] | undefined;
}

/**
 * Compares a public interface with its released form in `test/released`, where each element is one line.
 * Lines may be added, but never removed or changed. Running the test with `ADD_TO_RELEASED=true` records new
 * lines.
 * @returns Two empty lists if nothing differs. Otherwise, the list of new lines starts with instructions for
 * recording them.
 */
export function compareWithReleased(
  name: string,
  lines: readonly string[],
): { readonly gone: readonly string[]; readonly toBeAdded: readonly string[] } {
  const file = path.join(FOLDER, `${name}.txt`);
  const released = existsSync(file)
    ? readFileSync(file, 'utf8')
        .split('\n')
        .filter((line) => line !== '')
    : [];
  const [now, before] = [new Set(lines), new Set(released)];
  const gone = released.filter((line) => !now.has(line));
  const toBeAdded = [...now].filter((line) => !before.has(line));
  if (process.env['ADD_TO_RELEASED'] !== 'true') {
    return { gone, toBeAdded: toBeAdded.length === 0 ? [] : [HOW_TO_ADD, ...toBeAdded] };
  }
  const all = [...now, ...gone].sort((a, b) => (a < b ? -1 : 1));
  writeFileSync(file, all.map((line) => `${line}\n`).join(''));
  return { gone, toBeAdded: [] };
}

/** Flattens a schema into one line per path and allowed value, such as `backup.progress.bytes: number`. */
export function flattenSchema(schema: Schema | boolean, at: string): string[] {
  if (typeof schema === 'boolean') return [`${at}: anything`];
  // The caller lists referenced schemas separately.
  if (schema.$ref !== undefined) return [`${at}: ${path.basename(schema.$ref)}`];
  const choices = schema.anyOf ?? schema.oneOf;
  if (choices !== undefined) return choices.flatMap((choice) => flattenSchema(choice, at));
  if (schema.enum !== undefined) return schema.enum.map((each) => `${at}: ${JSON.stringify(each)}`);
  if (schema.const !== undefined) return [`${at}: ${JSON.stringify(schema.const)}`];
  const { properties, additionalProperties, items } = schema;
  if (properties !== undefined) {
    const required = schema.required ?? [];
    return Object.entries(properties).flatMap(([key, property]) =>
      flattenSchema(property, `${at}.${key}${required.includes(key) ? '' : '?'}`),
    );
  }
  if (items !== undefined) return flattenSchema(items, `${at}[]`);
  if (typeof additionalProperties === 'object') return flattenSchema(additionalProperties, `${at}.*`);
  const type = Array.isArray(schema.type) ? schema.type.join(' or ') : (schema.type ?? 'anything');
  return [`${at}: ${String(type)}${schema.format === undefined ? '' : ` (${schema.format})`}`];
}
