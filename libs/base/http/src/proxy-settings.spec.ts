import { findProxy } from './proxy-settings.ts';

const HTTPS_PROXY = 'http://proxy.example:3128';
const proxyFor = (url: string, environment: Record<string, string>): string | undefined =>
  findProxy(new URL(url), environment)?.url.host;

describe('the choice of a proxy', () => {
  it('follows the scheme of the target', () => {
    const environment = { HTTPS_PROXY, HTTP_PROXY: 'plain:8080' };
    expect(proxyFor('https://s3.example', environment)).toBe('proxy.example:3128');
    expect(proxyFor('http://s3.example', environment)).toBe('plain:8080');
    expect(proxyFor('http://s3.example', { HTTPS_PROXY })).toBeUndefined();
  });

  it('prefers a variable in lower case, unless it is empty', () => {
    expect(proxyFor('https://s3.example', { HTTPS_PROXY, https_proxy: 'lower:1' })).toBe('lower:1');
    expect(proxyFor('https://s3.example', { HTTPS_PROXY, https_proxy: '' })).toBe('proxy.example:3128');
  });

  it.each([
    ['*', 's3.example.com', true],
    ['example.com', 'example.com', true],
    ['example.com', 's3.example.com', true],
    ['example.com', 'notexample.com', false],
    ['.example.com', 'example.com', true],
    ['*.EXAMPLE.com', 's3.example.com.', true],
    ['a.test, b.test  c.test,,', 'c.test', true],
    [',', 'c.test', false],
    ['s3-1:9000', 's3-1:9000', true],
    ['s3:9000', 's3', false],
    ['s3:443', 's3', true],
    ['10.1.2.3/8', '10.200.0.1', true],
    ['10.0.0.0/8', '11.0.0.1', false],
    ['10.0.0.1-10.0.0.9', '10.0.0.5', true],
    ['0.1', '10.0.0.1', false],
    ['10.0.0.1', '10.0.0.1:9000', true],
    ['fd12::/16', '[fd12::5]', true],
    ['fd12:0::5', '[fd12::5]', true],
    ['[fd12::5]:9000', '[fd12::5]:9001', false],
    ['', 'localhost:9000', true],
    ['', '127.0.0.2', true],
    ['', '[::1]', true],
    ['', '169.254.0.9', true],
  ])('with NO_PROXY=%j connects to %s directly: %s', (NO_PROXY, host, isDirect) => {
    expect(proxyFor(`https://${host}`, { HTTPS_PROXY, NO_PROXY }) === undefined).toBe(isDirect);
  });

  it.each([
    [{ HTTPS_PROXY: 'http://user:s3cret#word@proxy:3128' }, 'HTTPS_PROXY is not a valid proxy URL.'],
    [{ HTTPS_PROXY: 'http://user:123#s3cret@proxy:3128' }, 'HTTPS_PROXY is not a valid proxy URL.'],
    [{ https_proxy: 'user:123/s3cret@proxy:3128' }, 'https_proxy is not a valid proxy URL.'],
    [
      { HTTPS_PROXY: 'socks5://u:s3cret@proxy:1080' },
      'HTTPS_PROXY names a socks5:// proxy, which is not supported.',
    ],
    [
      { HTTPS_PROXY, NO_PROXY: '10.0.0.0/33' },
      'NO_PROXY contains 10.0.0.0/33, which is not a valid network.',
    ],
  ])('rejects %j, and names the variable but no password', (environment, message) => {
    expect(() => proxyFor('https://s3.example', environment)).toThrow(
      expect.objectContaining({ code: 'http.bad-proxy', message }) as Error,
    );
  });
});
