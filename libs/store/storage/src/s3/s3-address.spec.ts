import { parseS3Address } from './s3-address.ts';

describe('parseS3Address', () => {
  it('parses all parameters and orders them in the canonical URL', () => {
    const query =
      'lock=compliance:30d&region=eu-central-1&endpoint=https://s3.example.com:9000/&path-style=false&profile=far' +
      '&sse=aws:kms&kms-key=arn:aws:kms:eu-central-1:1:key/a+b&chunk-class=DEEP_ARCHIVE';
    expect(parseS3Address(`s3://etcd-backups/prod/eu/?${query}`)).toEqual({
      bucket: 'etcd-backups',
      prefix: 'prod/eu/',
      endpoint: 'https://s3.example.com:9000',
      region: 'eu-central-1',
      pathStyle: false,
      profile: 'far',
      encryption: { algorithm: 'aws:kms', kmsKey: 'arn:aws:kms:eu-central-1:1:key/a+b' },
      chunkClass: 'DEEP_ARCHIVE',
      lock: { mode: 'compliance', days: 30 },
      url: expect.stringMatching(
        /^s3:\/\/etcd-backups\/prod\/eu\?endpoint=.*&region=.*&chunk-class=DEEP_ARCHIVE&lock=compliance:30d$/,
      ) as string,
    });
  });

  it('uses path-style requests by default only with a custom endpoint', () => {
    expect(parseS3Address('s3://bucket')).toMatchObject({
      prefix: '',
      pathStyle: false,
      url: 's3://bucket/',
    });
    expect(parseS3Address('s3://bucket?endpoint=http://127.0.0.1:9')).toMatchObject({ pathStyle: true });
  });

  it.each([
    ['s3://key:secret@bucket/x', 'contains a user name or password'],
    ['s3://b/x', 'not a valid bucket name'],
    ['s3://etcd--euc1-az1--x-s3/x', 'is a directory bucket'],
    ['s3://bucket//x', 'its prefix is not valid'],
    ['s3://bucket/a b', 'its prefix is not valid'],
    ['s3://bucket/100%', 'invalid percent-encoding'],
    ['s3://buck%et/x', 'invalid percent-encoding'],
    ['s3://bucket/x#y', 'a part after #'],
    ['s3://bucket/x?endpont=y', 'parameter "endpont"'],
    ['s3://bucket/x?region=', 'region is empty'],
    ['s3://bucket/x?region=a&region=b', 'region twice'],
    ['s3://bucket/x?endpoint=ftp://y', 'endpoint must look like'],
    ['s3://bucket/x?path-style=yes', 'neither true nor false'],
    ['s3://bucket/x?kms-key=a', 'kms-key without sse'],
    ['s3://bucket/x?sse=AES256&kms-key=a', 'kms-key with sse=AES256'],
    ['s3://bucket/x?sse=rot13', 'its sse is "rot13"'],
    ['s3://bucket/x?chunk-class=cold', 'not a storage class'],
    ['s3://bucket/x?lock=governance:1h', 'lock must look like'],
  ])('refuses %s', (url, why) => {
    expect(() => parseS3Address(url)).toThrow(why);
    try {
      parseS3Address(url);
    } catch (error) {
      expect(String(error)).not.toContain('secret');
    }
  });
});
