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
  clusterDefinitionSchema.omit({ name: true, attach: true, allowedEndpoints: true, suspended: true }),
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
  const toSecretReferenceFieldName = (key: string): string => key.replace(FILE, '');
  return {
    ...schema,
    properties: Object.fromEntries(
      Object.entries(schema.properties).map(([key, propertySchema]) =>
        FILE.test(key)
          ? [toSecretReferenceFieldName(key), referenceSchema(toSecretReferenceFieldName(key))]
          : [key, withSecretReferences(propertySchema, referenceSchema)],
      ),
    ),
    ...(schema.required === undefined ? {} : { required: schema.required.map(toSecretReferenceFieldName) }),
  };
}

export interface NamedEntry extends SecretEntry {
  /** The field of the spec that holds the reference, such as `ca`. */
  readonly field: string;
}

/** Lists the Secret references in a spec. */
export function listSecretReferences(spec: TargetSpec): NamedEntry[] {
  const secretReferences: NamedEntry[] = [];
  toClusterDefinition(spec, (entry) => {
    secretReferences.push(entry);
    return entry.field;
  });
  return secretReferences;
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
  for (const [apiFieldName, propertySchema] of Object.entries(properties)) {
    const specFieldName = apiFieldName.replace(FILE, '');
    const value = fields[specFieldName];
    if (value === undefined || value === null) continue;
    if (FILE.test(apiFieldName)) {
      const { secretName, key: secretKey = getDefaultSecretKey(specFieldName) } =
        value as Partial<SecretEntry>;
      resolvedFields[apiFieldName] = resolveReference({
        field: specFieldName,
        secretName: secretName ?? '',
        key: secretKey,
      });
    } else {
      resolvedFields[apiFieldName] =
        propertySchema.properties === undefined || typeof value !== 'object'
          ? value
          : resolveSecretReferenceFields(value as Record<string, unknown>, propertySchema, resolveReference);
    }
  }
  return resolvedFields;
}
