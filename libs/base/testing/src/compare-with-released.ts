import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const FOLDER = path.resolve(import.meta.dirname, '../../../../test/released');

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
  const releasedFilePath = path.join(FOLDER, `${name}.txt`);
  const releasedLines = existsSync(releasedFilePath)
    ? readFileSync(releasedFilePath, 'utf8')
        .split('\n')
        .filter((line) => line !== '')
    : [];
  const [currentLineSet, releasedLineSet] = [new Set(lines), new Set(releasedLines)];
  const removedLines = releasedLines.filter((line) => !currentLineSet.has(line));
  const unreleasedLines = [...currentLineSet].filter((line) => !releasedLineSet.has(line));
  if (process.env['ADD_TO_RELEASED'] !== 'true') {
    return {
      gone: removedLines,
      toBeAdded: unreleasedLines.length === 0 ? [] : [HOW_TO_ADD, ...unreleasedLines],
    };
  }
  const mergedLines = [...currentLineSet, ...removedLines].sort((a, b) => (a < b ? -1 : 1));
  writeFileSync(releasedFilePath, mergedLines.map((line) => `${line}\n`).join(''));
  return { gone: removedLines, toBeAdded: [] };
}

/** Flattens a schema into one line per path and allowed value, such as `backup.progress.bytes: number`. */
export function flattenSchema(schema: Schema | boolean, fieldPath: string): string[] {
  if (typeof schema === 'boolean') return [`${fieldPath}: anything`];
  // The caller lists referenced schemas separately.
  if (schema.$ref !== undefined) return [`${fieldPath}: ${path.basename(schema.$ref)}`];
  const unionSchemas = schema.anyOf ?? schema.oneOf;
  if (unionSchemas !== undefined) return unionSchemas.flatMap((choice) => flattenSchema(choice, fieldPath));
  if (schema.enum !== undefined) return schema.enum.map((each) => `${fieldPath}: ${JSON.stringify(each)}`);
  if (schema.const !== undefined) return [`${fieldPath}: ${JSON.stringify(schema.const)}`];
  const { properties, additionalProperties, items } = schema;
  if (properties !== undefined) {
    const required = schema.required ?? [];
    return Object.entries(properties).flatMap(([key, property]) =>
      flattenSchema(property, `${fieldPath}.${key}${required.includes(key) ? '' : '?'}`),
    );
  }
  if (items !== undefined) return flattenSchema(items, `${fieldPath}[]`);
  if (typeof additionalProperties === 'object') return flattenSchema(additionalProperties, `${fieldPath}.*`);
  const typeText = Array.isArray(schema.type) ? schema.type.join(' or ') : (schema.type ?? 'anything');
  return [`${fieldPath}: ${String(typeText)}${schema.format === undefined ? '' : ` (${schema.format})`}`];
}
