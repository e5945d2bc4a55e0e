import * as fc from 'fast-check';
import { FORMAT_VALUES } from '@etcd-kloset/api/testing';
import { type Document, fetchOpenApiDocument, type Parameter, type Schema } from './document.ts';
import { type FuzzSystem } from './fuzz-system.ts';

/** Error codes that the API must never return for a request that conforms to the document. */
const MALFORMED = ['http.malformed', 'http.bad-parameter', 'http.bad-body', 'http.wrong-type'];

/** Valid cluster names that are awkward to escape. */
const CLUSTERS = ['prod-1', 'a b/ü', '...', '%2e%2e', 'クラスター', 'a?b#c', "'; --"];

/** Event types that already exist for every cluster that has been backed up. */
const PAST_EVENTS = ['backup.requested', 'backup.committed'];

/**
 * Returns the OpenAPI document with parameters restricted to existing resources, because purely random values
 * would only produce 404 responses. Cluster endpoints are restricted to the test's own, so generated requests
 * reach nothing else.
 *
 * @param key the API key whose jobs and snapshots are used as values
 * @param seed chooses the values of the API's own string formats, which the fuzzer cannot generate
 */
export async function restrictToExistingResources(
  fuzzed: Pick<FuzzSystem, 'url' | 'keys' | 'endpoints'>,
  key: keyof FuzzSystem['keys'] = 'admin',
  seed = 1,
): Promise<Document> {
  const document = await fetchOpenApiDocument(fuzzed, (code) => !MALFORMED.includes(code));
  await replaceFormatsByValues(document, seed);
  for (const name of ['NewCluster', 'ClusterChange', 'ConnectionTest'])
    restrictClusterSchema(document, name, fuzzed.endpoints);
  // A patch may hold anything, so it must not bring in other endpoints.
  const { schemas } = document.components;
  for (const field of Object.keys(schemas['ClusterPatch']!.properties!))
    schemas['ClusterPatch']!.properties![field] = schemas['ClusterChange']!.properties![field]!;
  const known = await listExistingValues(fuzzed, key);
  for (const [path, operations] of Object.entries(document.paths)) {
    const { next } = path.includes('{') ? {} : await fetchPage(fuzzed, key, `${path}?limit=1`);
    for (const operation of Object.values(operations)) {
      for (const content of Object.values(operation.requestBody?.content ?? {})) delete content.example;
      // A list with a single page has no valid cursor.
      const cursors: Values = next === undefined ? {} : { 'query cursor': [next] };
      removeExclusiveParameters(operation.parameters ?? [], seed);
      restrictParameters(operation.parameters ?? [], { ...known, ...cursors });
    }
  }
  return document;
}

function restrictClusterSchema({ components }: Document, name: string, endpoints: readonly string[]): void {
  const { properties } = components.schemas[name]!;
  Object.assign(properties!, {
    ...(name === 'NewCluster' ? { name: { enum: CLUSTERS } } : {}),
    store: { enum: ['main'] },
    labels: { enum: [{ team: 'red' }, { team: 'blue', 'example.net/tier': '1' }, {}] },
    endpoints: { type: 'array', minItems: 1, maxItems: 2, items: { enum: endpoints } },
    allowedEndpoints: { enum: [['127.0.0.0/8'], ['*.shop.svc', '127.0.0.1'], ['10.0.0.0/8']] },
  });
  const { schedule } = properties!;
  // A schedule that fires during the run would start backups.
  Object.assign(schedule!.properties!, { cron: { enum: ['0 3 1 7 *', '15 4 1 1 *'] } });
}

const VALUES_PER_FORMAT = 10;

async function replaceFormatsByValues(part: unknown, seed: number): Promise<void> {
  if (typeof part !== 'object' || part === null) return;
  const schema = part as Schema;
  const [, values] = Object.entries(FORMAT_VALUES).find(([format]) => format === schema['format']) ?? [];
  if (values !== undefined) {
    schema['enum'] = [...new Set(await fc.sample(values.valid, { seed, numRuns: VALUES_PER_FORMAT }))];
    delete schema['format'];
  }
  for (const child of Object.values(schema)) await replaceFormatsByValues(child, seed);
}

/** Pairs of parameters that cannot be combined, which OpenAPI can say only in their descriptions. */
const EXCLUSIVE = [
  ['revision', 'time'],
  ['beforeRevision', 'beforeTime'],
];

/** Keeps one parameter of each pair. Consecutive seeds keep different ones. */
function removeExclusiveParameters(parameters: Parameter[], seed: number): void {
  for (const pair of EXCLUSIVE) {
    const positions = pair.map((name) => parameters.findIndex((parameter) => parameter.name === name));
    if (!positions.includes(-1)) parameters.splice(positions[seed % 2]!, 1);
  }
}

/** Allowed values, keyed by the location and name of a parameter, such as `path job`. */
type Values = Readonly<Record<string, readonly unknown[]>>;

async function listExistingValues(
  fuzzed: Pick<FuzzSystem, 'url' | 'keys'>,
  key: keyof FuzzSystem['keys'],
): Promise<Values> {
  const listFieldValues = async (list: string, field: string, as = key): Promise<unknown[]> =>
    (await fetchPage(fuzzed, as, `/v1/${list}`)).items!.map((item) => item[field]);
  const clusters = await listFieldValues('snapshots', 'cluster');
  return {
    'path snapshot': await listFieldValues('snapshots', 'id'),
    'path job': await listFieldValues('jobs', 'id'),
    'path letter': await listFieldValues('webhooks/dead-letters', 'id', 'admin'),
    'path store': ['main'],
    'query store': ['main'],
    'path cluster': [...CLUSTERS, ...clusters],
    'query cluster': clusters,
    // Start from the first event, so that the stream responds immediately.
    'query last-event-id': ['0-0'],
    'header last-event-id': ['0-0'],
  };
}

/**
 * Parameters whose values the API generates. They are omitted, because random values would fail most
 * requests. So is `wait`, because a backup may never finish.
 */
const OMITTED_PARAMETERS = ['query wait', 'query cursor', 'header if-match', 'header if-none-match'];

function restrictParameters(parameters: Parameter[], values: Values): void {
  for (const parameter of [...parameters]) {
    const at = `${parameter.in} ${parameter.name}`;
    const known = values[at];
    if (known !== undefined) {
      parameter.schema = { enum: known };
      delete parameter.examples;
    } else if (OMITTED_PARAMETERS.includes(at)) parameters.splice(parameters.indexOf(parameter), 1);
    if (at === 'query last-event-id') parameter.required = true;
    if (at === 'query type') parameter.schema = { type: 'array', items: { enum: PAST_EVENTS }, maxItems: 2 };
  }
}

interface ListPage {
  readonly items?: readonly Record<string, unknown>[];
  readonly next?: string;
}

async function fetchPage(
  { url, keys }: Pick<FuzzSystem, 'url' | 'keys'>,
  key: keyof FuzzSystem['keys'],
  path: string,
): Promise<ListPage> {
  const answer = await fetch(url + path, { headers: { authorization: `Bearer ${keys[key]}` } });
  const isPage = answer.headers.get('content-type')?.startsWith('application/json') === true;
  return isPage ? ((await answer.json()) as ListPage) : {};
}
