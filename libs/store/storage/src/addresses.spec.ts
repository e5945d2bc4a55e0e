import { toPortableAddress, hasDotSegment, parseQuery, redactUrl } from './addresses.ts';
import { parseS3Address } from './s3/s3-address.ts';
import { parseSftpAddress } from './sftp/sftp-address.ts';

describe('address parsing', () => {
  it('keeps a plus sign literal, because fingerprints contain it', () => {
    expect([...parseQuery(new URL('sftp://host/x?identity=/k/a+b&user=c%20d%2Be'))]).toEqual([
      ['identity', '/k/a+b'],
      ['user', 'c d+e'],
    ]);
    const fingerprint = `SHA256:/D56Db2g9NRglJnI+skc${'A'.repeat(23)}`;
    expect(parseSftpAddress(`sftp://host/x?fingerprint=${fingerprint}`, 'me')).toMatchObject({ fingerprint });
  });

  it.each(['s3://bucket/../x', 's3://bucket/a/%2E%2e', 's3://bucket/./x', 's3://bucket/..'])(
    'rejects . and .. in %s before the URL parser silently resolves them',
    (text) => {
      expect(hasDotSegment(text)).toBe(true);
      expect(() => parseS3Address(text)).toThrow('its prefix is not valid');
      expect(() => parseSftpAddress(text.replace('s3:', 'sftp:'), 'me')).toThrow('has . or .. in it');
    },
  );

  it('allows dots inside names and in the query', () => {
    expect(hasDotSegment('s3://bucket/a..b/.c?endpoint=http://x/../y')).toBe(false);
  });
});
describe('redactUrl', () => {
  it.each([
    ['sftp://alice:secret@host:22/path', 'sftp://alice:***@host:22/path'],
    ['sftp://alice@host/path', 'sftp://alice@host/path'],
    ['s3://key:sec/ret@bucket', 's3://key:***@bucket'],
    ['s3://key:sec@ret@bucket', 's3://key:***@bucket'],
    ['s3://key:sec?ret#@bucket/x', 's3://key:***@bucket/x'],
    ['s3://key:sec\nret@bucket/x', 's3://key:***@bucket/x'],
    ['s3:key:secret@bucket', 's3:key:***@bucket'],
    ['s3://bucket/x?token=secret#secret', 's3://bucket/x'],
    ['s3://bucket/x?user:secret@there', 's3://bucket/x'],
    ['file:///srv/backups', 'file:///srv/backups'],
  ])('shows %j as %j', (url, shown) => {
    expect(redactUrl(url)).toBe(shown);
    expect(redactUrl(url)).not.toMatch(/sec|ret/);
  });
});

describe('an address to share with other machines', () => {
  it.each([
    [
      's3://bucket/prod?endpoint=https://s3.example.com:9000&region=eu-central-1&ca-file=/k/ca.pem&profile=me&chunk-class=GLACIER',
      's3://bucket/prod?endpoint=https://s3.example.com:9000&region=eu-central-1&chunk-class=GLACIER',
    ],
    ['azblob://etcd/prod?account=backups&sas-token-file=/run/sas', 'azblob://etcd/prod?account=backups'],
    ['sftp://me@host/srv', 'sftp://me@host/srv'],
    ['s3://bucket?profile=me', 's3://bucket'],
  ])('omits local files and profiles: %s', (url, shared) => {
    expect(toPortableAddress(url)).toBe(shared);
  });
});
