import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { type z } from 'zod';
import { pollUntil } from '@etcd-kloset/timing';
import { type Problem } from '../contract/problems.ts';
import { OPERATIONS } from '../contract/route-table.ts';
import { assertMatchesContract } from './contract-check.ts';
import { type KeyName, type TestApi } from './test-api.ts';

export interface CallOptions {
  /** Default: the administrator's. */
  readonly key?: KeyName;
  readonly params?: Readonly<Record<string, string>>;
  readonly query?: string | Readonly<Record<string, string | number>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

export type OperationId = keyof typeof OPERATIONS;
type Answers<Id extends OperationId> = (typeof OPERATIONS)[Id]['answers'];

/** The body type of an operation's response with this status. */
type BodyOf<Id extends OperationId, Status extends number> = Status extends keyof Answers<Id>
  ? Answers<Id>[Status] extends { readonly schema: infer Schema extends z.ZodType }
    ? z.output<Schema>
    : undefined
  : Problem;

export interface Called<Body> {
  readonly headers: Headers;
  readonly body: Body;
}

/** Calls an operation, and checks the status and that the response conforms to the OpenAPI document. */
export async function call<Id extends OperationId, const Status extends number>(
  { url, tokens }: Pick<TestApi, 'url' | 'tokens'>,
  operationId: Id,
  status: Status,
  { key = 'admin', params = {}, query = '', headers = {}, body }: CallOptions = {},
): Promise<Called<BodyOf<Id, Status>>> {
  const route = OPERATIONS[operationId];
  const path = route.path.replaceAll(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(params[name]!));
  const search = typeof query === 'string' ? query : new URLSearchParams(stringifyQuery(query)).toString();
  const answer = await fetch(`${url}${path}${search === '' ? '' : `?${search}`}`, {
    method: route.method.toUpperCase(),
    headers: {
      authorization: `Bearer ${tokens[key]}`,
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      ...headers,
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const checked = await assertMatchesContract(route, answer);
  if (answer.status !== status) {
    throw new Error(`${operationId} answered ${answer.status}, not ${status}: ${JSON.stringify(checked)}`);
  }
  return { headers: answer.headers, body: checked as BodyOf<Id, Status> };
}

function stringifyQuery(query: Readonly<Record<string, string | number>>): Record<string, string> {
  return Object.fromEntries(Object.entries(query).map(([name, value]) => [name, String(value)]));
}

/** Far above the normal duration of any wait, and below the limit of a test. */
const WAIT_MS = 240_000;

/**
 * Polls until the condition holds. The error of a timeout shows the last result.
 *
 * @param maxExtraPauseMs 0 keeps the short interval, for a `look` that advances a simulated clock
 */
export async function until<Result>(
  look: () => Promise<Result> | Result,
  holds: (result: Result) => boolean,
  { maxExtraPauseMs = 175 } = {},
): Promise<Result> {
  let result!: Result;
  const onTimeout = (): never => {
    throw new Error(`Timed out. The last result was ${inspect(result, { depth: 6 })}`);
  };
  const startMs = performance.now();
  const probe = async (): Promise<boolean> => {
    if (holds((result = await look()))) return true;
    // The requests take CPU time from the API, so a long wait polls less often.
    await sleep(Math.min((performance.now() - startMs) / 10, maxExtraPauseMs));
    return false;
  };
  await pollUntil(probe, { intervalMs: 25, timeoutMs: WAIT_MS, onTimeout });
  return result;
}

/** Waits for the first scan of these stores. */
export async function untilScanned(
  api: Pick<TestApi, 'url' | 'tokens'>,
  ...stores: readonly string[]
): Promise<void> {
  for (const store of stores) {
    await until(
      () => call(api, 'readStore', 200, { params: { store } }),
      ({ body }) => body.state === 'reachable',
    );
  }
}
