import * as z from 'zod';
import { fileSchema } from './schema/file-schema.ts';

/** The subset of JSON Schema that the configuration uses. */
export interface JsonSchema {
  readonly type?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: JsonSchema | boolean;
  readonly items?: JsonSchema;
  readonly anyOf?: readonly JsonSchema[];
  readonly enum?: readonly unknown[];
  readonly pattern?: string;
  readonly minimum?: number;
  readonly maximum?: number;
}

let cachedSchema: JsonSchema | undefined;

/** The JSON Schema (2020-12) of the configuration file, for editors; published as docs/etcd-kloset.schema.json. */
export function configurationJsonSchema(): JsonSchema {
  return (cachedSchema ??= {
    ...z.toJSONSchema(fileSchema, { io: 'input', override: publishDocumentedDefault }),
    title: 'etcd-kloset.yaml',
    description: 'The configuration of the services of etcd-kloset.',
  } as JsonSchema);
}

/** Zod omits the `default` of a transformed value, so a default that is applied after parsing has another name until here. */
function publishDocumentedDefault({ jsonSchema }: { readonly jsonSchema: Record<string, unknown> }): void {
  if (!('documentedDefault' in jsonSchema)) return;
  jsonSchema['default'] = jsonSchema['documentedDefault'];
  delete jsonSchema['documentedDefault'];
}

/** The path to a value in the configuration, as a sequence of object keys and list indexes. */
export type Path = readonly (string | number)[];

/** The keys that the schema allows at a path. */
export function listAllowedKeysAtPath(schema: JsonSchema, path: Path): string[] {
  let currentSchema: JsonSchema | undefined = schema;
  for (const segment of path) {
    if (typeof segment === 'number') currentSchema = currentSchema?.items;
    else if (currentSchema?.properties !== undefined) currentSchema = currentSchema.properties[segment];
    else
      currentSchema =
        typeof currentSchema?.additionalProperties === 'object'
          ? currentSchema.additionalProperties
          : undefined;
  }
  return Object.keys(currentSchema?.properties ?? {});
}

/**
 * Formats a path such as `clusters.prod.endpoints[1]`. Unusual keys are quoted, and very long ones are
 * truncated.
 */
export function formatPath(path: Path): string {
  return path
    .map((segment, index) => {
      if (typeof segment === 'number') return `[${segment}]`;
      const printableKey = /^[\w-]{1,60}$/.test(segment) ? segment : JSON.stringify(segment.slice(0, 60));
      return index === 0 ? printableKey : `.${printableKey}`;
    })
    .join('');
}
