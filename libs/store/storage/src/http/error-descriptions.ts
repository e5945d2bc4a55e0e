import { type ErrorDescription } from '../storage-error.ts';

/** Error descriptions shared by the S3 and Azure backends, including connection failures. */

export const NOT_FOUND: ErrorDescription = {
  code: 'storage.not-found',
  problem: 'it does not exist',
  advice: 'Run check on the store.',
};

export const BAD_RANGE: ErrorDescription = {
  code: 'storage.bad-range',
  problem: 'the range does not lie inside the object',
  advice: 'Run check on the store.',
};

export const CLOCK_SKEW: ErrorDescription = {
  code: 'storage.clock-skew',
  problem: "this machine's clock differs too much from the server's",
  advice: 'Set the clock (NTP).',
};

/** A server failure that a retry may fix. */
export const SERVER_FAILURE: ErrorDescription = {
  code: 'storage.unreachable',
  problem: 'the server failed',
  advice: 'Check that the server is up, and try again later.',
  retryable: true,
};

export const CORRUPT_UPLOAD: ErrorDescription = {
  ...SERVER_FAILURE,
  problem: 'the data was corrupted on its way to the server',
};

export const THROTTLED: ErrorDescription = {
  code: 'storage.throttled',
  problem: 'the server is throttling requests',
  advice:
    'Run it again later, or raise the limits of the bucket; on Azure, spread the load over more storage accounts.',
  retryable: true,
};

/** @param expectedServerKind the expected kind of server, such as `an S3 server` */
export function describeUnparsableResponse(expectedServerKind: string): ErrorDescription {
  return {
    code: 'storage.bad-answer',
    problem: "the server's response could not be parsed",
    advice: `Check that the endpoint is ${expectedServerKind}.`,
  };
}

/** Describes an error code that has no specific handling. */
export function describeUnknownServerError(serverErrorCode: string): ErrorDescription {
  return {
    code: 'storage.io',
    problem: `the server answered ${serverErrorCode}`,
    advice: "See the server's error message.",
  };
}

/**
 * Describes an error by its HTTP status, for unknown error codes and for HEAD responses, which have no code.
 */
export function classifyStatus(status: number | undefined): ErrorDescription | undefined {
  if (status === 404) return NOT_FOUND;
  if (status === 416) return BAD_RANGE;
  if (status === 429 || status === 503) return THROTTLED;
  if (status !== undefined && status >= 500)
    return { ...SERVER_FAILURE, problem: `the server failed (${status})` };
  return undefined;
}

/** Descriptions of network errors, by Node's error code. */
const networkProblemsByCode: Readonly<Record<string, string>> = {
  ENOTFOUND: 'its host name was not found',
  EAI_AGAIN: 'the DNS lookup failed',
  EAI_FAIL: 'the DNS lookup failed',
  ECONNREFUSED: 'it refuses connections',
  ECONNRESET: 'it reset the connection',
  ECONNABORTED: 'the connection was aborted',
  EPIPE: 'it closed the connection',
  ETIMEDOUT: 'it did not answer in time',
  EHOSTUNREACH: 'it cannot be reached',
  EHOSTDOWN: 'it cannot be reached',
  ENETUNREACH: 'its network cannot be reached',
  ENETDOWN: "this machine's network is down",
  EADDRNOTAVAIL: 'this machine has no free local address or port',
  EMFILE: 'this process has too many files and connections open',
  TimeoutError: 'it did not answer in time',
};

const certificateProblemsByCode: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'has expired',
  CERT_NOT_YET_VALID: 'is not valid yet',
};

/**
 * Describes a network or TLS failure. Returns undefined for other errors.
 *
 * @param caTrustAdvice advice on how to trust the server's CA
 */
export function classifyConnectionError(error: Error, caTrustAdvice: string): ErrorDescription | undefined {
  const code = String((error as { code?: unknown }).code);
  if (code === 'EPROTO' || /wrong version number|packet length too long/.test(error.message)) {
    return {
      code: 'storage.bad-url',
      problem: 'the server does not use TLS on this port',
      advice: "Use an http:// endpoint, or the server's TLS port.",
    };
  }
  const networkErrorCode = findNetworkErrorCode(error);
  if (networkErrorCode !== undefined)
    return {
      ...SERVER_FAILURE,
      problem: `the server is unavailable: ${networkProblemsByCode[networkErrorCode]}`,
    };
  const certificateDateProblem = certificateProblemsByCode[code];
  if (certificateDateProblem !== undefined) {
    return {
      code: 'storage.denied',
      reason: 'certificate',
      problem: `the server's certificate ${certificateDateProblem}`,
      advice: "Check this machine's clock, and have the certificate renewed.",
    };
  }
  if (!/CERT|SELF_SIGNED|UNABLE_TO_|ALTNAME/.test(code)) return undefined;
  return {
    code: 'storage.denied',
    reason: 'certificate',
    problem: "the server's certificate is not trusted",
    advice: `${caTrustAdvice}, and check the endpoint.`,
  };
}

function findNetworkErrorCode(error: Error): string | undefined {
  for (let currentError: unknown = error; isError(currentError); currentError = currentError.cause) {
    const code = (currentError as { code?: unknown }).code;
    if (typeof code === 'string' && Object.hasOwn(networkProblemsByCode, code)) return code;
    if (Object.hasOwn(networkProblemsByCode, currentError.name)) return currentError.name;
    const nestedError = (currentError as { errors?: unknown[] }).errors?.[0];
    if (isError(nestedError)) return findNetworkErrorCode(nestedError);
    if (/socket hang up|aborted/.test(currentError.message) && code === undefined) return 'ECONNRESET';
  }
  return undefined;
}

/** Avoids `instanceof Error`, which fails for Node's own errors in another realm, such as a test sandbox. */
export function isError(value: unknown): value is Error {
  return (
    typeof value === 'object' &&
    value !== null &&
    typeof (value as Error).message === 'string' &&
    typeof (value as Error).name === 'string'
  );
}
