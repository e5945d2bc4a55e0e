import {
  type Certificates,
  makeCertificates,
  needs,
  resolveTestProgram,
  run,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import http, { type Server } from 'node:http';
import https from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import path from 'node:path';
import { type Duplex } from 'node:stream';
import { openStorage } from '../open-storage.ts';
import { type ReadOutcome, tryReadStoreFile } from './testing/read-error-main.ts';

const folder = temporaryFolder();

/** The host name in the certificate of the server behind the proxy. It does not resolve. */
const HOST = 'another-host.example';

describe('an S3 connection', () => {
  let certificates: Certificates;
  let server: Server;
  let tls: https.Server;
  let proxy: Server;
  /** The targets of all requests to the proxy. */
  const proxied: string[] = [];
  const port = (of: Server): number => (of.address() as AddressInfo).port;

  beforeAll(async () => {
    certificates = await makeCertificates(folder);
    const { cert, key } = certificates.wrongHost;
    const answer: http.RequestListener = ({ headers }, response) => {
      const region = /\/([^/]+)\/s3\/aws4_request/.exec(headers.authorization ?? '')?.[1];
      if (region === 'eu-central-003') response.writeHead(200, { 'content-length': 5 }).end('bytes');
      else {
        response
          .writeHead(400)
          .end(
            `<Error><Code>AuthorizationHeaderMalformed</Code><Message>The authorization header is malformed; the region '${region}' is wrong; expecting 'eu-central-003'</Message></Error>`,
          );
      }
    };
    server = http.createServer(answer);
    tls = https.createServer({ cert: await readFile(cert), key: await readFile(key) }, answer);
    proxy = http.createServer((request, response) => {
      proxied.push(request.url!);
      answer(request, response);
    });
    proxy.on('connect', ({ url, headers }: http.IncomingMessage, socket: Duplex) => {
      proxied.push(url!);
      if (headers['proxy-authorization'] === undefined) {
        socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
        return;
      }
      const behind = connect(port(tls), '127.0.0.1', () => {
        socket.write('HTTP/1.1 200 OK\r\n\r\n');
        behind.pipe(socket).pipe(behind);
      });
      for (const each of [behind, socket]) each.on('error', () => undefined);
    });
    for (const each of [server, tls, proxy]) await once(each.listen(0, '127.0.0.1'), 'listening');
  });
  afterAll(() => {
    for (const each of [server, tls, proxy]) {
      each.closeAllConnections();
      each.close();
    }
  });

  /** Reads an object with this environment and returns the error. The code is `none` on success. */
  async function readWithEnvironment(url: string, env: Record<string, string>): Promise<ReadOutcome> {
    const before = process.env;
    process.env = { HOME: folder, ...env };
    proxied.length = 0;
    try {
      return await tryReadStoreFile(url);
    } finally {
      process.env = before;
    }
  }

  it('uses the proxy from the environment and trusts a private CA', async () => {
    const HTTPS_PROXY = `user:secret@127.0.0.1:${port(proxy)}`;
    const url = `s3://bucket/?endpoint=https://${HOST}`;
    expect(await readWithEnvironment(`${url}&ca-file=${certificates.ca}`, { HTTPS_PROXY })).toMatchObject({
      code: 'none',
    });
    expect(proxied).toContain(`${HOST}:443`);
    expect(
      await readWithEnvironment(url, { https_proxy: HTTPS_PROXY, AWS_CA_BUNDLE: certificates.ca }),
    ).toMatchObject({
      code: 'none',
    });
    const untrusted = await readWithEnvironment(url, { HTTPS_PROXY });
    expect(untrusted).toMatchObject({ code: 'storage.denied' });
    expect(untrusted.advice).toContain('ca-file');
  });

  it('reports a rejection by the proxy as a proxy error', async () => {
    const HTTPS_PROXY = `http://127.0.0.1:${port(proxy)}`;
    const refused = await readWithEnvironment(`s3://bucket/?endpoint=https://${HOST}`, { HTTPS_PROXY });
    expect(refused).toMatchObject({ code: 'storage.unreachable' });
    expect(refused.message).toMatch(/the proxy \S+ in HTTPS_PROXY refused the connection/);
  });

  it('uses and reports the endpoint from the environment, and adopts the region that the server names', async () => {
    const HTTP_PROXY = `http://127.0.0.1:${port(proxy)}`;
    const AWS_ENDPOINT_URL = `http://127.0.0.1:${port(server)}`;
    expect(await readWithEnvironment('s3://bucket/', { AWS_ENDPOINT_URL, HTTP_PROXY })).toMatchObject({
      code: 'none',
    });
    // Loopback addresses bypass the proxy.
    expect(proxied).toEqual([]);
    const { message } = await readWithEnvironment('s3://bucket/', {
      AWS_ENDPOINT_URL,
      AWS_REGION: 'us-east-1',
    });
    expect(message).toContain(`in s3://bucket/ at ${AWS_ENDPOINT_URL}:`);
  });

  needs('root', { program: 'setpriv' }).it('works for a user without a name or home folder', async () => {
    const url = `s3://bucket/?endpoint=http://127.0.0.1:${port(server)}`;
    const program = resolveTestProgram(path.join(import.meta.dirname, 'testing/read-error-main.ts'));
    // CAP_DAC_OVERRIDE lets this user read the program even if the repository is in a folder such as /root.
    const userOptions = ['--reuid=54321', '--inh-caps=+dac_override', '--ambient-caps=+dac_override'];
    // HOME must be unset: only then does os.homedir() search /etc/passwd, and throw for this unknown user.
    const { stdout } = await run('setpriv', [...userOptions, process.execPath, program, url], { env: {} });
    expect(JSON.parse(stdout)).toMatchObject({ code: 'none' });
  });
});

it('a ca-file without a certificate is rejected before any request', async () => {
  const opening = openStorage(`s3://bucket/?endpoint=https://${HOST}&ca-file=${import.meta.filename}`);
  await expect(opening).rejects.toMatchObject({ code: 'storage.bad-url' });
});
