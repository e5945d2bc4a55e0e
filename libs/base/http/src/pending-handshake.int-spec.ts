import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { Worker } from 'node:worker_threads';
import { makeCertificates, temporaryFolder } from '@etcd-kloset/testing';
import { allowPendingHandshake } from './pending-handshake.ts';

/** The server runs in a thread, so that it can answer a handshake while the test's thread reads nothing. */
const SERVER = `
const { parentPort, workerData: { cert, key, hasAnswered } } = require('node:worker_threads');
const server = require('node:https').createServer({ cert, key }, (_, response) => response.end('hello'));
server.on('keylog', () => setImmediate(() => (Atomics.store(hasAnswered, 0, 1), Atomics.notify(hasAnswered, 0))));
server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));
`;

const folder = temporaryFolder();

describe('a request on a TLS socket whose handshake is answered, but not read yet', () => {
  async function request(prepare: (socket: TLSSocket) => TLSSocket): Promise<string> {
    const hasAnswered = new Int32Array(new SharedArrayBuffer(4));
    const workerData = { cert, key, hasAnswered };
    const server = new Worker(SERVER, { eval: true, workerData, execArgv: [] });
    try {
      const [port] = (await once(server, 'message')) as [number];
      const socket = connect(port, '127.0.0.1');
      await once(socket, 'connect');
      const tlsSocket = connectTls({ socket, rejectUnauthorized: false });
      expect(Atomics.wait(hasAnswered, 0, 0, 60_000)).not.toBe('timed-out');
      const sent = get({ createConnection: () => prepare(tlsSocket) });
      const [response] = (await once(sent, 'response')) as [IncomingMessage];
      return await text(response);
    } finally {
      await server.terminate();
    }
  }

  let cert: string;
  let key: string;
  beforeAll(async () => {
    const { server } = await makeCertificates(folder);
    [cert, key] = [readFileSync(server.cert, 'utf8'), readFileSync(server.key, 'utf8')];
  });

  // If this test fails, Node has fixed the fault, and `allowPendingHandshake` can be deleted.
  it('is refused by Node', async () => {
    await expect(request((socket) => socket)).rejects.toMatchObject({ code: 'ECONNRESET' });
  });

  // If only this test fails, Node has changed the private method that `allowPendingHandshake` overrides.
  it('succeeds with allowPendingHandshake', async () => {
    expect(await request(allowPendingHandshake)).toBe('hello');
  });
});
