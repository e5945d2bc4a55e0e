import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type IncomingMessage } from 'node:http';
import { createServer, type Server } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { type Duplex } from 'node:stream';
import { type CertificateFiles } from '../etcd/certificates.ts';

const PROTOCOL = 'v4.channel.k8s.io';
/** RFC 6455, 1.3. */
const WEBSOCKET_GUID = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
const CLOSE_FRAME = Buffer.from([0x88, 0]);

/**
 * The port-forwarding endpoint of a kubelet and its container runtime, for a real API server. Like a pod with the host's
 * network, it connects to the requested port on 127.0.0.1.
 */
export class StreamingKubelet {
  /** With `hang`, it accepts requests and never answers. With a number, it answers with that HTTP status. */
  fault: 'hang' | number | undefined;
  /** The bytes that it has forwarded from the port to its clients. */
  forwardedBytes = 0;
  readonly #server: Server;
  readonly #sockets = new Set<Duplex>();
  #port = 0;

  private constructor(server: Server) {
    this.#server = server;
    server.on('upgrade', (request: IncomingMessage, socket: Duplex) => this.#serve(request, socket));
  }

  static async start({ cert, key }: CertificateFiles): Promise<StreamingKubelet> {
    const kubelet = new StreamingKubelet(
      createServer({ cert: await readFile(cert), key: await readFile(key) }),
    );
    await kubelet.listen();
    return kubelet;
  }

  get port(): number {
    return this.#port;
  }

  get openConnections(): number {
    return this.#sockets.size;
  }

  /** Listens again on the same port after `stop`. It does nothing while the kubelet is running. */
  async listen(): Promise<void> {
    if (this.#server.listening) return;
    await once(this.#server.listen(this.#port, '127.0.0.1'), 'listening');
    this.#port = (this.#server.address() as AddressInfo).port;
  }

  stop(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #serve({ url, headers }: IncomingMessage, socket: Duplex): void {
    this.#sockets.add(socket);
    socket.on('error', () => undefined);
    socket.once('end', () => socket.destroy());
    socket.once('close', () => this.#sockets.delete(socket));
    const port = Number(new URL(url!, 'https://kubelet').searchParams.get('port'));
    const fault =
      this.fault ?? (port > 0 && headers['sec-websocket-protocol'] === PROTOCOL ? undefined : 400);
    if (headers.accept?.includes('*/*') === false)
      socket.end('HTTP/1.1 406 Not Acceptable\r\ncontent-length: 0\r\n\r\n');
    else if (fault === 'hang') socket.resume();
    else if (fault !== undefined) socket.end(`HTTP/1.1 ${fault} Refused\r\ncontent-length: 7\r\n\r\nRefused`);
    else {
      const accept = hash('sha1', headers['sec-websocket-key']! + WEBSOCKET_GUID, 'base64');
      socket.write(
        `HTTP/1.1 101 Switching Protocols\r\nupgrade: websocket\r\nconnection: Upgrade\r\nsec-websocket-accept: ${accept}\r\nsec-websocket-protocol: ${PROTOCOL}\r\n\r\n`,
      );
      this.#forward(socket, port);
    }
  }

  #forward(socket: Duplex, port: number): void {
    for (const channel of [0, 1]) socket.write(encodeMessage(channel, Buffer.of(port & 0xff, port >> 8)));
    const member = connect({ host: '127.0.0.1', port, noDelay: true });
    member.on('data', (data: Buffer) => {
      this.forwardedBytes += data.length;
      if (!socket.write(encodeMessage(0, data))) member.pause();
    });
    member.on('error', ({ code }: NodeJS.ErrnoException) => {
      const reason = code === 'ECONNREFUSED' ? 'connect: connection refused' : code!;
      socket.write(encodeMessage(1, Buffer.from(`error forwarding port ${port}: ${reason}`)));
    });
    member.once('close', () => socket.end(CLOSE_FRAME));
    socket.on('drain', () => member.resume());
    socket.once('close', () => member.destroy());
    let received: Buffer = Buffer.alloc(0);
    socket.on('data', (data: Buffer) => {
      received = Buffer.concat([received, data]);
      for (let frame; (frame = decodeFrame(received)) !== undefined; received = frame.rest) {
        if (frame.isClose) member.destroy();
        else if (frame.payload[0] === 0) member.write(frame.payload.subarray(1));
      }
    });
  }
}

function encodeMessage(channel: number, data: Buffer): Buffer {
  const length = data.length + 1;
  const lengthBytes =
    length < 126
      ? [length]
      : length < 0x10000
        ? [126, length >> 8, length]
        : [127, 0, 0, 0, 0, length >> 24, length >> 16, length >> 8, length];
  return Buffer.concat([Buffer.from([0x82, ...lengthBytes, channel]), data]);
}

/** Decodes a client's frame. @returns undefined if it is incomplete */
function decodeFrame(bytes: Buffer): { isClose: boolean; payload: Uint8Array; rest: Buffer } | undefined {
  const shortLength = (bytes[1] ?? 0) & 0x7f;
  const maskAt = shortLength === 127 ? 10 : shortLength === 126 ? 4 : 2;
  if (bytes.length < maskAt + 4) return undefined;
  const end =
    maskAt + 4 + (maskAt === 2 ? shortLength : maskAt === 4 ? bytes.readUInt16BE(2) : bytes.readUInt32BE(6));
  if (bytes.length < end) return undefined;
  return {
    isClose: bytes[0] === 0x88,
    payload: bytes.subarray(maskAt + 4, end).map((byte, index) => byte ^ bytes[maskAt + (index % 4)]!),
    rest: bytes.subarray(end),
  };
}
