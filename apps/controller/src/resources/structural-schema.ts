import { type Schema } from './target-schema.ts';

/** Returns a copy of `schema` in which missing descriptions are filled in from `describedSchema`. */
export function withDescriptions(schema: Schema, describedSchema: Schema | undefined): Schema {
  const { properties } = schema;
  const description = schema.description ?? describedSchema?.description;
  return {
    ...schema,
    ...(description === undefined ? {} : { description }),
    ...(properties === undefined
      ? {}
      : {
          properties: Object.fromEntries(
            Object.entries(properties).map(([key, property]) => [
              key,
              withDescriptions(property, describedSchema?.properties?.[key.replace(/Seconds$/, '')]),
            ]),
          ),
        }),
  };
}

/** Keywords that CRDs do not support, and `default`, because the API applies the defaults. */
const OMITTED_KEYWORDS = ['$schema', 'propertyNames', 'examples', 'default'];

/**
 * Converts a JSON Schema to a Kubernetes structural schema. It drops `additionalProperties: false`, which is
 * implicit there, and converts patterns to Go syntax.
 */
export function toStructuralSchema(schema: Schema): Schema {
  const structuralSchema: Record<string, unknown> = {};
  for (const [keyword, value] of Object.entries(schema)) {
    if (OMITTED_KEYWORDS.includes(keyword) || (keyword === 'additionalProperties' && value === false))
      continue;
    if (keyword === 'properties')
      structuralSchema[keyword] = Object.fromEntries(
        Object.entries(value as Record<string, Schema>).map(([key, propertySchema]) => [
          key,
          toStructuralSchema(propertySchema),
        ]),
      );
    else if (keyword === 'items' || keyword === 'additionalProperties')
      structuralSchema[keyword] = toStructuralSchema(value as Schema);
    else if (keyword === 'pattern')
      structuralSchema[keyword] = String(value).replaceAll(/\\u00(?=[0-9a-f]{2})/g, '\\x');
    else structuralSchema[keyword] = value;
  }
  return structuralSchema;
}
