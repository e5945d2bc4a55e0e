import * as z from 'zod';
import { fileSchema } from './schema/file-schema.ts';

/** The subset of JSON Schema that the configuration uses. */
export interface JsonSchema {
  readonly type?: string;
  readonly description?: string;
  /** Marks the former name of a key, which still works. */
  readonly deprecated?: boolean;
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
    ...z.toJSONSchema(fileSchema, { io: 'input' }),
    title: 'etcd-kloset.yaml',
    description: 'The configuration of the services of etcd-kloset.',
  } as JsonSchema);
}

/** Keys, and indexes of lists. */
export type Path = readonly (string | number)[];

/** The keys that the schema allows at a path. */
export function knownKeys(schema: JsonSchema, path: Path): string[] {
  let at: JsonSchema | undefined = schema;
  for (const segment of path) {
    if (typeof segment === 'number') at = at?.items;
    else if (at?.properties !== undefined) at = at.properties[segment];
    else at = typeof at?.additionalProperties === 'object' ? at.additionalProperties : undefined;
  }
  return Object.keys(at?.properties ?? {});
}

/**
 * Formats a path such as `clusters.prod.endpoints[1]`. Unusual keys are quoted, and very long ones are
 * truncated.
 */
export function formatPath(path: Path): string {
  return path
    .map((segment, index) => {
      if (typeof segment === 'number') return `[${segment}]`;
      const key = /^[\w-]{1,60}$/.test(segment) ? segment : JSON.stringify(segment.slice(0, 60));
      return index === 0 ? key : `.${key}`;
    })
    .join('');
}
