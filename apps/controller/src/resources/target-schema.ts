import { clusterDefinitionSchema } from '@etcd-kloset/platform';
import * as z from 'zod';
import { type SecretEntry, type TargetSpec } from './backup-target.ts';

/** The subset of JSON Schema that the CRDs use. */
export interface Schema {
  readonly type?: string;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly [keyword: string]: unknown;
}

/** The API's cluster schema, without the fields that the controller fills in itself. */
export const DEFINITION = z.toJSONSchema(
  clusterDefinitionSchema.omit({ name: true, attach: true, allowedEndpoints: true }),
  {
    io: 'input',
  },
) as Schema;

/**
 * A file field in the API, such as `caFile`, becomes a Secret reference without the suffix (`ca`) in a
 * BackupTarget.
 */
const FILE = /File$/;

/** The conventional keys of a TLS Secret, as cert-manager writes them. */
const DEFAULT_SECRET_KEYS: Readonly<Record<string, string>> = {
  ca: 'ca.crt',
  cert: 'tls.crt',
  key: 'tls.key',
};

export function getDefaultSecretKey(field: string): string {
  return DEFAULT_SECRET_KEYS[field] ?? field;
}

/** Replaces each file field of a schema with the schema of a Secret reference. */
export function withSecretReferences(schema: Schema, referenceSchema: (field: string) => Schema): Schema {
  if (schema.properties === undefined) return schema;
  const stripFileSuffix = (key: string): string => key.replace(FILE, '');
  return {
    ...schema,
    properties: Object.fromEntries(
      Object.entries(schema.properties).map(([key, property]) =>
        FILE.test(key)
          ? [stripFileSuffix(key), referenceSchema(stripFileSuffix(key))]
          : [key, withSecretReferences(property, referenceSchema)],
      ),
    ),
    ...(schema.required === undefined ? {} : { required: schema.required.map(stripFileSuffix) }),
  };
}

export interface NamedEntry extends SecretEntry {
  /** The field of the spec that holds the reference, such as `ca`. */
  readonly field: string;
}

/** Lists the Secret references in a spec. */
export function listSecretReferences(spec: TargetSpec): NamedEntry[] {
  const entries: NamedEntry[] = [];
  toClusterDefinition(spec, (entry) => {
    entries.push(entry);
    return entry.field;
  });
  return entries;
}

/**
 * Converts a spec to the API's cluster definition. The callback supplies the file field's value for each
 * Secret reference.
 */
export function toClusterDefinition(
  spec: TargetSpec,
  resolveReference: (entry: NamedEntry) => string | undefined,
): Record<string, unknown> {
  return resolveSecretReferenceFields(spec, DEFINITION, resolveReference);
}

function resolveSecretReferenceFields(
  fields: Readonly<Record<string, unknown>>,
  { properties = {} }: Schema,
  resolveReference: (entry: NamedEntry) => string | undefined,
): Record<string, unknown> {
  const resolvedFields: Record<string, unknown> = {};
  for (const [key, property] of Object.entries(properties)) {
    const field = key.replace(FILE, '');
    const value = fields[field];
    if (value === undefined || value === null) continue;
    if (FILE.test(key)) {
      const { secretName, key: secretKey = getDefaultSecretKey(field) } = value as Partial<SecretEntry>;
      resolvedFields[key] = resolveReference({ field, secretName: secretName ?? '', key: secretKey });
    } else {
      resolvedFields[key] =
        property.properties === undefined || typeof value !== 'object'
          ? value
          : resolveSecretReferenceFields(value as Record<string, unknown>, property, resolveReference);
    }
  }
  return resolvedFields;
}
