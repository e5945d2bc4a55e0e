import http, { type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http';
import https from 'node:https';
import { type LookupFunction, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { JobsError } from '../errors.ts';

export interface PostLimits {
  /** The timeout for DNS, TCP and TLS setup. Default: 5 s. */
  readonly connectMs: number;
  /** The timeout for receiving the response headers. Default: `wholeMs`. */
  readonly answerMs: number;
  /** The timeout for the whole request. Default: 20 s. */
  readonly wholeMs: number;
  /** How much of the response body is read at most. Default: 64 KiB. */
  readonly answerBytes: number;
}

const LIMITS = { connectMs: 5_000, wholeMs: 20_000, answerBytes: 65_536 };

interface PostOptions {
  readonly body: Uint8Array;
  readonly headers: OutgoingHttpHeaders;
  readonly lookup: LookupFunction;
  readonly ca?: string | Uint8Array | undefined;
  readonly limits?: Partial<PostLimits> | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface PostedAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The beginning of the body. */
  readonly text: string;
}

const TEXT_LENGTH = 1000;

/**
 * Sends one POST over a new connection, without redirects, proxies or keep-alive. The status decides the
 * outcome. The response body is read up to a limit, so that the server can finish.
 */
export function postOnce(url: URL, options: PostOptions): Promise<PostedAnswer> {
  const limits: Omit<PostLimits, 'answerMs'> & Partial<PostLimits> = { ...LIMITS, ...options.limits };
  const { signal, lookup, headers, ca } = options;
  const common = { method: 'POST', headers, lookup, signal };
  // Use new agents, because environment variables can route the global agents through a proxy.
  const request =
    url.protocol === 'https:'
      ? https.request(url, {
          ...common,
          agent: new https.Agent(),
          ca: toPemOption(ca),
          rejectUnauthorized: true,
        })
      : http.request(url, { ...common, agent: new http.Agent() });

  return new Promise((resolve, reject) => {
    const startTimeout = (ms: number, what: string) =>
      setTimeout(() => request.destroy(timeoutError(url, what, ms)), ms);
    const connecting = startTimeout(limits.connectMs, 'connect');
    const answering = startTimeout(limits.answerMs ?? limits.wholeMs, 'answer');
    const whole = startTimeout(limits.wholeMs, 'finish');
    const clearTimers = (): void => [connecting, answering, whole].forEach((timer) => clearTimeout(timer));

    let known: PostedAnswer | undefined;
    request.once('socket', (socket) => onceConnected(socket, () => clearTimeout(connecting)));
    request.once('close', clearTimers);
    request.on('error', (error) => {
      // Once the status is known, errors while reading the body do not matter.
      if (known !== undefined) resolve(known);
      else reject(signal?.aborted === true ? (signal.reason as Error) : error);
    });
    request.once('response', (answer) => {
      clearTimeout(answering);
      known = { status: answer.statusCode!, headers: answer.headers, text: '' };
      let bytes = 0;
      answer.on('error', () => undefined);
      answer.on('data', (piece: Buffer) => {
        if (bytes < TEXT_LENGTH)
          known = { ...known!, text: known!.text + piece.toString('utf8', 0, TEXT_LENGTH - bytes) };
        bytes += piece.byteLength;
        if (bytes > limits.answerBytes) request.destroy();
      });
      answer.once('close', () => resolve(known!));
    });
    request.end(options.body);
  });
}

function onceConnected(socket: Socket, connected: () => void): void {
  socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', connected);
}

function toPemOption(bytes: string | Uint8Array | undefined): string | Buffer | undefined {
  return bytes instanceof Uint8Array ? Buffer.from(bytes) : bytes;
}

function timeoutError(url: URL, what: string, ms: number): JobsError {
  return new JobsError('webhook.timeout', `${url.host} took more than ${ms / 1000} s to ${what}.`, {
    retryable: true,
    context: { host: url.host },
  });
}
