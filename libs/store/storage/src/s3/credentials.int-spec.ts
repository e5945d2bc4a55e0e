import {
  describeWith,
  makeCertificates,
  MotoServer,
  requireMoto,
  requireMinio,
  MinioServer,
} from '@etcd-kloset/testing';
import { jest } from '@jest/globals';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import { type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { openStorage } from '../open-storage.ts';
import { type HostileServer, startScriptedHttpServer } from './testing/hostile-server.ts';

let folder: string;
let before: NodeJS.ProcessEnv;

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-aws-'));
  before = { ...process.env };
  for (const name of Object.keys(process.env)) {
    if (name.startsWith('AWS_')) Reflect.deleteProperty(process.env, name);
  }
  // Make sure that no real credentials of this machine or its cloud are used.
  Object.assign(process.env, {
    AWS_CONFIG_FILE: path.join(folder, 'config'),
    AWS_SHARED_CREDENTIALS_FILE: path.join(folder, 'credentials'),
    AWS_EC2_METADATA_DISABLED: 'true',
  });
});

afterEach(async () => {
  for (const name of Object.keys(process.env)) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, before);
  await rm(folder, { recursive: true });
});

async function putAndGet(url: string, name: string): Promise<void> {
  const storage = await openStorage(url);
  try {
    await storage.put(name, Buffer.from('bytes'));
    expect((await storage.get(name)).toString()).toBe('bytes');
  } finally {
    await storage.close();
  }
}

describe('a profile in the address', () => {
  let usual: HostileServer;
  let nas: HostileServer;
  const KEYS = 'aws_access_key_id = id\naws_secret_access_key = secret';
  beforeEach(async () => {
    [usual, nas] = await Promise.all([startScriptedHttpServer(), startScriptedHttpServer()]);
    nas.setRequestHandler(
      (_request, response) => void response.writeHead(200, { 'content-length': 5 }).end('bytes'),
    );
  });
  afterEach(() => Promise.all([usual.stop(), nas.stop()]));

  /** Reads an object with the profile `nas`, which has these lines. The default profile names another server. */
  async function readWithProfile(lines: string): Promise<string> {
    const config = `[default]\nendpoint_url = ${usual.endpoint}\n[profile nas]\n${KEYS}\n${lines}\n`;
    await writeFile(path.join(folder, 'config'), config);
    const storage = await openStorage('s3://bucket/p?profile=nas');
    try {
      return (await storage.get('object')).toString();
    } finally {
      await storage.close();
    }
  }

  it('uses its own endpoint_url, not that of the default profile', async () => {
    expect(await readWithProfile(`endpoint_url = ${nas.endpoint}`)).toBe('bytes');
    expect(usual.requests).toEqual([]);
  });

  it('prefers the S3 endpoint of its services section', async () => {
    const services = `[services own]\ns3 =\n  endpoint_url = ${nas.endpoint}`;
    expect(await readWithProfile(`endpoint_url = ${usual.endpoint}\nservices = own\n${services}`)).toBe(
      'bytes',
    );
    expect(usual.requests).toEqual([]);
  });

  it('is refused when its services section is missing', async () => {
    await expect(readWithProfile(`endpoint_url = ${nas.endpoint}\nservices = own`)).rejects.toThrow(
      '[services own]',
    );
  });

  it('gives way to AWS_ENDPOINT_URL, as in the AWS CLI', async () => {
    process.env['AWS_ENDPOINT_URL'] = nas.endpoint;
    expect(await readWithProfile(`endpoint_url = ${usual.endpoint}`)).toBe('bytes');
  });

  it('uses its addressing_style', async () => {
    const endpoint = nas.endpoint.replace('127.0.0.1', 'localhost');
    await readWithProfile(`endpoint_url = ${endpoint}\ns3 =\n  addressing_style = path`);
    expect(nas.requests).toEqual([expect.stringContaining('GET /bucket/p/object')]);
  });

  it('uses AWS_DEFAULT_REGION when it has no region', async () => {
    process.env['AWS_DEFAULT_REGION'] = 'eu-north-1';
    nas.setRequestHandler(({ headers }, response) => void response.end(headers.authorization));
    expect(await readWithProfile(`endpoint_url = ${nas.endpoint}`)).toContain('/eu-north-1/s3/');
  });

  it('trusts its ca_bundle', async () => {
    const { ca, server: pair } = await makeCertificates(folder, { intermediateCa: true });
    const identity = { cert: await readFile(pair.cert), key: await readFile(pair.key) };
    const server = createServer(identity, (_request, response) => void response.end('bytes'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    try {
      const endpoint = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
      expect(await readWithProfile(`endpoint_url = ${endpoint}\nca_bundle = ${ca}`)).toBe('bytes');
    } finally {
      server.close();
    }
  });
});

await describeWith(requireMinio(), 'on a server that checks signatures,', (program) => {
  let server: MinioServer;
  beforeAll(async () => {
    server = await MinioServer.start(program, { MINIO_SITE_REGION: 'us-east-1' });
    await server.makeBucket('bucket');
  });
  afterAll(() => server.stop());

  it('credentials from the environment are used, even with a trailing newline', async () => {
    Object.assign(process.env, server.credentials);
    await putAndGet(server.url('bucket'), 'by-environment');
    // `echo` leaves such a newline when it is used to create a Kubernetes Secret.
    for (const [name, value] of Object.entries(server.credentials)) process.env[name] = `${value}\n`;
    await putAndGet(server.url('bucket'), 'by-untidy-environment');
  });

  it.each(['put', 'stat'])(
    'a %s with a rejected key reads the credentials file again and succeeds',
    async (first) => {
      const writeKeys = (secret: string): Promise<void> =>
        writeFile(
          path.join(folder, 'credentials'),
          `[rotated]\naws_access_key_id = ${server.credentials.AWS_ACCESS_KEY_ID}\naws_secret_access_key = ${secret}\n`,
        );
      await writeKeys('revoked');
      const storage = await openStorage(`${server.url('bucket', first)}&profile=rotated`);
      await expect(storage.get('a')).rejects.toMatchObject({ code: 'storage.bad-credentials' });
      await writeKeys(server.credentials.AWS_SECRET_ACCESS_KEY);
      if (first === 'stat') await storage.stat('a');
      expect(await storage.put('a', Buffer.from('a'))).toBe('created');
      // The rejection must not be mistaken for a lack of conditional writes.
      expect(storage.capabilities.exclusivePut).toBe(true);
      await storage.close();
    },
  );

  it('a named profile provides the credentials and region instead of the environment', async () => {
    const { AWS_ACCESS_KEY_ID: access, AWS_SECRET_ACCESS_KEY: secret } = server.credentials;
    const keys = `aws_access_key_id = ${access}\naws_secret_access_key = ${secret}\n`;
    await writeFile(path.join(folder, 'credentials'), `[backups]\n${keys}[far]\n${keys}`);
    await writeFile(path.join(folder, 'config'), '[profile far]\nregion = eu-central-1\n');
    Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'another', AWS_SECRET_ACCESS_KEY: 'secret' });
    const warned = jest.spyOn(console, 'warn');
    await putAndGet(`${server.url('bucket')}&profile=backups`, 'by-profile');
    await expect(putAndGet(`${server.url('bucket')}&profile=far`, 'elsewhere')).rejects.toMatchObject({
      code: 'storage.wrong-region',
    });
    // The SDK must not print its own warning about several credential sources.
    expect(warned).not.toHaveBeenCalled();
    warned.mockRestore();
  });

  it('missing credentials are reported', async () => {
    await expect(putAndGet(server.url('bucket'), 'by-nobody')).rejects.toMatchObject({
      code: 'storage.bad-credentials',
      message: expect.stringContaining('no credentials were found') as string,
    });
    await expect(putAndGet(`${server.url('bucket')}&profile=nope`, 'by-nobody')).rejects.toMatchObject({
      code: 'storage.bad-credentials',
      message: expect.stringContaining('in the profile "nope"') as string,
    });
  });
});

