import { readFile } from 'node:fs/promises';
import http2, { type Http2Server, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo } from 'node:net';
import { type CertificateFiles } from '@etcd-kloset/testing';
import { PREFIX_BYTES } from '../client/grpc/call.ts';

/** A call that the fake member received. */
interface ReceivedCall {
  readonly path: string;
  readonly token: string | undefined;
  readonly body: Buffer;
}

export type Answer = (stream: ServerHttp2Stream, call: ReceivedCall) => void | Promise<void>;

/** A gRPC server that records all calls and answers them as the test specifies. */
export class FakeMember {
  readonly url: string;
  readonly calls: ReceivedCall[] = [];
  readonly #server: Http2Server;
  readonly #sessions = new Set<ServerHttp2Session>();

  private constructor(server: Http2Server, scheme: 'http' | 'https', answer: Answer) {
    this.#server = server;
    this.url = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on('session', (session) => {
      this.#sessions.add(session);
      session.on('error', () => undefined).on('close', () => this.#sessions.delete(session));
    });
    server.on('stream', (stream: ServerHttp2Stream, headers) => {
      const parts: Buffer[] = [];
      stream.on('error', () => undefined);
      stream.on('data', (part: Buffer) => parts.push(part));
      stream.on('end', () => {
        const call = {
          path: headers[':path'] ?? '',
          token: headers['token']?.toString(),
          body: Buffer.concat(parts),
        };
        this.calls.push(call);
        void answer(stream, call);
      });
    });
  }

  /** @param tls the server certificate; omit it to serve without TLS */
  static async start(answer: Answer, tls?: CertificateFiles): Promise<FakeMember> {
    const server =
      tls === undefined
        ? http2.createServer()
        : http2.createSecureServer({ cert: await readFile(tls.cert), key: await readFile(tls.key) });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return new FakeMember(server, tls === undefined ? 'http' : 'https', answer);
  }

  async close(): Promise<void> {
    for (const session of this.#sessions) session.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

/** Answers with only a gRPC status. */
export function respondWithStatus(code: number, message: string): Answer {
  return (stream) => {
    stream.respond(
      {
        ':status': 200,
        'content-type': 'application/grpc',
        'grpc-status': String(code),
        'grpc-message': encodeURIComponent(message),
      },
      { endStream: true },
    );
  };
}

/** Answers with these messages, followed by an OK status. */
export function respondWithMessages(...messages: readonly Uint8Array[]): Answer {
  return (stream) => {
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
    for (const message of messages) {
      const prefix = Buffer.alloc(PREFIX_BYTES);
      prefix.writeUInt32BE(message.length, 1);
      stream.write(prefix);
      stream.write(message);
    }
    stream.end();
  };
}
