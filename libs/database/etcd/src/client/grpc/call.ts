import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
  type IncomingHttpStatusHeader,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { loadHttp2 } from '../lazy-http-modules.ts';
import { truncate } from '../truncate-server-text.ts';
import { EtcdError } from '../etcd-error.ts';
import { discardReceivedBytes } from './collect-garbage.ts';

/** The gRPC status codes that etcd and proxies in front of it use. */
export const GRPC = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  PERMISSION_DENIED: 7,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

/** How a call ended. */
export interface GrpcStatus {
  readonly code: number;
  readonly details: string;
  /** The connection ended before the server had sent a status. */
  readonly isConnectionLost?: true;
}

/** A minimal gRPC client for calls with one request message, following gRPC's doc/PROTOCOL-HTTP2.md. */

/** The gRPC message prefix: one byte for the compression flag and four for the length. */
export const PREFIX_BYTES = 5;

type AnswerHeaders = IncomingHttpHeaders & IncomingHttpStatusHeader;

export interface Call {
  /** The response stream of length-prefixed messages. It ends or is destroyed before `status` resolves. */
  readonly answer: ClientHttp2Stream;
  /** Resolves after the whole response has been read, or immediately on failure. It never rejects. */
  readonly status: Promise<GrpcStatus>;
  /** Cancels the call. */
  readonly cancel: () => void;
}

/**
 * Starts a gRPC call.
 *
 * @param metadata must have only lower-case names
 * @param staysOpen keeps the request stream open, because some proxies end a watch when the client closes its
 * side
 */
export function startCall(
  session: ClientHttp2Session,
  path: string,
  request: Buffer,
  metadata: OutgoingHttpHeaders,
  staysOpen = false,
): Call {
  const responseStream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    'user-agent': 'etcd-kloset',
    ...metadata,
  });
  const lengthPrefix = Buffer.alloc(PREFIX_BYTES);
  lengthPrefix.writeUInt32BE(request.length, 1);
  responseStream.write(Buffer.concat([lengthPrefix, request]));
  if (staysOpen) responseStream.once('end', () => responseStream.end());
  else responseStream.end();
  return {
    answer: responseStream,
    status: waitForStatus(responseStream, session),
    cancel: () => responseStream.close(loadHttp2().constants.NGHTTP2_CANCEL),
  };
}

function waitForStatus(responseStream: ClientHttp2Stream, session: ClientHttp2Session): Promise<GrpcStatus> {
  return new Promise((resolve) => {
    let headers: AnswerHeaders = {};
    let reportedStatus: GrpcStatus | undefined;
    let connectionError: Error | undefined;
    const mergeHeadersAndParseStatus = (from: AnswerHeaders) => {
      headers = { ...headers, ...from };
      reportedStatus = parseStatus(headers);
    };
    // A call that fails immediately has its status in the response headers and no trailers.
    responseStream.on('response', mergeHeadersAndParseStatus);
    responseStream.on('trailers', mergeHeadersAndParseStatus);
    responseStream.on('error', (error) => {
      connectionError = error;
    });
    responseStream.on('close', () =>
      resolve(reportedStatus ?? inferStatus(responseStream, session, headers, connectionError)),
    );
  });
}

function parseStatus(headers: AnswerHeaders): GrpcStatus | undefined {
  const code = headers['grpc-status'];
  if (code === undefined) return undefined;
  const message = headers['grpc-message'];
  return {
    code: Number(code),
    details: typeof message === 'string' ? truncate(percentDecode(message)) : '',
  };
}

