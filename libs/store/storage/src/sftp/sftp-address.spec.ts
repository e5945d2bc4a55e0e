import { parseSftpAddress } from './sftp-address.ts';

const parse = (url: string) => parseSftpAddress(url, 'me');

describe('parseSftpAddress', () => {
  it('parses all parameters and omits them from the canonical URL', () => {
    const query =
      'identity=/k/a&identity=/k/b&passphrase-file=/k/p&password-file=/k/w&known-hosts=/k/h' +
      `&fingerprint=SHA256:${'A'.repeat(43)}=`;
    expect(parse(`sftp://back%40up@host.example:2222/srv/a%20b/?${query}`)).toEqual({
      user: 'back@up',
      host: 'host.example',
      port: 2222,
      path: '/srv/a b',
      identityFiles: ['/k/a', '/k/b'],
      passphraseFile: '/k/p',
      passwordFile: '/k/w',
      knownHosts: '/k/h',
      fingerprint: `SHA256:${'A'.repeat(43)}`,
      url: 'sftp://back%40up@host.example:2222/srv/a%20b',
    });
  });

  it('defaults to the local user and port 22, and accepts a path under the home folder', () => {
    expect(parse('sftp://host/~/backups')).toMatchObject({
      user: 'me',
      port: 22,
      path: '~/backups',
      url: 'sftp://me@host/~/backups',
    });
    expect(parse('sftp://[::1]/x')).toMatchObject({ host: '::1', url: 'sftp://me@[::1]/x' });
  });

  it('collapses repeated slashes, as servers do', () => {
    expect(parse('sftp://host//srv//backups/')).toMatchObject({
      path: '/srv/backups',
      url: 'sftp://me@host/srv/backups',
    });
  });

  it.each([
    ['sftp://u:secret@host/x', 'contains a password'],
    ['sftp:///x', 'names no host'],
    ['sftp://host', 'names no folder'],
    ['sftp://host/~/', 'names no folder'],
    ['sftp://host/a/%2e%2e%2fb', 'contains ..'],
    ['sftp://host/%ff', 'cannot be decoded'],
    ['sftp://a%zz@host/x', 'user name cannot be decoded'],
    ['sftp://host/a%00b', 'zero byte'],
    ['sftp://host/x#y', 'not a URL'],
    ['sftp://host/x?key=1', 'parameter "key"'],
    ['sftp://host/x?identity=', 'identity is empty'],
    ['sftp://host/x?fingerprint=MD5:aa', 'fingerprint must look like'],
    ['sftp://host/x?known-hosts=a&known-hosts=b', 'known-hosts twice'],
  ])('refuses %s', (url, why) => {
    expect(() => parse(url)).toThrow(why);
    try {
      parse(url);
    } catch (error) {
      expect(String(error)).not.toContain('secret');
    }
  });
});
