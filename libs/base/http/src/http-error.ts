import { KlosetError } from '@etcd-kloset/errors';

export type HttpErrorCode =
  /** A proxy variable cannot be used. */
  | 'http.bad-proxy'
  /** A file or folder of CA certificates cannot be used. */
  | 'http.bad-ca'
  /** The proxy is unreachable, or did not connect to the server. */
  | 'http.proxy-failed'
  /** The address is private, and the request may only go to public addresses. */
  | 'http.forbidden-address'
  /** The host name resolves to no address. */
  | 'http.no-address'
  /** The server did not respond in time. */
  | 'http.timeout'
  /** The server's response exceeds the size limit. */
  | 'http.too-large';

/** A failure that this library detects itself. Failures of the connection to the server are Node's own errors. */
export class HttpError extends KlosetError<HttpErrorCode> {}