function inferStatus(
  responseStream: ClientHttp2Stream,
  session: ClientHttp2Session,
  { ':status': httpStatus }: AnswerHeaders,
  connectionError: Error | undefined,
): GrpcStatus {
  if (httpStatus !== undefined && httpStatus !== 200) return httpStatusToGrpcStatus(httpStatus);
  const { NGHTTP2_NO_ERROR, NGHTTP2_CANCEL, NGHTTP2_REFUSED_STREAM } = loadHttp2().constants;
  // Node also reports CANCEL when the underlying connection is lost.
  if (
    session.destroyed ||
    responseStream.rstCode === NGHTTP2_CANCEL ||
    responseStream.rstCode === NGHTTP2_REFUSED_STREAM
  ) {
    const details = connectionError?.message ?? 'the connection was lost';
    return { code: GRPC.UNAVAILABLE, details, isConnectionLost: true };
  }
  return responseStream.rstCode === NGHTTP2_NO_ERROR
    ? { code: GRPC.INTERNAL, details: 'the response ended without a status' }
    : {
        code: GRPC.INTERNAL,
        details: connectionError?.message ?? `the stream was reset with code ${responseStream.rstCode}`,
      };
}

function percentDecode(message: string): string {
  try {
    return decodeURIComponent(message);
  } catch {
    return message;
  }
}

/** Returns the single message of a successful unary response, without copying it. */
export function extractSingleMessage(responseBytes: Buffer): Buffer {
  if (responseBytes.length < PREFIX_BYTES) throw malformedResponseError('no message');
  if (responseBytes[0] !== 0) throw malformedResponseError('an unexpected compressed message');
  const length = responseBytes.readUInt32BE(1);
  if (responseBytes.length !== PREFIX_BYTES + length) throw malformedResponseError('not exactly one message');
  return responseBytes.subarray(PREFIX_BYTES);
}

/** The initial buffer size, which is enough for almost all responses. */
const FIRST_BYTES = 4096;

/** Buffers the response of a call, and cancels the call if the response exceeds a size limit. */
export class BoundedResponse {
  /** If true, the call was cancelled and its status is meaningless. */
  isTooLong = false;
  #buffer = Buffer.allocUnsafe(FIRST_BYTES);
  #length = 0;

  constructor({ answer: responseStream, cancel }: Call, maxBytes: number) {
    responseStream.on('data', (part: Buffer) => {
      const totalReceivedBytes = this.#length + part.length;
      if (totalReceivedBytes > maxBytes) {
        this.isTooLong = true;
        cancel();
        return;
      }
      // Copy the parts, because keeping many tiny buffers would cost about a hundred bytes each.
      if (totalReceivedBytes > this.#buffer.length) {
        const prefix = Buffer.concat([this.bytes, part], PREFIX_BYTES);
        const declaredBytes = PREFIX_BYTES + prefix.readUInt32BE(1);
        // Only a malformed response is longer than its prefix declares.
        const capacity = declaredBytes >= totalReceivedBytes ? declaredBytes : 2 * totalReceivedBytes;
        const largerBuffer = Buffer.allocUnsafe(Math.min(maxBytes, capacity));
        this.#buffer.copy(largerBuffer, 0, 0, this.#length);
        this.#buffer = largerBuffer;
      }
      part.copy(this.#buffer, this.#length);
      this.#length = totalReceivedBytes;
      discardReceivedBytes(part.length);
    });
  }

  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }
}

function malformedResponseError(detail: string): EtcdError {
  return new EtcdError('etcd.bad-response', `The gRPC response is not valid: it contains ${detail}.`, {
    advice: 'Check that the endpoint is an etcd member and not another service.',
  });
}

/** Maps the HTTP status of a non-gRPC response, following gRPC's doc/http-grpc-status-mapping.md. */
function httpStatusToGrpcStatus(httpStatus: number): GrpcStatus {
  const details = `HTTP status ${httpStatus}`;
  switch (httpStatus) {
    case 401:
      return { code: GRPC.UNAUTHENTICATED, details };
    case 403:
      return { code: GRPC.PERMISSION_DENIED, details };
    case 404:
      return { code: GRPC.UNIMPLEMENTED, details };
    case 429:
    case 502:
    case 503:
    case 504:
      return { code: GRPC.UNAVAILABLE, details };
    default:
      return { code: GRPC.UNKNOWN, details };
  }
}
