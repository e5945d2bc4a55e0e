import { type KlosetError } from './kloset-error.ts';
import { ALLOW_HTTP_VARIABLE, requireTls } from './require-tls.ts';

function findRefusal(url: string, allowedHosts?: string): KlosetError | undefined {
  try {
    requireTls(url, { [ALLOW_HTTP_VARIABLE]: allowedHosts });
    return undefined;
  } catch (error) {
    return error as KlosetError;
  }
}

describe('the rule for sending secrets', () => {
  it.each(['https://api.test', 'http://localhost:8080', 'http://127.0.0.2/kloset', 'http://[::1]:8080'])(
    'accepts %s',
    (url) => {
      expect(findRefusal(url)).toBeUndefined();
    },
  );

  it.each([
    'http://api.test',
    'HTTP://API.test:443',
    'http://10.0.0.1:8080',
    'http://[fd00::1]:8080',
    'http://127.0.0.1.api.test',
    'http://localhost.api.test',
    'http://localhost@api.test',
  ])('refuses %s, and accepts it with the variable that the refusal prints', (url) => {
    const { code, advice } = findRefusal(url, 'other.test')!;
    const [, allowedHosts] = /ETCD_KLOSET_ALLOW_HTTP=(\S+)/.exec(advice!)!;
    expect(code).toBe('http.unencrypted');
    expect([findRefusal(url, allowedHosts), findRefusal('http://other.test', allowedHosts)]).toEqual([
      undefined,
      undefined,
    ]);
  });

  it.each(['true', '*', 'test', '.test'])('does not take %s as consent for a host', (allowedHosts) => {
    expect(findRefusal('http://api.test', allowedHosts)).toMatchObject({ code: 'http.unencrypted' });
  });

  it('does not repeat a password or a token of the address', () => {
    expect(findRefusal('http://me:secret@api.test/?sig=secret')!.message).toMatch(/^http:\/\/api\.test does/);
  });
});
