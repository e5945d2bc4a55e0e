import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { type AddressInfo, createServer, type Server } from 'node:net';
import path from 'node:path';
import {
  type Certificates,
  ForwardProxy,
  reserveFreePorts,
  makeCertificates,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { HttpClient, type HttpClientOptions, readBody } from './http-client.ts';
import { directFetch, outboundFetch } from './outbound-fetch.ts';
import { postOnce } from './post-once.ts';
import { type Resolve } from './public-address-lookup.ts';

const folder = temporaryFolder();
/** The name in the certificate `wrongHost`. Only the test's proxy can reach it. */
const HOST = 'another-host.example';
let certificates: Certificates;
const cleanUps: (() => unknown)[] = [];

beforeAll(async () => {
  certificates = await makeCertificates(folder, { intermediateCa: true });
});
afterEach(() => {
  for (const cleanUp of cleanUps.splice(0)) cleanUp();
});

async function listen(server: Server): Promise<number> {
  server.on('connection', (socket) => cleanUps.push(() => socket.destroy()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanUps.push(() => server.close());
  return (server.address() as AddressInfo).port;
}

const echo: http.RequestListener = (request, response) => {
  const { host, 'proxy-authorization': authorization = 'no password' } = request.headers;
  response.write(`${host!} ${request.url!} ${authorization} `);
  request.pipe(response);
};

function listenWithTls(name: 'server' | 'wrongHost'): Promise<number> {
  const { cert, key } = certificates[name];
  return listen(https.createServer({ cert: readFileSync(cert), key: readFileSync(key) }, echo));
}

async function startProxy(...options: Parameters<typeof ForwardProxy.start>): Promise<ForwardProxy> {
  const proxy = await ForwardProxy.start(...options);
  cleanUps.push(() => proxy.stop());
  return proxy;
}

async function get(url: string, options: HttpClientOptions): Promise<string> {
  return String(await readBody(await new HttpClient(options).send(new URL(url), { method: 'GET' }), 1000));
}

function writeFile(name: string, contents: string | Buffer): string {
  writeFileSync(path.join(folder, name), contents);
  return path.join(folder, name);
}

describe('a server with a private intermediate CA', () => {
  it('is rejected by default, without advice about flags of Node', async () => {
    const request = get(`https://127.0.0.1:${await listenWithTls('server')}`, { environment: {} });
    await expect(request).rejects.toMatchObject({ message: 'unable to get local issuer certificate' });
  });

  it.each<[string, (pem: string) => string | Buffer]>([
    ['PEM', (pem) => pem],
    ['DER', (pem) => new X509Certificate(pem).raw],
    ['indented PEM with CRLF', (pem) => pem.replace(/^/gm, '    ').replaceAll('\n', '\r\n')],
    ['PEM in UTF-16', (pem) => Buffer.from(`\ufeff${pem}`, 'utf16le')],
  ])('is trusted with its CA in SSL_CERT_FILE as %s', async (name, convert) => {
    const SSL_CERT_FILE = writeFile(name, convert(readFileSync(certificates.ca, 'utf8')));
    const url = `https://127.0.0.1:${await listenWithTls('server')}/a`;
    expect(await get(url, { environment: { SSL_CERT_FILE } })).toContain(' /a ');
  });

  it('is rejected with another CA of the same root, even if it presents its whole chain', async () => {
    const { server, ca, root, stranger } = certificates;
    const cert = Buffer.concat([server.cert, ca, root].map((file) => readFileSync(file)));
    const url = `https://127.0.0.1:${await listen(https.createServer({ cert, key: readFileSync(server.key) }, echo))}/a`;
    await expect(get(url, { environment: { SSL_CERT_FILE: stranger.ca } })).rejects.toMatchObject({
      code: 'SELF_SIGNED_CERT_IN_CHAIN',
    });
    for (const SSL_CERT_FILE of [ca, root])
      expect(await get(url, { environment: { SSL_CERT_FILE } })).toContain(' /a ');
  });

  it('is trusted as soon as its CA is added to SSL_CERT_DIR', async () => {
    const SSL_CERT_DIR = path.join(folder, 'certs');
    mkdirSync(SSL_CERT_DIR);
    writeFile('certs/README', 'not a certificate');
    const url = `https://127.0.0.1:${await listenWithTls('server')}/a`;
    await expect(get(url, { environment: { SSL_CERT_DIR } })).rejects.toThrow('unable to get local issuer');
    copyFileSync(certificates.ca, path.join(SSL_CERT_DIR, 'company.pem'));
    expect(await get(url, { environment: { SSL_CERT_DIR } })).toContain(' /a ');
  });

  it.each<[string, string, () => string]>([
    ['SSL_CERT_FILE', 'cannot be read', () => path.join(folder, 'missing')],
    ['SSL_CERT_DIR', 'cannot be read', () => path.join(folder, 'missing')],
    ['NODE_EXTRA_CA_CERTS', 'contains no certificate', () => certificates.server.key],
    [
      'SSL_CERT_FILE',
      'contains a corrupt certificate',
      () => writeFile('cut', readFileSync(certificates.ca).subarray(0, 200)),
    ],
  ])('fails with an error that names %s if it %s', async (variable, problem, makeFile) => {
    const request = get(`https://127.0.0.1:${await listenWithTls('server')}`, {
      environment: { [variable]: makeFile() },
    });
    await expect(request).rejects.toMatchObject({ code: 'http.bad-ca', retryable: false });
    await expect(request).rejects.toThrow(`in ${variable} ${problem}`);
  });
});

describe('a request through a proxy', () => {
  it.each(['http', 'https'])(
    'tunnels through an %s:// proxy, and keeps its password from the server',
    async (scheme) => {
      const certificate = scheme === 'https' ? { certificate: certificates.server } : {};
      const proxy = await startProxy({ credentials: 'me:p#ss%', ...certificate });
      const host = `${HOST}:${await listenWithTls('wrongHost')}`;
      const environment = {
        HTTPS_PROXY: `${scheme}://me:p%23ss%@${proxy.host}`,
        SSL_CERT_FILE: certificates.ca,
      };
      expect(await get(`https://${host}/a?b`, { environment })).toBe(`${host} /a?b no password `);
    },
  );

  it.each(['http', 'https'])('sends plain HTTP to an %s:// proxy', async (scheme) => {
    const proxy = await startProxy(scheme === 'https' ? { certificate: certificates.server } : {});
    const host = `${HOST}:${await listen(http.createServer(echo))}`;
    const environment = { HTTP_PROXY: `${scheme}://${proxy.host}`, SSL_CERT_FILE: certificates.ca };
    expect(await get(`http://${host}/a?b`, { environment })).toContain(`${host} /a?b `);
  });

  it('reuses the tunnel for further requests', async () => {
    const proxy = await startProxy();
    const url = new URL(`https://${HOST}:${await listenWithTls('wrongHost')}`);
    const client = new HttpClient({
      keepAlive: true,
      environment: { HTTPS_PROXY: proxy.host, SSL_CERT_FILE: certificates.ca },
    });
    for (const body of ['one', 'two'])
      expect(String(await readBody(await client.send(url, { method: 'PUT', body }), 1000))).toContain(body);
    client.close();
    expect(proxy.targets).toHaveLength(1);
  });

  it("verifies the server's name, and does not blame the proxy for a wrong one", async () => {
    const environment = { HTTPS_PROXY: (await startProxy()).host, SSL_CERT_FILE: certificates.ca };
    const request = get(`https://${HOST}:${await listenWithTls('server')}`, { environment });
    await expect(request).rejects.toMatchObject({ code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
  });

  describe.each([
    ['https', 'HTTPS_PROXY'],
    ['http', 'HTTP_PROXY'],
  ])('to an %s:// server', (scheme, variable) => {
    it('names a proxy that is down', async () => {
      const address = `127.0.0.1:${(await reserveFreePorts(1))[0]!}`;
      await expect(
        get(`${scheme}://${HOST}`, { environment: { [variable]: `me:secret@${address}` } }),
      ).rejects.toMatchObject({
        message: `The proxy ${address} in ${variable} is unavailable.`,
        retryable: true,
      });
    });

    it('names a proxy that rejects the password', async () => {
      const proxy = await startProxy({ credentials: 'me:secret' });
      const request = get(`${scheme}://${HOST}`, { environment: { [variable]: `me:wrong@${proxy.host}` } });
      await expect(request).rejects.toThrow(`${variable} refused the connection to ${HOST} with status 407`);
    });
  });

  it('gives up on a proxy that never opens the tunnel', async () => {
    const HTTPS_PROXY = `127.0.0.1:${await listen(createServer())}`;
    const request = get(`https://${HOST}`, { environment: { HTTPS_PROXY }, connectMs: 50 });
    await expect(request).rejects.toMatchObject({
      code: 'http.proxy-failed',
      cause: { name: 'TimeoutError' },
    });
  });
});

describe('a webhook behind a proxy', () => {
  async function post(resolve: Resolve, host = HOST) {
    const proxy = await startProxy();
    const url = new URL(`https://${host}:${await listenWithTls('wrongHost')}`);
    const environment = { HTTPS_PROXY: proxy.host, SSL_CERT_FILE: certificates.ca };
    const options = { body: Buffer.from('alert'), headers: {}, allowPrivate: false, resolve, environment };
    return { proxy, posting: postOnce(url, options) };
  }

  it('is delivered if only the proxy can resolve its name, although the proxy has a private address', async () => {
    const { posting } = await post(() => Promise.reject(new Error('getaddrinfo EAI_AGAIN')));
    expect((await posting).text).toContain('alert');
  });

  it.each([HOST, 'localhost', '127.0.0.1'])('is refused if %s has a private address', async (host) => {
    const { proxy, posting } = await post(() => Promise.resolve([{ address: '127.0.0.1', family: 4 }]), host);
    await expect(posting).rejects.toMatchObject({ code: 'http.forbidden-address' });
    expect(proxy.targets).toEqual([]);
  });
});

describe('an upload that expects 100 Continue', () => {
  const upload = { method: 'PUT', headers: { expect: '100-continue', 'content-length': 4 }, body: 'data' };

  it('sends no body to a server that rejects it at once', async () => {
    const received = Promise.withResolvers<string>();
    const server = createServer((socket) => {
      let text = '';
      socket.on('data', (part) => (text += String(part))).on('end', () => received.resolve(text));
      socket.once('data', () => socket.write('HTTP/1.1 403 Forbidden\r\ncontent-length: 2\r\n\r\nno'));
    });
    const response = await new HttpClient().send(new URL(`http://127.0.0.1:${await listen(server)}`), upload);
    expect(String(await readBody(response, 10))).toBe('no');
    expect(await received.promise).toMatch(/\r\n\r\n$/);
  });

  it('sends the body to a server that ignores the expectation', async () => {
    const server = http
      .createServer()
      .on('checkContinue', (request: http.IncomingMessage, response: http.ServerResponse) =>
        request.pipe(response),
      );
    const response = await new HttpClient().send(new URL(`http://127.0.0.1:${await listen(server)}`), upload);
    expect(String(await readBody(response, 10))).toBe('data');
  });
});

it('outboundFetch posts a form through the proxy, with the CAs of the environment', async () => {
  const proxy = await startProxy();
  const url = `https://${HOST}:${await listenWithTls('wrongHost')}/token`;
  const { env } = process;
  process.env = { HTTPS_PROXY: proxy.host, SSL_CERT_FILE: certificates.ca };
  cleanUps.push(() => (process.env = env));
  const response = await outboundFetch(url, { method: 'POST', body: new URLSearchParams({ code: 'a b' }) });
  expect([response.status, await response.text()]).toEqual([
    200,
    expect.stringMatching(/token .* code=a\+b$/),
  ]);
});

it('directFetch trusts the CAs of the environment, and has no size limit', async () => {
  const url = `https://localhost:${await listenWithTls('server')}/download`;
  const { env } = process;
  process.env = { SSL_CERT_FILE: certificates.ca };
  cleanUps.push(() => (process.env = env));
  const body = 'x'.repeat(5_000_000);
  const response = await directFetch(new Request(url, { method: 'POST', body }));
  expect((await response.text()).endsWith(` ${body}`)).toBe(true);
});
