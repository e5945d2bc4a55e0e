import { openStorage } from '../open-storage.ts';
import { buildCanonicalUrl, parseAzblobAddress } from './azblob-address.ts';

describe('an Azure Blob Storage address', () => {
  it('is parsed into container, prefix, account and upload options', () => {
    const address = parseAzblobAddress(
      'azblob://etcd-backups/prod/eu/?account=backups&chunk-class=archive&lock=COMPLIANCE:30d&account-key-file=/run/key+1',
    );
    expect(address).toEqual({
      container: 'etcd-backups',
      prefix: 'prod/eu/',
      account: 'backups',
      endpoint: undefined,
      secretFile: { holds: 'account-key', file: '/run/key+1' },
      chunkClass: 'Archive',
      lock: { mode: 'compliance', days: 30 },
    });
    expect(buildCanonicalUrl(address)).toBe(
      'azblob://etcd-backups/prod/eu?account=backups&chunk-class=Archive&lock=compliance:30d',
    );
  });

  it.each([
    ['https://backups.blob.core.usgovcloudapi.net/', 'backups'],
    ['http://127.0.0.1:10000/devstoreaccount1', 'devstoreaccount1'],
    ['https://storage.example.com', undefined],
  ])('takes the account from the endpoint %s', (endpoint, account) => {
    const parsed = parseAzblobAddress(`azblob://container?endpoint=${encodeURIComponent(endpoint)}`);
    expect(parsed).toMatchObject({ account, endpoint: endpoint.replace(/\/$/, ''), prefix: '' });
  });

  it.each([
    'azblob:container',
    'azblob://UPPER--case/',
    'azblob://ab/',
    'azblob://account:key@container/',
    'azblob://container:443/',
    'azblob://container/a//b?account=backups',
    'azblob://container/a/../b?account=backups',
    'azblob://container/a./b?account=backups',
    'azblob://container/a b?account=backups',
    'azblob://container/?account=Backups_1',
    'azblob://container/?account=backups&account=others',
    'azblob://container/?account=',
    'azblob://container/?endpoint=ftp://host',
    'azblob://container/?endpoint=https://host/a/b',
    'azblob://container/?chunk-class=GLACIER',
    'azblob://container/?lock=30d',
    'azblob://container/?account-key-file=a&sas-token-file=b',
    'azblob://container/#part',
  ])('is rejected if it is invalid: %s', async (url) => {
    await expect(openStorage(url)).rejects.toMatchObject({ code: 'storage.bad-url' });
  });

  it('with a pasted SAS token is rejected without printing the token', async () => {
    const opening = openStorage('azblob://container/?sv=2024-11-04&sig=c2VjcmV0');
    await expect(opening).rejects.toMatchObject({
      code: 'storage.bad-url',
      message: expect.not.stringContaining('c2VjcmV0') as string,
    });
  });
});
