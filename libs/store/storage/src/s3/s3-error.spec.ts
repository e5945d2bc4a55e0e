import { parseS3Address } from './s3-address.ts';
import { translateS3Error } from './s3-error.ts';

describe('translateS3Error', () => {
  /** A connection error as the SDK throws it. */
  const failed = (code: string): Error =>
    Object.assign(new Error(code), { code, $metadata: { attempts: 1 } });

  it.each([
    ['CERT_HAS_EXPIRED', 'has expired'],
    ['CERT_NOT_YET_VALID', 'is not valid yet'],
  ])('distinguishes %s from an untrusted CA', (code, words) => {
    const { message } = translateS3Error(failed(code), 'put a', parseS3Address('s3://bucket/place')) as Error;
    expect(message).toContain(`the server's certificate ${words}`);
  });

  it.each([
    'ENOTFOUND',
    'EAI_AGAIN',
    'EAI_FAIL',
    'ECONNREFUSED',
    'ECONNRESET',
    'ECONNABORTED',
    'EPIPE',
    'ETIMEDOUT',
    'EHOSTUNREACH',
    'EHOSTDOWN',
    'ENETUNREACH',
    'ENETDOWN',
    'EADDRNOTAVAIL',
    'EMFILE',
  ])('treats %s as retryable and describes it', (code) => {
    const error = translateS3Error(failed(code), 'put a', parseS3Address('s3://bucket/place'));
    expect(error).toMatchObject({
      code: 'storage.unreachable',
      retryable: true,
      message: expect.stringMatching(
        /^Could not put a in s3:\/\/bucket\/place: the server is unavailable: [a-z]/,
      ) as string,
    });
  });
});
