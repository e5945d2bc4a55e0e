import { randomUUID } from 'node:crypto';
import { Agent, request as httpRequest } from 'node:http';
import { text } from 'node:stream/consumers';
import { hasRole, newApiKey, type Role } from '@etcd-kloset/platform';
import { describeWith, reserveFreePorts, requireRedis } from '@etcd-kloset/testing';
import { type Document, fetchOpenApiDocument } from '../support/fuzz/document.ts';
import { TestSystem } from '../support/services/test-system.ts';

const METHODS = ['get', 'head', 'post', 'put', 'patch', 'delete', 'options', 'trace', 'propfind'] as const;
const KEYS = {
  admin: { role: 'admin' },
  operator: { role: 'operator' },
  viewer: { role: 'viewer' },
  reader: { role: 'reader' },
  red: { role: 'admin', clusters: { team: 'red' } },
} as const;
type Who = keyof typeof KEYS | 'nobody' | 'somebody';

/** Values for path parameters. The cluster belongs to a different team than the API key `red`. */
const VALUES: Readonly<Record<string, string>> = {
  cluster: 'blue-1',
  job: randomUUID(),
  snapshot: '20261124t193145123z-9f86d081',
  store: 'main',
  letter: `hook.${'0'.repeat(32)}`,
};

interface Answer {
  readonly status: number;
  readonly allow: string[] | undefined;
  readonly type: string | undefined;
  readonly authenticate: string | undefined;
  readonly body: string;
}

