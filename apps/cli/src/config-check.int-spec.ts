import {
  describeWith,
  EtcdCluster,
  reserveFreePorts,
  makeCertificates,
  READER,
  RedisServer,
  requireRedis,
  ROOT,
} from '@etcd-kloset/testing';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Writable } from 'node:stream';
import { runCommandLine } from './run.ts';

let folder: string;
beforeAll(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'kloset-config-check-'));
});
afterAll(() => rm(folder, { recursive: true }));
const at = (name: string): string => path.join(folder, name);

interface Result {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

async function runCli(words: readonly string[], environment: Record<string, string> = {}): Promise<Result> {
  const output = { stdout: '', stderr: '' };
  const into = (name: keyof typeof output): Writable =>
    new Writable({
      write(chunk: Buffer, _encoding, done) {
        output[name] += chunk.toString();
        done();
      },
    });
  const { signal } = new AbortController();
  const host = { stdout: into('stdout'), stderr: into('stderr'), signal };
  const code = await runCommandLine(words, {
    ...host,
    environment: { XDG_STATE_HOME: at('state'), ...environment },
  });
  return { code, ...output };
}

interface Document {
  readonly ok: boolean;
  readonly problems: readonly { readonly path: string; readonly line: number | null }[];
  readonly reached: readonly {
    readonly kind: string;
    readonly name: string | null;
    readonly ok: boolean;
    readonly error: { readonly code: string } | null;
  }[];
}

it('services notify tests one webhook or all, and fails if one of them does', async () => {
  const server = createServer((request, response) =>
    response.writeHead(request.url === '/good' ? 200 : 403).end(),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const webhooks = ['good', 'bad'].map((name) => ({
    name,
    format: 'slack',
    url: `${origin}/${name}`,
    allowPrivate: true,
  }));
  await writeFile(at('hooks.yaml'), JSON.stringify({ webhooks }));
  const notify = (...words: string[]): Promise<Result> =>
    runCli(['services', 'notify', ...words], { ETCD_KLOSET_CONFIG: at('hooks.yaml') });
  try {
    expect(await notify('good')).toMatchObject({ code: 0, stdout: 'sent    good\n' });
    const all = await notify('--json');
    expect([all.code, JSON.parse(all.stdout)]).toMatchObject([
      1,
      {
        ok: false,
        webhooks: [{ delivered: true }, { delivered: false, error: { code: 'webhook.refused' } }],
      },
    ]);
    expect(await notify('god')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('It has: good, bad.') as string,
    });
  } finally {
    server.close();
  }
});

describe('services check', () => {
  it('reports problems with their line numbers, as text and as JSON', async () => {
    await writeFile(at('wrong.yaml'), 'stores:\n  main: { urll: /srv }\n');
    const { code, stdout, stderr } = await runCli(['services', 'check', '--config', at('wrong.yaml')]);
    expect([code, stderr]).toEqual([1, '']);
    expect(stdout).toContain('line 2, column 11: stores.main.urll is not a key here. Did you mean url?');
    const { problems } = JSON.parse(
      (await runCli(['services', 'check', at('wrong.yaml'), '--json'])).stdout,
    ) as Document;
    expect(problems).toContainEqual(expect.objectContaining({ path: 'stores.main.urll', line: 2 }));
  });

  it('rejects a retention rule that keeps nothing', async () => {
    await writeFile(at('zero.yaml'), 'stores:\n  main: { url: /m, retention: { keepWithin: 0d } }\n');
    const { code, stdout } = await runCli(['services', 'check', at('zero.yaml')]);
    expect(code).toBe(1);
    expect(stdout).toContain('line 2, column 20: stores.main.retention keeps nothing');
  });

  it('warns about unknown variables and look-alike cluster names', async () => {
    const cluster = "{ store: main, endpoints: ['127.0.0.1:1'] }";
    await writeFile(
      at('odd.yaml'),
      `stores: { main: { url: /m } }\nclusters:\n  Größe: ${cluster}\n  Gro\u0308ße: ${cluster}\n`,
    );
    const { code, stderr } = await runCli(['services', 'check', at('odd.yaml')], {
      ETCD_KLOSET_LOG_LEVLE: 'x',
    });
    expect(code).toBe(0);
    expect(stderr).toContain('the variable ETCD_KLOSET_LOG_LEVLE does not match any setting');
    expect(stderr).toContain('two clusters have names that look like Größe');
  });

  it('fails for an empty or missing file', async () => {
    await writeFile(at('empty.yaml'), '');
    expect(await runCli(['services', 'check', at('empty.yaml')])).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('The file is empty') as string,
    });
    expect(await runCli(['services', 'check', at('nowhere.yaml')])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('There is no configuration file') as string,
    });
  });
});

