/** Outbound HTTP with the system's CAs and proxies. */

export { HttpClient, readBody } from './http-client.ts';
export { HttpError, type HttpErrorCode } from './http-error.ts';
export { directFetch, outboundFetch } from './outbound-fetch.ts';
export {
  assertPostAllowed,
  type PostedAnswer,
  type PostLimits,
  type PostOptions,
  postOnce,
} from './post-once.ts';
export { type Resolve, resolveAllowedAddresses } from './public-address-lookup.ts';
export { buildTlsContext } from './tls-context.ts';
export { type CaFile, readCaFile } from './trusted-certificates.ts';