await describeWith(requireRedis(), 'every API route', (redisServer) => {
  const agent = new Agent({ keepAlive: true });
  const tokens: Record<string, string> = { somebody: 'ek_somebody_wrong' };
  let system: TestSystem;
  let url: string;
  let document: Document;
  /** A cluster definition whose etcd endpoint is a closed port. */
  let cluster: { readonly store: string; readonly endpoints: string[]; readonly labels: { team: string } };
  /**
   * Returns the role that an operation requires, or undefined if the OpenAPI document lacks it. HEAD counts
   * as GET.
   */
  const requiredRole = (path: string, method: string): string | undefined => {
    const operation = document.paths[path]?.[method === 'head' ? 'get' : method];
    if (operation === undefined) return undefined;
    if (operation.security?.length === 0) return 'public';
    if (operation.description?.includes('Needs a join key') === true) return 'join';
    return /Needs the role `(\w+)`/.exec(operation.description ?? '')?.[1] ?? 'viewer';
  };

  beforeAll(async () => {
    const [port, unusedPort] = await reserveFreePorts(2);
    cluster = { store: 'main', endpoints: [`http://127.0.0.1:${unusedPort!}`], labels: { team: 'blue' } };
    const keys = Object.entries(KEYS).map(([name, key]) => {
      const { token, hash } = newApiKey(name);
      tokens[name] = token;
      return { name, ...key, hash };
    });
    system = await TestSystem.start({
      redisServer,
      stores: ['main'],
      configuration: {
        clusters: { 'blue-1': cluster },
        api: {
          listen: { host: '127.0.0.1', port: port! },
          rateLimit: { requestsPerMinute: 1_000_000, unauthenticatedPerMinute: 1_000_000 },
          keys,
        },
      },
    });
    url = `http://127.0.0.1:${port!}`;
    await system.run('api');
    document = await fetchOpenApiDocument({ url });
  });
  afterAll(async () => {
    agent.destroy();
    await system.stop();
  });

  function ask(method: string, path: string, who: Who): Promise<Answer> {
    // Send the raw path, because the URL class would normalize `..` segments away.
    const target = path.replaceAll(/\{(\w+)\}/g, (_, name: string) => VALUES[name]!);
    const token = tokens[who];
    return new Promise((resolve, reject) => {
      const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
      const { hostname, port } = new URL(url);
      const options = { hostname, port, path: target, method: method.toUpperCase(), headers, agent };
      const asked = httpRequest(options);
      asked.on('error', reject);
      asked.on('response', (response) => {
        const { 'content-type': type, 'www-authenticate': authenticate, allow } = response.headers;
        const common = { status: response.statusCode!, allow: allow?.split(', ').sort() };
        const rest = { type: type?.split(';')[0], authenticate };
        // An accepted event stream never ends, so close it here.
        if (type?.startsWith('text/event-stream') === true && method !== 'head') {
          response.destroy();
          resolve({ ...common, ...rest, body: '' });
        } else text(response).then((body) => resolve({ ...common, ...rest, body }), reject);
      });
      asked.end();
    });
  }

  async function each(
    methods: readonly string[],
    check: (path: string, method: string) => Promise<unknown>,
  ): Promise<void> {
    for (const path of Object.keys(document.paths)) {
      for (const method of methods) await check(path, method);
    }
  }

  it.each(['nobody', 'somebody'] as const)('returns 401 without a valid API key: %s', async (who) => {
    let refused = 0;
    await each(METHODS, async (path, method) => {
      const role = requiredRole(path, method);
      if (role === undefined || role === 'public') return;
      const { status, type, authenticate, body } = await ask(method, path, who);
      const where = `${method} ${path}`;
      expect([where, status, type, authenticate]).toEqual([
        where,
        401,
        'application/problem+json',
        expect.stringContaining('Bearer'),
      ]);
      expect(body).toMatch(method === 'head' ? /^$/ : /"code":"auth.unauthenticated"/);
      refused++;
    });
    expect(refused).toBeGreaterThan(30);
  });

  it.each(['viewer', 'reader', 'operator', 'admin'] as const)(
    'returns 403 to the role %s if it requires another role',
    async (who) => {
      let refused = 0;
      await each(METHODS, async (path, method) => {
        const role = requiredRole(path, method);
        if (role === undefined || role === 'public' || role === 'join') return;
        if (hasRole({ name: who, role: who, clusters: undefined }, role as Role)) return;
        const { status, body } = await ask(method, path, who);
        const where = `${method} ${path}`;
        expect([where, status]).toEqual([where, 403]);
        expect(body).toMatch(method === 'head' ? /^$/ : /"code":"auth.role-needed"/);
        refused++;
      });
      expect(refused).toBeGreaterThan(5);
    },
  );

  it.each(['nobody', 'viewer', 'reader', 'operator'] as const)(
    'grants %s the documented access, and returns a documented status code',
    async (who) => {
      let given = 0;
      await each(METHODS, async (path, method) => {
        const operation = document.paths[path]?.[method];
        if (operation === undefined) return;
        const role = requiredRole(path, method);
        // These routes need a ticket or a browser's session, whatever the API key.
        const may =
          !['/v1/ticket/download', '/v1/clusters/{cluster}/temporary-keys'].includes(path) &&
          (role === 'public' ||
            (who !== 'nobody' && hasRole({ name: who, role: who, clusters: undefined }, role as Role)));
        const { status } = await ask(method, path, who);
        const where = `${method} ${path}`;
        expect([where, ![401, 403].includes(status)]).toEqual([where, may]);
        expect([where, Object.keys(operation.responses)]).toEqual([
          where,
          expect.arrayContaining([String(status)]),
        ]);
        if (may) given++;
      });
      expect(given).toBeGreaterThan(who === 'nobody' ? 2 : 10);
    },
  );

  it('hides the resources of one team from the API key of another team', async () => {
    let asked = 0;
    await each(METHODS, async (path, method) => {
      if (requiredRole(path, method) === undefined || !/\{(cluster|job|snapshot|letter)\}/.test(path)) return;
      const { status } = await ask(method, path, 'red');
      const where = `${method} ${path}`;
      // 400 is possible because the request has no body, and the body is validated first.
      const refusals = requiredRole(path, method) === 'join' ? [401] : [400, 403, 404];
      expect([where, refusals.includes(status)]).toEqual([where, true]);
      asked++;
    });
    expect(asked).toBeGreaterThan(15);
    for (const list of [
      'clusters',
      'jobs',
      'snapshots',
      'schedules',
      'jobs?cluster=blue-1',
      'snapshots?cluster=blue-1',
    ]) {
      const { status, body } = await ask('get', `/v1/${list}`, 'red');
      expect([list, status, JSON.parse(body)]).toEqual([list, 200, { items: [] }]);
    }
    expect((await ask('get', '/metrics', 'red')).status).toBe(403);
  });

  it.each(['nobody', 'admin'] as const)('returns 405 to %s for an undocumented method', async (who) => {
    await each(METHODS, async (path, method) => {
      if (requiredRole(path, method) !== undefined) return;
      const { status, type, allow, body } = await ask(method, path, who);
      const where = `${method} ${path}`;
      const served = METHODS.filter((each) => requiredRole(path, each) !== undefined);
      expect([where, status, type, allow]).toEqual([
        where,
        405,
        'application/problem+json',
        served.map((name) => name.toUpperCase()).sort(),
      ]);
      expect(body).toMatch(method === 'head' ? /^$/ : /"code":"http.wrong-method"/);
    });
  });

  it('of the queue dashboard requires an unrestricted admin key, for every method', async () => {
    const paths = [
      '/queues',
      '/queues/',
      '/queues/api/queues',
      '/queues/api/queues/requests/pause',
      '/queues/x',
    ];
    for (const path of [...paths, '/queues/static/js/none.js', '/queues/%2e%2e/v1/clusters']) {
      for (const method of METHODS) {
        for (const [who, status] of [
          ...(['nobody', 'somebody'] as const).map((each) => [each, 401] as const),
          ...(['viewer', 'operator', 'red'] as const).map((each) => [each, 403] as const),
        ]) {
          const answer = await ask(method, path, who);
          expect([method, path, who, answer.status, answer.type]).toEqual([
            ...[method, path, who],
            ...[status, 'application/problem+json'],
          ]);
        }
      }
    }
    const { status, body } = await ask('get', '/queues/', 'admin');
    expect([status, body]).toEqual([200, expect.stringContaining('etcd-kloset')]);
  });

  it('of the documentation is public and read-only, and reveals no cluster name or address', async () => {
    for (const path of ['/docs', '/docs/start.js', '/docs/swagger-ui.css', '/openapi.json']) {
      const { status, body } = await ask('get', path, 'nobody');
      expect([path, status]).toEqual([path, 200]);
      expect(body).not.toMatch(/blue-1|127\.0\.0\.1/);
      for (const method of ['post', 'put', 'delete', 'patch']) {
        expect([404, 405]).toContain((await ask(method, path, 'nobody')).status);
      }
    }
  });
});
