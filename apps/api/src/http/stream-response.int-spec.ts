import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { createCloseSignal, streamBodyAndEnd } from './stream-response.ts';

const MIB = 1024 * 1024;

describe('a streamed response', () => {
  let server: Server;
  let send: (response: ServerResponse) => Promise<void>;
  let sent: Promise<void>;
  beforeAll(async () => {
    server = createServer((_request, response) => {
      sent = send(response);
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
  });
  afterAll(() => server.close());
  const port = (): number => (server.address() as AddressInfo).port;

  let closed: number;
  beforeEach(() => {
    closed = 0;
  });
  async function* many(count: number): AsyncGenerator<Uint8Array> {
    try {
      for (let at = 0; at < count; at++) yield await Promise.resolve(new Uint8Array(MIB + 1).fill(at));
    } finally {
      closed++;
    }
  }

  it('is aborted at once if its connection has closed before it starts', async () => {
    let signal: AbortSignal | undefined;
    send = async (response) => {
      response.socket!.destroy();
      await once(response, 'close');
      signal = createCloseSignal(response);
    };
    await expect(fetch(`http://127.0.0.1:${port()}/`)).rejects.toThrow('fetch failed');
    await sent;
    expect(signal?.aborted).toBe(true);
  });

  it('arrives complete and in order', async () => {
    send = (response) => streamBodyAndEnd(response, many(8));
    const got = new Uint8Array(await (await fetch(`http://127.0.0.1:${port()}/`)).arrayBuffer());
    expect(got.byteLength).toBe(8 * (MIB + 1));
    expect([0, MIB, MIB + 1, 5 * (MIB + 1), got.byteLength - 1].map((at) => got[at])).toEqual([
      0, 0, 1, 5, 7,
    ]);
    expect(closed).toBe(1);
  });

  it.each(['goes', 'takes nothing'])('stops being generated for a client that %s', async (does) => {
    send = (response) => streamBodyAndEnd(response, many(1000), { timeoutMs: 200 });
    const socket = connect(port(), '127.0.0.1').on('error', () => undefined);
    socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
    socket.pause();
    await once(server, 'request');
    if (does === 'goes') socket.destroy();
    await sent;
    expect(closed).toBe(1);
    socket.destroy();
  });
});
