import { once } from 'node:events';
import net from 'node:net';
import { ReceivedBytes } from './received-bytes-counter.ts';

describe('ReceivedBytes', () => {
  it('counts the bytes of open connections and keeps those of closed ones', async () => {
    const server = net.createServer((socket) => socket.end('seven b'));
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as net.AddressInfo;
    const received = new ReceivedBytes();
    const connect = (): net.Socket => {
      const socket = net.connect({ host: '127.0.0.1', port, allowHalfOpen: true });
      received.trackSocket(socket);
      return socket;
    };
    const first = connect();
    await once(first, 'data');
    expect(received.total).toBe(7);
    first.destroy();
    await once(first, 'close');
    const second = connect();
    await once(second, 'data');
    expect(received.total).toBe(14);
    second.destroy();
    server.close();
  });
});
