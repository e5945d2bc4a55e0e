import { explainUnknownFields } from '@etcd-kloset/jobs/internal';
import { type FileNames } from '@etcd-kloset/platform';
import {
  type CallHandler,
  type ExecutionContext,
  Inject,
  Injectable,
  type NestInterceptor,
} from '@nestjs/common';
import { type Request, type Response } from 'express';
import { map, type Observable } from 'rxjs';
import * as z from 'zod';
import { ApiError, type ValidationIssue } from '../api-error.ts';
import { type InputOf, type Route } from '../contract/route.ts';
import { FILE_NAMES } from './secret-paths-token.ts';
import { type Answer, getRequestContext, getRoute } from './operation.ts';
import { type BodyLimits, readJsonBody } from './read-body.ts';
import { currentCallerName } from './shared-pool.ts';

export const BODY_LIMITS = Symbol('body limits');

/** Validates the request against the route's schemas, and sends the `Answer` that the handler returns. */
@Injectable()
export class ContractInterceptor implements NestInterceptor {
  readonly #limits: BodyLimits;
  readonly #secretPathRedactor: FileNames;

  constructor(@Inject(BODY_LIMITS) limits: BodyLimits, @Inject(FILE_NAMES) secretPathRedactor: FileNames) {
    this.#limits = limits;
    this.#secretPathRedactor = secretPathRedactor;
  }

  async intercept(context: ExecutionContext, next: CallHandler): Promise<Observable<unknown>> {
    const httpContext = context.switchToHttp();
    const request = httpContext.getRequest<Request>();
    const response = httpContext.getResponse<Response>();
    getRequestContext(request).input = await readInput(getRoute(context), request, this.#limits);
    // The ETag covers only the definition, not the status in the response, so Express must not answer 304.
    if (request.method === 'GET' || request.method === 'HEAD') delete request.headers['if-none-match'];
    const callerName = getRequestContext(request).principal?.name ?? '';
    return currentCallerName
      .run(callerName, () => next.handle())
      .pipe(
        map((answer: Answer<unknown> | undefined) => {
          // A streaming handler writes the response itself and returns nothing.
          if (answer === undefined) return undefined;
          response.status(answer.status).set(answer.headers);
          return this.#secretPathRedactor.redactUnlessAdmin(
            getRequestContext(request).principal,
            answer.body,
          );
        }),
      );
  }
}

/** Parses and validates all parts of a request. Unknown query parameters and body fields are rejected. */
async function readInput(route: Route, request: Request, limits: BodyLimits): Promise<InputOf<Route>> {
  const issues: ValidationIssue[] = [];
  const parsePartOrRecordIssues = (
    where: string,
    schema: z.ZodObject | undefined,
    readRawPart: () => unknown,
  ): unknown => {
    if (schema === undefined) return undefined;
    const parseResult = schema.safeParse(readRawPart(), { error: explainUnknownFields });
    if (parseResult.success) return parseResult.data;
    issues.push(...toValidationIssues(where, parseResult.error));
    return undefined;
  };
  const params = parsePartOrRecordIssues('path', route.params, () => request.params);
  // A route without query parameters rejects them instead of silently ignoring them.
  const query = parsePartOrRecordIssues('query', route.query ?? NO_QUERY, () =>
    parseQuery(request, route.query ?? NO_QUERY, issues),
  );
  const headers = parsePartOrRecordIssues('header', route.headers, () => request.headers);
  if (issues.length > 0) {
    throw new ApiError('http.bad-parameter', summarizeIssues('Invalid parameter', issues), {
      advice: 'See /docs for the parameters of this route.',
      issues,
    });
  }
  const body = route.body === undefined ? undefined : await readValidatedBody(route.body, request, limits);
  return { params, query, headers, body } as InputOf<Route>;
}

const NO_QUERY = z.strictObject({});

/** List parameters are given by repetition. Repeating any other parameter is an error. */
function parseQuery(request: Request, schema: z.ZodObject, issues: ValidationIssue[]): unknown {
  const queryStart = request.originalUrl.indexOf('?');
  const searchParams = new URLSearchParams(queryStart < 0 ? '' : request.originalUrl.slice(queryStart + 1));
  return Object.fromEntries(
    [...new Set(searchParams.keys())].map((name) => {
      const values = searchParams.getAll(name);
      if (isArraySchema(schema.shape[name])) return [name, values];
      if (values.length > 1) issues.push({ at: `query.${name}`, message: 'is given more than once' });
      return [name, values[0]];
    }),
  );
}

function isArraySchema(schema: unknown): boolean {
  return schema instanceof z.ZodOptional ? isArraySchema(schema.unwrap()) : schema instanceof z.ZodArray;
}

async function readValidatedBody(
  bodyDefinition: NonNullable<Route['body']>,
  request: Request,
  limits: BodyLimits,
): Promise<unknown> {
  const parsedBody = await readJsonBody(request, {
    ...limits,
    bytes: limits.bytes + (bodyDefinition.extraBytes ?? 0),
  });
  if (parsedBody === undefined) {
    if (bodyDefinition.optional === true) return undefined;
    throw new ApiError('http.malformed', 'There is no body.', {
      advice: 'Send a JSON body, with Content-Type: application/json.',
    });
  }
  const parseResult = bodyDefinition.schema.safeParse(parsedBody.value, { error: explainUnknownFields });
  if (parseResult.success) return parseResult.data;
  const issues = toValidationIssues('body', parseResult.error);
  throw new ApiError('http.bad-body', summarizeIssues('Invalid request body', issues), {
    advice: bodyDefinition.advice ?? 'See /docs for the schema of the body.',
    issues,
  });
}

const MAX_ISSUES = 20;

/** The errors name locations and never values, because a misplaced value may be a password. */
function toValidationIssues(where: string, error: z.ZodError): ValidationIssue[] {
  return error.issues.slice(0, MAX_ISSUES).map(({ path, message }) => ({
    at: path.reduce<string>(
      (at, part) => (typeof part === 'number' ? `${at}[${part}]` : `${at}.${String(part)}`),
      where,
    ),
    message,
  }));
}

function summarizeIssues(subject: string, [first, ...otherIssues]: readonly ValidationIssue[]): string {
  if (first === undefined) return `${subject}.`;
  const moreIssuesSuffix = otherIssues.length === 0 ? '' : ` (and ${otherIssues.length} more)`;
  // Some messages already end with a full stop.
  return `${subject}: ${first.at}: ${first.message.replace(/\.$/, '')}${moreIssuesSuffix}.`;
}
