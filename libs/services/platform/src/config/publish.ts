/**
 * Regenerates the files that are derived from the configuration's schema: docs/etcd-kloset.schema.json, the tables in
 * docs/reference/configuration.md, and the schema of the chart's values.
 *
 *   npm run generate
 */

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { configurationJsonSchema, type JsonSchema } from './json-schema.ts';
import { VARIABLE_ALIASES, listEnvironmentSettings } from './source/environment-overrides.ts';

const docs = path.resolve(import.meta.dirname, '../../../../../docs');

const VALUES_SCHEMA = path.resolve(docs, '../charts/etcd-kloset/values.schema.json');

const TABLES = /(<!-- keys: .*? -->\n).*?(<!-- end of keys -->)/s;

/** The page with its tables regenerated. */
export function regenerateSettingsTables(page: string): string {
  if (!TABLES.test(page)) throw new Error('docs/reference/configuration.md has no place for the tables');
  return page.replace(
    TABLES,
    (_, before: string, after: string) => `${before}\n${formatSettingsTables()}\n\n${after}`,
  );
}

/**
 * Embeds the configuration's schema into the chart's values schema, so that Helm rejects mistakes before
 * applying anything.
 */
export function embedConfigurationSchema(valuesSchema: string): string {
  const helmValuesSchema = JSON.parse(valuesSchema) as { definitions: Record<string, unknown> };
  helmValuesSchema.definitions['configuration'] = { ...configurationJsonSchema(), $schema: undefined };
  // Helm uses Go regular expressions, which do not support \u.
  return JSON.stringify(helmValuesSchema).replaceAll(/\\\\u00(?=[0-9a-f]{2})/g, '\\\\x');
}

/** The contents of docs/etcd-kloset.schema.json. */
function buildSchemaDocument(): string {
  return `${JSON.stringify(configurationJsonSchema(), null, 2)}\n`;
}

/** The tables of docs/reference/configuration.md: a heading and a table for each section. */
function formatSettingsTables(): string {
  const variableByPath = new Map(
    listEnvironmentSettings(configurationJsonSchema()).map(({ path, variable }) => [
      path.join('.'),
      [VARIABLE_ALIASES[variable], variable].find((name) => name !== undefined)!,
    ]),
  );
  return Object.entries(configurationJsonSchema().properties ?? {})
    .map(([sectionName, schema]) => {
      const markdownRows = listKeyRows(schema, sectionName).map(
        ({ path, schema: keySchema, isRequired }) =>
          `| \`${path}\` | ${describeType(keySchema)} | ${isRequired ? 'required' : describeDefault(keySchema)} | ${describeKey(path, keySchema)} | ${formatVariableCell(variableByPath.get(path))} |`,
      );
      return [
        `### \`${sectionName}\``,
        '',
        schema.description ?? '',
        '',
        '| key | value | default | description | variable |',
        '| --- | --- | --- | --- | --- |',
        ...markdownRows,
      ].join('\n');
    })
    .join('\n\n');
}

interface Row {
  readonly path: string;
  readonly schema: JsonSchema;
  readonly isRequired: boolean;
}

/** One table row for each leaf key of the schema. */
export function listKeyRows(schema: JsonSchema, path: string, isRequired = false): Row[] {
  if (schema.properties !== undefined) {
    return Object.entries(schema.properties).flatMap(([key, property]) =>
      listKeyRows(property, `${path}.${key}`, schema.required?.includes(key) === true),
    );
  }
  if (
    typeof schema.additionalProperties === 'object' &&
    schema.additionalProperties.properties !== undefined
  ) {
    return listKeyRows(schema.additionalProperties, `${path}.NAME`);
  }
  if (schema.items?.properties !== undefined) return listKeyRows(schema.items, `${path}[]`);
  return [{ path, schema, isRequired }];
}

/** Retention policies have the same rules wherever they appear, so only those of a store are described. */
function describeKey(keyPath: string, { description = '' }: JsonSchema): string {
  const rule = /^(?:clusters\.NAME\.retention|stores\.NAME\.retentionFor\[\])\.(keep\w+|timeZone)$/.exec(
    keyPath,
  )?.[1];
  return rule === undefined ? escapeMarkdownTableCell(description) : `See \`stores.NAME.retention.${rule}\`.`;
}

function describeType(schema: JsonSchema): string {
  if (schema.items !== undefined) return `list of: ${describeType(schema.items)}`;
  if (schema.additionalProperties !== undefined) return 'map of text';
  const primarySchema = schema.anyOf?.[0] ?? schema;
  if (primarySchema.enum !== undefined) {
    return primarySchema.enum.includes('backup.started')
      ? 'name of an event'
      : primarySchema.enum.map((each) => `\`${String(each)}\``).join(', ');
  }
  if (primarySchema.type === 'integer')
    return `${primarySchema.minimum ?? ''}–${primarySchema.maximum ?? ''}`;
  if (primarySchema.type === 'boolean') return '`true`, `false`';
  if (primarySchema.pattern?.includes('MiB') === true) return 'size';
  return primarySchema.pattern?.includes('ms') === true ? 'duration' : 'text';
}

function describeDefault({ default: defaultValue }: JsonSchema): string {
  if (defaultValue === undefined) return '';
  return `\`${typeof defaultValue === 'string' ? defaultValue : JSON.stringify(defaultValue)}\``;
}

function escapeMarkdownTableCell(text: string): string {
  return text.replaceAll('|', '\\|');
}

function formatVariableCell(variable: string | undefined): string {
  return variable === undefined ? '' : `\`${variable}\``;
}

if (import.meta.main) {
  const schema = path.join(docs, 'etcd-kloset.schema.json');
  const page = path.join(docs, 'reference/configuration.md');
  await writeFormattedFile(schema, buildSchemaDocument());
  await writeFormattedFile(page, regenerateSettingsTables(readFileSync(page, 'utf8')));
  await writeFormattedFile(VALUES_SCHEMA, embedConfigurationSchema(readFileSync(VALUES_SCHEMA, 'utf8')));
}

async function writeFormattedFile(file: string, text: string): Promise<void> {
  const { format, resolveConfig } = await import('prettier');
  writeFileSync(file, await format(text, { ...(await resolveConfig(file)), filepath: file }));
}
