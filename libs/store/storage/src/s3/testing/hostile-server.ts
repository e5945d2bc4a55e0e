import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import { type AddressInfo } from 'node:net';

/** An HTTP server on 127.0.0.1 whose responses are scripted by the test. */
export interface HostileServer {
  readonly endpoint: string;
  /** The method and path of each received request. */
  readonly requests: string[];
  /** Sets the handler for all further requests. */
  setRequestHandler(listener: (request: IncomingMessage, response: ServerResponse) => void): void;
  stop(): Promise<void>;
}

export async function startScriptedHttpServer(): Promise<HostileServer> {
  let handleRequest: RequestListener = (_request, response) => void response.end();
  const receivedRequestLines: string[] = [];
  const server = createServer((request, response) => {
    receivedRequestLines.push(`${request.method} ${request.url}`);
    request.resume();
    // Ignore write errors, because many tests make the client disconnect.
    response.on('error', () => undefined);
    handleRequest(request, response);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests: receivedRequestLines,
    setRequestHandler(next) {
      handleRequest = next;
    },
    async stop() {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

/** Sends an error in the format of S3's API reference ("Error responses"). */
export function sendS3Error(
  response: ServerResponse,
  status: number,
  code: string,
  { message = 'No.', extra: extraXmlElements = '', headers = {} }: Refusal = {},
): void {
  response.writeHead(status, { 'content-type': 'application/xml', ...headers });
  response.end(
    `<?xml version="1.0" encoding="UTF-8"?><Error><Code>${code}</Code><Message>${message}</Message>${extraXmlElements}</Error>`,
  );
}

interface Refusal {
  readonly message?: string;
  /** Further XML elements for the error body. */
  readonly extra?: string;
  readonly headers?: Record<string, string>;
}
