import { describeError } from './describe-error.ts';
import { KlosetError } from './kloset-error.ts';

const OPENSSL =
  '40FD5C1B2E7F0000:error:0A000410:SSL routines:ssl3_read_bytes:sslv3 alert handshake failure:' +
  '../deps/openssl/openssl/ssl/record/rec_layer_s3.c:1605:SSL alert number 40\n';

describe('describeError', () => {
  it('prints each cause once on one line, and the advice on the next line', () => {
    const cause = new Error('b', { cause: new Error('a: b') });
    expect(describeError(new KlosetError('x', 'It failed.', { advice: 'Try.', cause }))).toBe(
      'It failed: b: a: b\nTry.',
    );
    expect(describeError(new Error('no: b', { cause: new Error('b') }))).toBe('no: b');
  });

  it('ends at an error that is its own cause', () => {
    const error = new Error('a');
    error.cause = new Error('b', { cause: error });
    expect(describeError(error)).toBe('a: b');
  });

  it('shortens an OpenSSL error to its reason', () => {
    expect(describeError(new Error('the handshake failed', { cause: new Error(OPENSSL) }))).toBe(
      'the handshake failed: sslv3 alert handshake failure',
    );
    expect(describeError(new Error(`it does not speak (${OPENSSL})`, { cause: new Error(OPENSSL) }))).toBe(
      'it does not speak (sslv3 alert handshake failure)',
    );
    expect(describeError(new Error('error:1E08010C:DECODER routines::unsupported'))).toBe('unsupported');
  });

  it('prints a system error code only once', () => {
    const cause = new Error("ENOENT: no such file or directory, stat '/x'");
    expect(describeError(new Error('/x cannot be used (ENOENT).', { cause }))).toBe(
      "/x cannot be used: ENOENT: no such file or directory, stat '/x'",
    );
  });

  it('does not repeat a network error that the message has explained', () => {
    const cause = new Error('connect ECONNREFUSED 10.0.0.1:9000');
    expect(describeError(new Error('It refuses connections.', { cause }))).toBe(
      'It refuses connections (10.0.0.1:9000).',
    );
    expect(describeError(new Error('10.0.0.1:9000 refuses connections.', { cause }))).toBe(
      '10.0.0.1:9000 refuses connections.',
    );
    expect(describeError(new Error('It failed.', { cause }))).toBe(
      'It failed: connect ECONNREFUSED 10.0.0.1:9000',
    );
  });

  it('does not change text that only resembles an OpenSSL error', () => {
    expect(describeError(new Error('an error: the port is 10:20'))).toBe('an error: the port is 10:20');
  });
});
