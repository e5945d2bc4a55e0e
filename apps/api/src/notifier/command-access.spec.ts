import { toShareableStoreAddress } from './command-access.ts';

describe("a store's address in a notification", () => {
  it.each([
    [
      's3://b/main?region=us-east-1&profile=backup&endpoint=http://10.0.0.1:9000',
      's3://b/main?region=us-east-1&endpoint=http://10.0.0.1:9000',
    ],
    ['sftp://backup@nas/srv?identity=/etc/id', 'sftp://backup@nas/srv'],
    ['sftp://backup:se?region=cret@nas/srv', 'sftp://backup:***@nas/srv'],
    ['s3://b/main?endpoint=https%3A%2F%2Fme%3Asecret%40minio', 's3://b/main'],
    ['/var/lib/store', '/var/lib/store'],
  ])('has what another machine needs, and no secret: %s', async (url, address) => {
    expect(await toShareableStoreAddress(url)).toBe(address);
  });

  it.each([
    ['s3://backups/main', 's3://backups/main?endpoint=http://127.0.0.1:9000&path-style=false'],
    ['s3://backups/main?path-style=true', 's3://backups/main?path-style=true&endpoint=http://127.0.0.1:9000'],
    ['s3://backups/main?endpoint=http://127.0.0.1:9001', 's3://backups/main?endpoint=http://127.0.0.1:9001'],
    ['/var/lib/store', '/var/lib/store'],
  ])('has the endpoint that comes only from AWS_ENDPOINT_URL: %s', async (url, address) => {
    process.env['AWS_ENDPOINT_URL'] = 'http://me:secret@127.0.0.1:9000';
    try {
      expect(await toShareableStoreAddress(url)).toBe(address);
    } finally {
      delete process.env['AWS_ENDPOINT_URL'];
    }
  });
});
