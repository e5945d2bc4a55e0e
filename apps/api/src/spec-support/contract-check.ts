import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js';
import { openApiDocument } from '../contract/openapi.ts';
import { type Route } from '../contract/route.ts';

const document = JSON.parse(JSON.stringify(openApiDocument('0'))) as {
  readonly paths: Record<string, Record<string, Operation>>;
};

interface Operation {
  readonly responses: Record<
    string,
    {
      readonly headers?: Record<string, { readonly required?: boolean; readonly schema: object }>;
      readonly content?: Record<string, { readonly schema: object }>;
    }
  >;
}

/** The optimizer takes a third of the compile time, and most validators run only a few times. */
const ajv = new Ajv2020({
  strict: false,
  allErrors: true,
  validateFormats: false,
  code: { optimize: false },
});
ajv.addSchema(document, 'openapi.json');
/** Cached by schema location, because compiling is slow. */
const validators = new Map<string, ValidateFunction>();

/** Throws unless the response's status, type, headers and body conform to the OpenAPI document. */
export async function assertMatchesContract(route: Route, answer: Response): Promise<unknown> {
  const { status, headers } = answer;
  const where = `${route.method.toUpperCase()} ${route.path} → ${status}`;
  const path = [route.path, route.method, 'responses', String(status)];
  const shape = document.paths[route.path]?.[route.method]?.responses[String(status)];
  if (shape === undefined) throw new Error(`${where} is not documented: ${await answer.text()}`);
  for (const [name, { required }] of Object.entries(shape.headers ?? {})) {
    if (required === true && !headers.has(name)) throw new Error(`${where} has no ${name}`);
  }
  const type = headers.get('content-type')?.split(';')[0];
  if (shape.content === undefined) {
    const text = await answer.text();
    if (text !== '') throw new Error(`${where} has a body: ${text}`);
    return undefined;
  }
  if (type === undefined || shape.content[type] === undefined) {
    throw new Error(`${where} is ${type ?? 'of no type'}, not ${Object.keys(shape.content).join(' or ')}`);
  }
  if (!type.endsWith('json')) return answer;
  const body: unknown = await answer.json();
  const pointer = [...path, 'content', type, 'schema']
    .map((part) => encodeURIComponent(part.replaceAll('~', '~0').replaceAll('/', '~1')))
    .join('/');
  const validate = validators.get(pointer) ?? ajv.compile({ $ref: `openapi.json#/paths/${pointer}` });
  validators.set(pointer, validate);
  if (!validate(body)) {
    throw new Error(
      `${where} is not as documented: ${ajv.errorsText(validate.errors)}\n${JSON.stringify(body)}`,
    );
  }
  return body;
}
