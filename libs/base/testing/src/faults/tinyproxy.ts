import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import path from 'node:path';
import { pipeline } from 'node:stream';
import { createServer, type Server } from 'node:tls';
import { type Certificates, makeCertificates } from '../etcd/certificates.ts';
import { reserveFreePorts } from '../free-ports.ts';
import { ServerProcess } from '../server-process.ts';
import { ForwardProxy } from './forward-proxy.ts';

/** The name in the certificate `wrongHost`. It does not resolve, so only the proxy reaches it. */
const HOST = 'another-host.example';

/** tinyproxy with a password, as the only way to servers that have a certificate from a private CA. */
export class Tinyproxy extends ServerProcess {
  /** The proxy and CA variables for a client. */
  readonly environment: Readonly<Record<'HTTPS_PROXY' | 'HTTP_PROXY' | 'SSL_CERT_FILE', string>>;
  /** tinyproxy cannot map names to addresses, so it passes every request to this proxy, which can. */
  readonly #upstream: ForwardProxy;
  readonly #tlsServers: Server[] = [];
  #certificates: Certificates | undefined;

  private constructor(port: number, upstream: ForwardProxy) {
    super('tinyproxy');
    this.#upstream = upstream;
    const url = `http://backup:secret@127.0.0.1:${port}`;
    this.environment = {
      HTTPS_PROXY: url,
      HTTP_PROXY: url,
      SSL_CERT_FILE: path.join(this.folder, 'tls/ca.crt'),
    };
  }

  /** Starts the proxy and waits until it listens. `program` is the result of `requireTinyproxy`. */
  static async start(program: string): Promise<Tinyproxy> {
    const port = (await reserveFreePorts(1))[0]!;
    const proxy = new Tinyproxy(port, await ForwardProxy.start());
    proxy.#certificates = await makeCertificates(path.join(proxy.folder, 'tls'));
    const configPath = path.join(proxy.folder, 'tinyproxy.conf');
    const upstreamDirective = `Upstream http ${proxy.#upstream.host}`;
    writeFileSync(
      configPath,
      `Listen 127.0.0.1\nPort ${port}\nBasicAuth backup secret\n${upstreamDirective}\n`,
    );
    await proxy.launch(program, ['-d', '-c', configPath], async () =>
      (await proxy.readLogTail()).includes('main loop'),
    );
    return proxy;
  }

  /** Returns the origin under which the proxy reaches an HTTP server on 127.0.0.1. */
  async exposeLocalServer(origin: string, scheme: 'http' | 'https'): Promise<string> {
    const port = Number(new URL(origin).port);
    if (scheme === 'http') return `http://${HOST}:${port}`;
    const { cert: certPath, key: keyPath } = this.#certificates!.wrongHost;
    const tlsTerminatingServer = createServer(
      { cert: readFileSync(certPath), key: readFileSync(keyPath) },
      (socket) => pipeline(socket, connect(port, '127.0.0.1'), socket, () => undefined),
    );
    this.#tlsServers.push(tlsTerminatingServer);
    await once(tlsTerminatingServer.listen(0, '127.0.0.1'), 'listening');
    return `https://${HOST}:${(tlsTerminatingServer.address() as AddressInfo).port}`;
  }

  override async stop(): Promise<void> {
    this.#upstream.stop();
    for (const server of this.#tlsServers) server.close();
    await super.stop();
  }
}
