import { createHmac, randomBytes } from 'node:crypto';
import { algorithmsForKeyType, findKnownHostKeys } from './host-key.ts';

const ONE = makeKey('ssh-ed25519', 1);
const OTHER = makeKey('ssh-rsa', 2);

function makeKey(type: string, filler: number): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(type.length);
  return Buffer.concat([length, Buffer.from(type), Buffer.alloc(32, filler)]);
}

const line = (hosts: string, key: Buffer, marker = '') =>
  `${marker}${hosts} ssh-ed25519 ${key.toString('base64')} a comment`;

function hashed(name: string): string {
  const salt = randomBytes(20);
  const digest = createHmac('sha1', salt).update(name).digest('base64');
  return `|1|${salt.toString('base64')}|${digest}`;
}

describe('findKnownHostKeys', () => {
  it('finds a host among several names, patterns and comments, whatever the case of its letters', () => {
    const text = [
      '# known hosts',
      '',
      line('other.example.com', OTHER),
      line('Backup.example.com,10.0.0.1', ONE),
    ].join('\n');
    expect(findKnownHostKeys(text, 'backup.EXAMPLE.com', 22)).toEqual({ trusted: [ONE], revoked: [] });
    expect(findKnownHostKeys(text, '10.0.0.1', 22).trusted).toEqual([ONE]);
    expect(findKnownHostKeys(line('*.example.com', ONE), 'a.example.com', 22).trusted).toEqual([ONE]);
    expect(findKnownHostKeys(line('10.0.0.?', ONE), '10.0.0.12', 22).trusted).toEqual([]);
    expect(findKnownHostKeys(line('backupXexample.com', ONE), 'backup.example.com', 22).trusted).toEqual([]);
  });

  it('honours negated patterns', () => {
    const text = line('*.example.com,!bad.example.com', ONE);
    expect(findKnownHostKeys(text, 'good.example.com', 22).trusted).toEqual([ONE]);
    expect(findKnownHostKeys(text, 'bad.example.com', 22).trusted).toEqual([]);
  });

  it('finds hashed names', () => {
    const text = [line(hashed('else.example.com'), OTHER), line(hashed('b.example.com'), ONE)].join('\n');
    expect(findKnownHostKeys(text, 'b.example.com', 22).trusted).toEqual([ONE]);
    expect(
      findKnownHostKeys(line(hashed('[b.example.com]:2222'), ONE), 'b.example.com', 2222).trusted,
    ).toEqual([ONE]);
    expect(findKnownHostKeys(line(hashed('[b.example.com]:2222'), ONE), 'b.example.com', 22).trusted).toEqual(
      [],
    );
  });

  it('prefers the keys for a non-default port and falls back to those without a port', () => {
    const plain = line('h', OTHER);
    expect(findKnownHostKeys(`${plain}\n${line('[h]:2222', ONE)}`, 'h', 2222).trusted).toEqual([ONE]);
    expect(findKnownHostKeys(plain, 'h', 2222).trusted).toEqual([OTHER]);
    expect(findKnownHostKeys(line('[h]:2222', ONE), 'h', 22).trusted).toEqual([]);
  });

  it('returns revoked keys separately and ignores certificate authorities', () => {
    const text = [line('h', ONE), line('*', ONE, '@revoked '), line('h', OTHER, '@cert-authority ')];
    expect(findKnownHostKeys(text.join('\n'), 'h', 22)).toEqual({ trusted: [ONE], revoked: [ONE] });
  });

  it('ignores malformed lines', () => {
    expect(findKnownHostKeys('h\nh ssh-rsa\n@revoked\n|1|x h key\n\0', 'h', 22)).toEqual({
      trusted: [],
      revoked: [],
    });
  });
});

describe('algorithmsForKeyType', () => {
  it('prefers SHA-2 signatures for RSA keys and returns nothing for unsupported types', () => {
    expect(algorithmsForKeyType('ssh-rsa')).toEqual(['rsa-sha2-512', 'rsa-sha2-256', 'ssh-rsa']);
    expect(algorithmsForKeyType('ssh-ed25519')).toEqual(['ssh-ed25519']);
    expect(algorithmsForKeyType('ssh-dss')).toEqual([]);
  });
});
