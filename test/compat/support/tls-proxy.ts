import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';
import { type CertificateFiles } from '@etcd-kloset/testing';

/** Serves a local HTTP server with TLS. */
export async function startTlsProxy(
  endpoint: string,
  { cert, key }: CertificateFiles,
): Promise<{ endpoint: string; stop: () => void }> {
  const server = createServer({ cert: readFileSync(cert), key: readFileSync(key) }, (socket) => {
    pipeline(socket, connect(Number(new URL(endpoint).port), '127.0.0.1'), socket, () => undefined);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    endpoint: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    stop: () => void server.close(),
  };
}
