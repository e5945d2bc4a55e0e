import { EtcdError } from './etcd-error.ts';
import { toNormalizedHostPort, parseEndpoint } from './endpoint-address.ts';

describe('an endpoint', () => {
  it.each([
    ['127.0.0.1:2379', '127.0.0.1', 2379, undefined],
    ['etcd-1.example:2379', 'etcd-1.example', 2379, undefined],
    ['http://etcd-1:2379', 'etcd-1', 2379, false],
    ['https://etcd-1.example:443/', 'etcd-1.example', 443, true],
    ['HTTPS://[fd00::1]:2379', 'fd00::1', 2379, true],
    ['[::1]:2379', '::1', 2379, undefined],
    ['https://[127.0.0.1]:2379', '127.0.0.1', 2379, true],
    ['  localhost:1 ', 'localhost', 1, undefined],
    ['[fe80::1%eth0]:2379', 'fe80::1%eth0', 2379, undefined],
    ['https://[fe80::1%25br-lan.7]:2379', 'fe80::1%br-lan.7', 2379, true],
    ['my_etcd:65535', 'my_etcd', 65535, undefined],
  ])('%s is parsed', (text, host, port, secure) => {
    expect(parseEndpoint(text)).toEqual({ text: text.trim(), host, port, secure });
  });

  it.each([
    ['', 'no valid host'],
    [':2379', 'no valid host'],
    ['https://:2379', 'no valid host'],
    ['etcd-1', 'names no port'],
    ['https://etcd-1.example', 'names no port'],
    ['etcd-1:', 'no valid port'],
    ['etcd-1:0', 'no valid port'],
    ['etcd-1:65536', 'no valid port'],
    ['etcd-1:123456', 'no valid port: 123456'],
    ['etcd-1:23x9', 'no valid port: 23x9'],
    ['http://10.0.0.1:-1', 'no valid port'],
    ['etcd-1:2379/path', 'a path after its port: /path'],
    ['::1', 'without brackets'],
    ['fd00::1:2379', 'without brackets'],
    ['[fd00::1]', 'names no port'],
    ['[etcd-1]:2379', 'no valid host'],
    ['[fe80::1%]:2379', 'no valid host'],
    ['[127.0.0.1%eth0]:2379', 'no valid host'],
    ['-etcd:2379', 'no valid host'],
    ['a:1,b:2', 'a list of endpoints'],
    ['unix:///run/etcd.sock', 'not supported: unix'],
    ['grpc://etcd:2379', 'not supported: grpc'],
  ])('%j is refused: %s', (text, why) => {
    const parse = () => parseEndpoint(text);
    expect(parse).toThrow(EtcdError);
    expect(parse).toThrow(why);
  });

  it('may have the quotes that Docker leaves in a variable', () => {
    expect(parseEndpoint('"https://etcd-1:2379"')).toMatchObject({ host: 'etcd-1', secure: true });
    const list = '"etcd-1:2379,etcd-2:2379"'.split(',');
    expect(list.map((each) => parseEndpoint(each).text)).toEqual(['etcd-1:2379', 'etcd-2:2379']);
  });

  it('is rejected if it contains a password, without printing it', () => {
    expect.assertions(2);
    try {
      parseEndpoint('https://root:secret@etcd:2379');
    } catch (error) {
      expect(error).toMatchObject({ code: 'etcd.bad-endpoint' });
      expect(String(error)).not.toContain('secret');
    }
  });

  it('has the same key however its host is written', () => {
    const keys = ['https://ETCD.example:2379', 'etcd.example:2379', 'http://etcd.Example:2379/'];
    expect(new Set(keys.map((text) => toNormalizedHostPort(parseEndpoint(text)))).size).toBe(1);
    expect(toNormalizedHostPort(parseEndpoint('[FD00::1]:2379'))).toBe('[fd00::1]:2379');
    expect(toNormalizedHostPort(parseEndpoint('[FE80::1%25Eth0]:2379'))).toBe('[fe80::1%Eth0]:2379');
  });
});
