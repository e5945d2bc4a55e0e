import { createServer, type Http2Server, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo } from 'node:net';

/** An uncompressed gRPC message of length zero, in which every field has its default value. */
const EMPTY_MESSAGE = Buffer.alloc(5);

/** A fake etcd that answers every gRPC call with success and records what clients send, such as passwords. */
export class ListeningServer {
  readonly endpoint: string;
  readonly #server: Http2Server;
  readonly #sessions = new Set<ServerHttp2Session>();
  #heard = '';

  private constructor(server: Http2Server) {
    this.#server = server;
    this.endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on('session', (session) => {
      this.#sessions.add(session);
      session.once('close', () => this.#sessions.delete(session));
    });
    server.on('stream', (stream: ServerHttp2Stream) => {
      stream.on('error', () => undefined);
      stream.on('data', (bytes: Buffer) => (this.#heard += bytes.toString('latin1')));
      stream.on('end', () => {
        stream.once('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
        stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
        stream.end(EMPTY_MESSAGE);
      });
    });
  }

  static async start(): Promise<ListeningServer> {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return new ListeningServer(server);
  }

  /** Returns whether any client has sent this text. */
  hasReceived(secret: string): boolean {
    return this.#heard.includes(secret);
  }

  async stop(): Promise<void> {
    for (const session of this.#sessions) session.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