describe('expired credentials', () => {
  const address = 's3://bucket/?endpoint=http://127.0.0.1:9';

  it.each([
    ['the SSO session has expired', { accessToken: 'token', expiresAt: '2026-01-01T00:00:00Z' }],
    ['there is no valid SSO session', undefined],
  ])('are reported with advice on renewing them when %s', async (expectedMessage, token) => {
    const profile = ['sso_session = company', 'sso_account_id = 123456789012', 'sso_role_name = backups'];
    const session = ['sso_start_url = https://example.com/start', 'sso_region = us-east-1'];
    const config = ['[profile work]', ...profile, '[sso-session company]', ...session, ''];
    await writeFile(path.join(folder, 'config'), config.join('\n'));
    process.env['HOME'] = folder;
    if (token !== undefined) {
      const cache = path.join(folder, '.aws/sso/cache');
      await mkdir(cache, { recursive: true });
      await writeFile(path.join(cache, `${hash('sha1', 'company')}.json`), JSON.stringify(token));
    }
    await expect(putAndGet(`${address}&profile=work`, 'a')).rejects.toMatchObject({
      code: 'storage.bad-credentials',
      message: expect.stringContaining(expectedMessage) as string,
      advice: expect.stringContaining('`aws sso login --profile work`') as string,
    });
  });

  it('are reported with advice on renewing them when the web identity token has expired', async () => {
    const sts = await startScriptedHttpServer();
    sts.setRequestHandler((_request, response) => {
      response.writeHead(400, { 'content-type': 'text/xml' });
      response.end(
        '<ErrorResponse><Error><Type>Sender</Type><Code>ExpiredTokenException</Code><Message>Token expired</Message></Error></ErrorResponse>',
      );
    });
    await writeFile(path.join(folder, 'token'), 'header.payload.signature');
    Object.assign(process.env, {
      AWS_WEB_IDENTITY_TOKEN_FILE: path.join(folder, 'token'),
      AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/backups',
      AWS_ENDPOINT_URL_STS: sts.endpoint,
      AWS_REGION: 'us-east-1',
    });
    try {
      await expect(putAndGet(address, 'a')).rejects.toMatchObject({
        code: 'storage.bad-credentials',
        message: expect.stringContaining('the token of the web identity has expired') as string,
        advice: expect.stringContaining('AWS_WEB_IDENTITY_TOKEN_FILE') as string,
      });
    } finally {
      await sts.stop();
    }
  });
});