await describeWith(requireRedis(), 'services check --connect', (program) => {
  let redis: RedisServer;
  let etcd: EtcdCluster;
  beforeAll(async () => {
    [redis, etcd] = await Promise.all([
      RedisServer.start(program, { password: 'of-redis' }),
      EtcdCluster.start({ auth: true }),
    ]);
    const owner = ['--store', at('store'), '--key-file', at('identity')];
    expect(await runCli(['init', at('store'), '--generate-identity', at('identity')])).toMatchObject({
      code: 0,
    });
    expect(await runCli(['keys', 'writer', ...owner, '--output', at('writer')])).toMatchObject({ code: 0 });
  });
  afterAll(() => Promise.all([redis.stop(), etcd.stop()]));

  it('connects to everything in the configuration, and names what fails', async () => {
    await writeFile(at('pager'), 'whsec_secret\n');
    const cluster = (user: string, password: string): string =>
      `{ store: main, endpoints: ['${etcd.endpoints[0]!}'], auth: { user: ${user}, passwordEnv: ${password} } }`;
    await writeFile(
      at('services.yaml'),
      `stores:
  main: { url: store, writerKeyFile: writer, identityFile: identity }
  gone: { url: nowhere, writerKeyFile: writer }
clusters:
  sound: ${cluster(ROOT.name, 'ROOT_PASSWORD')}
  weak: ${cluster(READER.name, 'READER_PASSWORD')}
  secretless: ${cluster(ROOT.name, 'NOT_SET')}
webhooks:
  - { name: pager, url: 'https://127.0.0.1:1/', allowPrivate: true, secretFile: pager }
  - { name: other, url: 'https://pager.invalid/other', secretFile: missing }
`,
    );
    const environment = {
      REDIS_URL: redis.url,
      // `echo` leaves this newline in a secret.
      ROOT_PASSWORD: `${ROOT.password}\n`,
      READER_PASSWORD: READER.password,
    };
    const words = ['services', 'check', at('services.yaml'), '--connect'];
    const { code, stdout } = await runCli([...words, '--json'], environment);
    expect(code).toBe(1);
    const { reached } = JSON.parse(stdout) as Document;
    expect(reached.map(({ kind, name, error }) => [kind, name, error?.code ?? 'ok'])).toEqual([
      ['redis', null, 'ok'],
      ['store', 'main', 'ok'],
      ['store', 'gone', 'storage.missing'],
      ['webhook', 'pager', 'ok'],
      ['webhook', 'other', 'secret.unreadable'],
      ['cluster', 'sound', 'ok'],
      ['cluster', 'weak', 'etcd.permission-denied'],
      ['cluster', 'secretless', 'secret.unreadable'],
    ]);
    const refused = await runCli(words, {
      ...environment,
      REDIS_URL: redis.url.replace('of-redis', 'mistyped'),
    });
    expect(refused.stdout).toMatch(/^FAILED {2}redis: /m);
    expect(refused.stdout).toMatch(/^ok {6}store main$/m);
    expect(refused.stdout).not.toContain('mistyped');
  });

  it('fails for each mistake on which the running services would fail', async () => {
    await writeFile(at('short'), 'too short\n');
    await runCli(['init', at('foreign'), '--generate-identity', at('foreign-identity')]);
    const etcdSettings = `endpoints: ['${etcd.endpoints[0]!}'], auth: { user: ${ROOT.name}, passwordEnv: ROOT_PASSWORD }`;
    await writeFile(
      at('mistakes.yaml'),
      `definitions: { credentialsKeyFile: short }
limits: { spoolFolder: short/spool }
stores:
  main: { url: store, writerKeyFile: writer, replicateTo: [foreign] }
  foreign: { url: foreign }
clusters:
  keyless: { store: foreign, ${etcdSettings} }
  attaching: { store: main, attach: [missing.pem], ${etcdSettings} }
  self-backed: { store: main }
webhooks:
  - { name: private, format: slack, url: 'http://127.0.0.1:1/' }
  - { name: by-name, format: slack, url: 'http://localhost:1/' }
  - { name: queue, format: bullmq }
  - { name: locked-queue, format: bullmq, url: '${redis.url.replace('of-redis', 'mistyped')}' }
`,
    );
    const environment = { REDIS_URL: redis.url, ROOT_PASSWORD: ROOT.password };
    const { stdout } = await runCli(
      ['services', 'check', at('mistakes.yaml'), '--connect', '--json'],
      environment,
    );
    const { reached } = JSON.parse(stdout) as Document;
    expect(reached.map(({ kind, name, error }) => [kind, name, error?.code ?? 'ok'])).toEqual([
      ['redis', null, 'ok'],
      ['definitions', null, 'secret.unreadable'],
      ['folder', at('short/spool'), 'spool.unwritable'],
      ['store', 'main', 'store.other-keys'],
      ['store', 'foreign', 'ok'],
      ['webhook', 'private', 'http.forbidden-address'],
      ['webhook', 'by-name', 'http.forbidden-address'],
      ['webhook', 'queue', 'ok'],
      ['webhook', 'locked-queue', 'webhook.unreachable'],
      ['cluster', 'keyless', 'store.no-key'],
      ['cluster', 'attaching', 'backup.bad-attachment'],
      ['cluster', 'self-backed', 'ok'],
    ]);
    expect(stdout).not.toContain('mistyped');
  });

  it('reports a writer key that is limited to one cluster', async () => {
    const owner = ['--store', at('store'), '--key-file', at('identity')];
    await runCli(['keys', 'writer', ...owner, '--cluster', 'prod', '--output', at('of-prod')]);
    const check = async (clusters: string): Promise<Result> => {
      await writeFile(
        at('narrow.yaml'),
        `stores: { main: { url: store, writerKeyFile: of-prod } }\n${clusters}`,
      );
      return runCli(['services', 'check', at('narrow.yaml'), '--connect'], { REDIS_URL: redis.url });
    };
    const alone = await check('');
    expect(alone.code).toBe(0);
    expect(alone.stderr).toContain('its writer key is valid only for the cluster "prod"');
    const { code, stdout } = await check(
      `clusters: { test: { store: main, endpoints: ['${etcd.endpoints[0]!}'] } }`,
    );
    expect(code).toBe(1);
    expect(stdout).toMatch(/^FAILED {2}store main: .*only.*, not for "test"/m);
  });

  it('connects to Redis with the configured TLS certificates', async () => {
    const certificates = await makeCertificates(folder);
    const { ca, server } = certificates;
    const { cert, key } = await certificates.client('kloset');
    const [port] = await reserveFreePorts(1);
    const args = ['--tls-port', String(port), '--tls-cert-file', server.cert, '--tls-key-file', server.key];
    const secured = await RedisServer.start(program, { args: [...args, '--tls-ca-cert-file', ca] });
    const tls = `{ caFile: ${ca}, certFile: ${cert}, keyFile: ${key} }`;
    await writeFile(at('tls.yaml'), `redis: { url: 'rediss://localhost:${port}', tls: ${tls} }\n`);
    const { stdout } = await runCli(['services', 'check', at('tls.yaml'), '--connect']);
    await secured.stop();
    expect(stdout).toMatch(/^ok {6}redis$/m);
  });
});
