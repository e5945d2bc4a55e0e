import { ApiProblem, bodyOf, createClient, itemsOf } from './client.ts';
import { backUp, BackupFailed, events, waitForBackup } from './index.ts';

/** Creates a client that gets the given responses in order, and records its requests. */
function createTestClient(...answers: readonly Response[]) {
  const asked: Request[] = [];
  const left = [...answers];
  const fetch = (request: Request): Promise<Response> => {
    asked.push(request);
    return Promise.resolve(left.shift()!);
  };
  return { asked, client: createClient({ url: 'https://kloset.example/backups', key: 'ek_x', fetch }) };
}
const json = (body: unknown, init: ResponseInit = {}): Response => Response.json(body, init);

describe('an API call', () => {
  it('is sent to the base URL with the API key, and returns the body on success', async () => {
    const { asked, client } = createTestClient(json({ items: [] }));
    const query = { cluster: 'a b/c' };
    expect(await bodyOf(client.GET('/v1/snapshots', { params: { query } }))).toEqual({ items: [] });
    expect(asked[0]!.url).toBe('https://kloset.example/backups/v1/snapshots?cluster=a%20b%2Fc');
    expect(asked[0]!.headers.get('authorization')).toBe('Bearer ek_x');
  });

  it('never takes the API key to an http:// address outside loopback', async () => {
    const options = {
      url: 'http://kloset.example',
      key: 'ek_x',
      fetch: () => Promise.resolve(json({}, { status: 401 })),
    };
    expect(() => createClient(options)).toThrow('does not use TLS');
    await expect(events(options).next()).rejects.toMatchObject({ code: 'http.unencrypted' });
  });

  it('throws an ApiProblem with the error code and advice', async () => {
    const problem = {
      type: 'urn:etcd-kloset:problem:http.too-many',
      title: 'Too many at once',
      status: 429,
      code: 'http.too-many',
      detail: 'These are more.',
      advice: 'Wait.',
      instance: 'urn:uuid:x',
    };
    const headers = { 'content-type': 'application/problem+json', 'retry-after': '7' };
    const { client } = createTestClient(json(problem, { status: 429, headers }));
    const call = bodyOf(client.GET('/v1/stores'));
    await expect(call).rejects.toThrow(ApiProblem);
    await expect(call).rejects.toMatchObject({
      message: 'These are more.',
      status: 429,
      code: 'http.too-many',
      advice: 'Wait.',
      retryAfterSeconds: 7,
      problem,
    });
  });

  it('reports an error response that did not come from the API', async () => {
    const { client } = createTestClient(new Response('<h1>Bad gateway</h1>', { status: 502 }));
    await expect(bodyOf(client.GET('/v1/stores'))).rejects.toMatchObject({
      name: 'ApiProblem',
      status: 502,
      code: undefined,
      message: 'The request did not reach the API: a proxy or another server responded with status 502.',
    });
  });

  it('follows the cursor through all pages of a list', async () => {
    const { asked, client } = createTestClient(json({ items: [1, 2], next: 'two' }), json({ items: [3] }));
    const items: unknown[] = [];
    const pages = (cursor?: string) => client.GET('/v1/jobs', { params: { query: { cursor } } });
    for await (const item of itemsOf(pages)) items.push(item);
    expect(items).toEqual([1, 2, 3]);
    expect(asked.map(({ url }) => new URL(url).search)).toEqual(['', '?cursor=two']);
  });
});

describe('waitForBackup', () => {
  const wait = (...answers: Response[]) =>
    waitForBackup(createTestClient(...answers).client, 'id', { intervalMs: 0 });

  it('waits through a retry of the backup and an outage of the API', async () => {
    const result = { proof: 'proven' };
    const retrying = json({ state: 'delayed', error: { code: 'storage.busy' } });
    expect(await wait(retrying, json({}, { status: 503 }), json({ state: 'committed', result }))).toEqual(
      result,
    );
  });

  it.each([
    ['etcd.unreachable', json({ state: 'failed', error: { code: 'etcd.unreachable' } })],
    ['backup.cancelled', json({ state: 'cancelled' })],
    ['job.not-found', json({ code: 'job.not-found', detail: '' }, { status: 404 })],
  ])('throws %s', async (code, answer) => {
    const outcome = wait(answer);
    await expect(outcome).rejects.toMatchObject({ code });
    await expect(outcome).rejects.toBeInstanceOf(answer.ok ? BackupFailed : ApiProblem);
  });
});

describe('backUp', () => {
  it('repeats its request with one idempotency key until there is a result', async () => {
    const result = { proof: 'proven' };
    const timeouts = [json({}, { status: 504 }), json({}, { status: 502 })];
    const { asked, client } = createTestClient(...timeouts, json({ job: { result } }));
    expect(await backUp(client, 'prod', { intervalMs: 0, labels: { why: 'upgrade' } })).toEqual(result);
    const keys = asked.map(({ headers }) => headers.get('idempotency-key'));
    expect(keys).toEqual([expect.any(String), keys[0], keys[0]]);
    expect(await asked[2]!.json()).toEqual({ labels: { why: 'upgrade' } });
  });

  it('throws if the snapshot is not reliable', async () => {
    const { client } = createTestClient(json({ code: 'job.unverified', detail: 'No.' }, { status: 409 }));
    await expect(backUp(client, 'prod')).rejects.toMatchObject({ code: 'job.unverified' });
  });
});