describe('the credentials of an instance role', () => {
  const ROLE = '/latest/meta-data/iam/security-credentials/';
  const keys = {
    AccessKeyId: 'role',
    SecretAccessKey: 'secret',
    Token: 'token',
    Expiration: '2099-01-01T00:00:00Z',
  };
  let metadata: HostileServer;
  let server: HostileServer;
  let signedBy: string | undefined;
  beforeEach(async () => {
    [metadata, server] = await Promise.all([startScriptedHttpServer(), startScriptedHttpServer()]);
    Reflect.deleteProperty(process.env, 'AWS_EC2_METADATA_DISABLED');
    process.env['AWS_EC2_METADATA_SERVICE_ENDPOINT'] = metadata.endpoint;
    server.setRequestHandler(({ headers }, response) => {
      signedBy = /Credential=([^/]+)/.exec(headers.authorization ?? '')?.[1];
      response.writeHead(200, { 'content-length': 5 }).end('bytes');
    });
  });
  afterEach(() => Promise.all([metadata.stop(), server.stop()]));

  async function get(): Promise<string> {
    const storage = await openStorage(`s3://bucket/?endpoint=${server.endpoint}`);
    try {
      return (await storage.get('a')).toString();
    } finally {
      await storage.close();
    }
  }

  it('are requested again if the first response is late', async () => {
    let tokens = 0;
    metadata.setRequestHandler(({ method, url, headers }, response) => {
      const isFirst = method === 'PUT' && ++tokens === 1;
      if (isFirst) return;
      if (method === 'PUT') response.end('session');
      // Require a session token, as IMDSv2 does.
      else if (headers['x-aws-ec2-metadata-token'] !== 'session') response.writeHead(401).end();
      else response.end(url === ROLE ? 'backups' : JSON.stringify(keys));
    });
    expect(await get()).toBe('bytes');
    expect(signedBy).toBe('role');
  });

  it('cause a retryable error if the service fails, and a permanent one if there is no role', async () => {
    metadata.setRequestHandler((_request, response) => response.writeHead(503).end());
    await expect(get()).rejects.toMatchObject({
      code: 'storage.bad-credentials',
      message: expect.stringContaining('gave no credentials in time') as string,
      retryable: true,
    });
    metadata.setRequestHandler(({ method }, response) =>
      response.writeHead(method === 'PUT' ? 200 : 404).end('session'),
    );
    await expect(get()).rejects.toMatchObject({
      message: expect.stringContaining('no credentials were found') as string,
      retryable: false,
    });
  });

  it('are also requested again from the container credentials endpoint', async () => {
    process.env['AWS_CONTAINER_CREDENTIALS_FULL_URI'] = `${metadata.endpoint}/v1/credentials`;
    // The SDK tries four times, a second apart, and then once with its older provider.
    let asked = 0;
    metadata.setRequestHandler((_request, response) => {
      if (++asked <= 5) response.writeHead(500).end();
      else response.end(JSON.stringify(keys));
    });
    expect(await get()).toBe('bytes');
    expect(signedBy).toBe('role');
  });
});

await describeWith(requireMoto(), 'on a server that supports STS,', (program) => {
  let server: MotoServer;
  beforeAll(async () => {
    server = await MotoServer.start(program);
    await server.makeBucket('bucket');
  });
  afterAll(() => server.stop());

  it('a web identity token is exchanged for the credentials of its role', async () => {
    await writeFile(path.join(folder, 'token'), 'header.payload.signature');
    Object.assign(process.env, {
      AWS_WEB_IDENTITY_TOKEN_FILE: path.join(folder, 'token'),
      AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/backups',
      AWS_ENDPOINT_URL_STS: server.endpoint,
      AWS_REGION: 'us-east-1',
    });
    await putAndGet(server.url('bucket'), 'by-web-identity');
  });
});
