import { newApiKey } from '@etcd-kloset/platform';
import { describeWith, EtcdCluster, RedisServer, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { OPERATIONS } from './contract/route-table.ts';
import { call, type OperationId, untilScanned } from './spec-support/call.ts';
import { assertMatchesContract } from './spec-support/contract-check.ts';
import { makeDefinitionFiles, type DefinitionFiles } from './spec-support/definition-files.ts';
import {
  getBodyExample,
  type Given,
  type Operation,
  operations,
  getBodySchema,
  invalidVariants,
  iterateParameterValues,
} from './spec-support/documented-requests.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const KEY = '/registry/configmaps/shop/web';
const joinKey = newApiKey('fleet');
const JOIN_KEY = {
  name: 'fleet',
  hash: joinKey.hash,
  store: 'main',
  image: 'etcd-kloset',
};
/** The codes that a request must never get if it conforms to the document. */
const MALFORMED = ['http.malformed', 'http.bad-parameter', 'http.bad-body', 'http.wrong-type'];

/**
 * Expected refusals: the fixtures are a configured cluster and a job that has not failed, and no copy, dead
 * letter, key, ticket, session, problem, provider or snapshot from an example exists.
 */
const REFUSED =
  'createCluster deleteCluster patchCluster putCluster checkJoin joinCluster confirmIncidents retryJob retryCopy buildRestoreManifest downloadWithTicket createTemporaryKey deriveChunkKeys queryStoredObjects readStoredObject recordStoreAccess retrieveStoredObject pauseSchedule retryDeadLetter testWebhook beginOpenId beginSession finishOpenId'.split(
    ' ',
  );

/** `npm run test:fuzz` generates more requests, combines parameters and uses every role. */
const tools = Promise.all([requireRedis(), requireEtcd('3.5')]);
await describeWith(tools, 'requests generated from the OpenAPI document', ([program]) => {
  let redis: RedisServer;
  let etcd: EtcdCluster;
  let store: TestStore;
  let signing: DefinitionFiles;
  let api: TestApi;
  /** Existing values for the parameters that name a resource. */
  let known: Readonly<Record<string, string>>;

  beforeAll(async () => {
    [redis, etcd, store] = await Promise.all([
      RedisServer.start(program),
      EtcdCluster.start(),
      makeTestStore(),
    ]);
    const client = await etcd.createClient();
    await client.put(KEY, '{"kind":"ConfigMap","apiVersion":"v1"}');
    const snapshot = await store.backUp('prod-1', etcd.endpoints);
    signing = makeDefinitionFiles();
    const cluster = { store: 'main', endpoints: [...etcd.endpoints], schedule: { cron: '0 3 29 2 *' } };
    api = await startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: {
        clusters: { 'prod-1': cluster },
        definitions: signing.definitions,
        api: { publicUrl: 'http://127.0.0.1', joinKeys: [JOIN_KEY] },
      },
    });
    await untilScanned(api, 'main');
    const { body } = await call(api, 'requestBackup', 202, { params: { cluster: 'prod-1' } });
    known = {
      snapshot,
      job: body.job.id,
      cluster: 'prod-1',
      store: 'main',
      key: KEY,
      letter: 'none',
    };
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    await etcd.stop();
    store.remove();
    signing.remove();
  });
  afterEach(() => {
    expect(api.lines.filter((line) => (JSON.parse(line) as { level: string }).level === 'error')).toEqual([]);
  });

  /**
   * Sends a request with the required and the given parameters, and validates the response. @returns its
   * error code
   */
  async function ask(
    { operationId, parameters = [], requestBody, description = '' }: Operation,
    given: Given,
    body?: unknown,
  ) {
    const route = OPERATIONS[operationId];
    const query = new URLSearchParams();
    const apiKey = description.includes('`reader`') ? api.tokens.reader : api.tokens.admin;
    const headers: Record<string, string> = {
      authorization: `Bearer ${route.role === 'join' ? joinKey.token : apiKey}`,
    };
    let address: string = route.path;
    for (const { name, in: place, required = false } of parameters) {
      const values = given[`${place} ${name}`] ?? (required ? [known[name] ?? 'prune'] : []);
      for (const value of values) {
        if (place === 'path') address = address.replace(`{${name}}`, encodeURIComponent(value));
        else if (place === 'query') query.append(name, value);
        else headers[name] = Buffer.from(value).toString('latin1');
      }
    }
    const sent = body ?? (requestBody?.required === true ? getBodyExample(requestBody) : undefined);
    if (sent !== undefined) headers['content-type'] = 'application/json';
    const stop = new AbortController();
    const answer = await fetch(`${api.url}${address}?${query.toString()}`, {
      method: route.method.toUpperCase(),
      headers,
      signal: stop.signal,
      ...(sent === undefined ? {} : { body: JSON.stringify(sent) }),
    });
    const checked = (await assertMatchesContract(route, answer)) as { readonly code?: string } | undefined;
    // For a stream or a download, the start of the response is enough.
    if (!answer.bodyUsed) stop.abort();
    return answer.status < 400 ? undefined : checked!.code;
  }

  /**
   * Sends all requests concurrently, because some wait for a store keeper that is not running. @returns the
   * error codes in order
   */
  async function askAll(
    requests: Iterable<readonly [Operation, Given, unknown?]>,
    expected: (code: string | undefined) => boolean,
  ): Promise<{ operation: OperationId; code: string | undefined }[]> {
    const answers = await Promise.all(
      Array.from(requests, async ([operation, given, body]) => {
        const code = await ask(operation, given, body);
        return { operation: operation.operationId, given, body, code };
      }),
    );
    expect(answers.filter(({ code }) => !expected(code))).toEqual([]);
    return answers;
  }
  const withBody = operations.filter(({ requestBody }) => requestBody !== undefined);

  it('are accepted with minimal input, with each allowed value, and with the examples', async () => {
    const isWellFormed = (code: string | undefined): boolean => !MALFORMED.includes(code!);
    // These go first, because together with the others they could exceed the limit on concurrent reads.
    const minimal = await askAll(
      operations.map((operation) => [operation, {}] as const),
      isWellFormed,
    );
    const answers = await askAll(
      [
        ...iterateParameterValues('good'),
        ...withBody.map((operation) => [operation, {}, getBodyExample(operation.requestBody!)] as const),
      ],
      isWellFormed,
    );
    expect(answers.length).toBeGreaterThan(100);
    const refused = minimal.filter(({ code }) => code !== undefined);
    expect(refused.map(({ operation }) => operation)).toEqual(REFUSED);
  });

  it('are rejected with an invalid value', async () => {
    const asked = await askAll(iterateParameterValues('bad'), (code) => code === 'http.bad-parameter');
    expect(asked.length).toBeGreaterThan(50);
  });

  it('are rejected if the body has a missing, extra or mistyped field', async () => {
    const spoiltBodies = withBody.flatMap((operation) =>
      Array.from(
        invalidVariants(getBodyExample(operation.requestBody!), getBodySchema(operation.requestBody!)),
        (body) => [operation, {}, body] as const,
      ),
    );
    const asked = await askAll(spoiltBodies, (code) => code === 'http.bad-body');
    expect(asked.length).toBeGreaterThan(50);
  });
});
