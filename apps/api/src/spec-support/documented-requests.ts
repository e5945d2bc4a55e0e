import { openApiDocument } from '../contract/openapi.ts';
import { type OperationId } from './call.ts';
import { type ParameterSchema, listTestValues } from './parameter-values.ts';

interface Parameter {
  readonly name: string;
  readonly in: 'path' | 'query' | 'header';
  readonly required?: boolean;
  readonly schema: ParameterSchema;
}
export interface BodySchema extends ParameterSchema {
  readonly $ref?: string;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, BodySchema>>;
}
export interface Operation {
  readonly operationId: OperationId;
  readonly description?: string;
  readonly responses: object;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: {
    readonly required?: boolean;
    readonly content: Record<string, { readonly example: object; readonly schema: BodySchema }>;
  };
}

const document = JSON.parse(JSON.stringify(openApiDocument('0'))) as {
  readonly paths: Record<string, Record<string, Operation>>;
  readonly components: { readonly schemas: Record<string, BodySchema> };
};
/** `fetch` cannot open a WebSocket, so the routes of the tunnel are left to its own tests. */
export const operations = Object.values(document.paths)
  .flatMap((each) => Object.values(each))
  .filter(({ responses }) => !('101' in responses));

/** Parameter values by location and name. A list parameter has several. */
export type Given = Readonly<Record<string, readonly string[]>>;

/** Yields each test value of each parameter. A parameter that several operations share is covered once. */
export function* iterateParameterValues(kind: 'good' | 'bad'): Generator<readonly [Operation, Given]> {
  const seen = new Set<string>();
  for (const operation of operations) {
    for (const { in: place, name, schema } of operation.parameters ?? []) {
      const parameter = JSON.stringify([place, name, schema]);
      // A valid cursor can only come from a previous page, and a wait needs a worker.
      if (seen.has(parameter) || (kind === 'good' && ['cursor', 'wait'].includes(name))) continue;
      seen.add(parameter);
      for (const values of listTestValues(schema)[kind]) yield [operation, { [`${place} ${name}`]: values }];
    }
  }
}

export function getBodySchema({ content }: NonNullable<Operation['requestBody']>): BodySchema {
  return content['application/json']!.schema;
}

export function getBodyExample({ content }: NonNullable<Operation['requestBody']>): Record<string, unknown> {
  return content['application/json']!.example as Record<string, unknown>;
}

const OTHERS: Readonly<Record<string, unknown>> = {
  string: 7,
  number: 'x',
  integer: 1.5,
  boolean: 'x',
  array: {},
  object: [],
};

/** Yields variants of the example that each have one error, at any depth. */
export function* invalidVariants(
  example: Record<string, unknown>,
  given: BodySchema,
): Generator<Record<string, unknown>> {
  const { properties = {}, required = [] } = resolveSchemaRef(given);
  yield { ...example, surprise: 1 };
  for (const name of required) yield { ...example, [name]: undefined };
  for (const [name, property] of Object.entries(properties)) {
    const schema = resolveSchemaRef(property);
    if (schema.type !== undefined) yield { ...example, [name]: OTHERS[schema.type] };
    const inside = example[name];
    if (schema.type !== 'object' || schema.properties === undefined || inside === undefined) continue;
    for (const each of invalidVariants(inside as Record<string, unknown>, schema))
      yield { ...example, [name]: each };
  }
}

function resolveSchemaRef(schema: BodySchema): BodySchema {
  return schema.$ref === undefined ? schema : document.components.schemas[schema.$ref.split('/').at(-1)!]!;
}
