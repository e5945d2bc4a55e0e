import { createDocument, type ZodOpenApiOperationObject, type ZodOpenApiResponseObject } from 'zod-openapi';
import * as z from 'zod';
import { addRefinementsToJsonSchema, FORMATS } from './refinements.ts';
import { type ProblemCode, PROBLEMS, problemSchema, type ProblemStatus, TITLES } from './problems.ts';
import { listProblemCodes, type AnswerShape, type NamedRoute, type Route } from './route.ts';
import { ROUTES } from './route-table.ts';
import { cloudEventSchema } from './routes/events.ts';

export type OpenApiDocument = ReturnType<typeof createDocument>;

/** @param version the version of the service */
export function openApiDocument(version: string): OpenApiDocument {
  const paths: Record<string, Record<string, ZodOpenApiOperationObject>> = {};
  for (const route of ROUTES) {
    paths[route.path] = { ...paths[route.path], [route.method]: toOperation(route) };
  }
  return createDocument(
    {
      openapi: '3.1.0',
      info: {
        title: 'etcd-kloset',
        version,
        description: [
          'Verified backups and point-in-time recovery for etcd. Every error is an RFC 9457 problem with a stable `code`. Lists are paginated: pass `limit`, and pass the `next` value of a page as `cursor` to get the following page.',
          'Strings can have these formats besides the standard ones:',
          ...Object.entries(FORMATS).map(([format, description]) => `- \`${format}\`: ${description}.`),
        ].join('\n\n'),
        license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
      },
      servers: [{ url: '/' }],
      security: [{ apiKey: [] }],
      tags: [...new Set(ROUTES.map(({ tag }) => tag))].map((name) => ({ name })),
      paths,
      components: {
        securitySchemes: {
          apiKey: {
            type: 'http',
            scheme: 'bearer',
            description:
              'An API key from the configuration. A signed-in browser sends its session cookie instead.',
          },
        },
        schemas: { CloudEvent: cloudEventSchema },
      },
    },
    { reused: 'inline', override: addRefinementsToJsonSchema },
  );
}

function toOperation(route: NamedRoute): ZodOpenApiOperationObject {
  const { operationId, tag, summary, role, body } = route;
  return {
    operationId,
    tags: [tag],
    summary,
    description: [route.description, describeRequiredRole(route)]
      .filter((text) => text !== undefined)
      .join('\n\n'),
    ...(role === 'public' ? { security: [] } : {}),
    requestParams: {
      ...(route.params === undefined ? {} : { path: route.params }),
      ...(route.query === undefined ? {} : { query: route.query }),
      ...(route.headers === undefined ? {} : { header: route.headers }),
    },
    ...(body === undefined
      ? {}
      : {
          requestBody: {
            required: body.optional !== true,
            content: { 'application/json': { schema: body.schema, example: body.example } },
          },
        }),
    responses: toResponses(route),
  };
}

function describeRequiredRole({ role, unlimited: needsAllClustersKey }: Route): string | undefined {
  if (role === 'public') return undefined;
  if (role === 'join') return 'Needs a join key, and accepts no API key.';
  const roleRequirement = role === 'viewer' ? 'Any API key is sufficient.' : `Needs the role \`${role}\`.`;
  return needsAllClustersKey === true
    ? `${roleRequirement} Not for keys that are limited to some clusters.`
    : roleRequirement;
}

function toResponses(route: Route): Record<string, ZodOpenApiResponseObject> {
  const responses = buildProblemResponses(route);
  for (const [status, responseDefinition] of Object.entries(route.answers)) {
    const declaredResponse = toResponse(responseDefinition);
    const problemResponse = responses[status];
    // A status can be both a regular response and a problem, such as 503 for /readyz.
    responses[status] =
      problemResponse === undefined
        ? declaredResponse
        : {
            description: `${declaredResponse.description} Or: ${problemResponse.description}`,
            content: { ...declaredResponse.content, ...problemResponse.content },
          };
  }
  return responses;
}

function toResponse({
  description,
  schema,
  type: mediaType,
  headers = {},
}: AnswerShape): ZodOpenApiResponseObject {
  return {
    description,
    headers: toHeaders(headers),
    ...(schema !== undefined ? { content: { 'application/json': { schema } } } : {}),
    ...(mediaType !== undefined ? { content: { [mediaType]: { schema: z.string() } } } : {}),
  };
}

function toHeaders(headers: NonNullable<AnswerShape['headers']>): ZodOpenApiResponseObject['headers'] {
  return Object.fromEntries(
    Object.entries(headers).map(([name, { description, schema }]) => [
      name,
      {
        description,
        required: !(schema instanceof z.ZodOptional),
        schema: z.toJSONSchema(schema, { target: 'openapi-3.0' }),
      },
    ]),
  ) as ZodOpenApiResponseObject['headers'];
}

/** One response for each problem status of the route, listing its error codes. */
function buildProblemResponses(route: Route): Record<string, ZodOpenApiResponseObject> {
  const codesByStatus = new Map<ProblemStatus, ProblemCode[]>();
  for (const code of listProblemCodes(route)) {
    codesByStatus.set(PROBLEMS[code], [...(codesByStatus.get(PROBLEMS[code]) ?? []), code]);
  }
  return Object.fromEntries(
    [...codesByStatus].map(([status, codes]) => [
      status,
      {
        description: `${TITLES[status]}: ${codes.map((code) => `\`${code}\``).join(', ')}.`,
        headers: toHeaders(PROBLEM_HEADERS[status] ?? {}),
        content: { 'application/problem+json': { schema: problemSchema } },
      },
    ]),
  );
}

const PROBLEM_HEADERS: Partial<Record<ProblemStatus, NonNullable<AnswerShape['headers']>>> = {
  401: { 'WWW-Authenticate': { description: '`Bearer`.', schema: z.string() } },
  429: { 'Retry-After': { description: 'Seconds.', schema: z.string() } },
  503: { 'Retry-After': { description: 'Seconds.', schema: z.string() } },
};
