import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { openKnownStores } from './store-identity.ts';

const [ONE, TWO] = ['1'.repeat(32), '2'.repeat(32)] as const;

let folder: string;
beforeEach(async () => (folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-known-'))));
afterEach(() => rm(folder, { recursive: true }));

const known = (more: Record<string, string> = {}) => openKnownStores({ XDG_STATE_HOME: folder, ...more });

describe('known stores', () => {
  it('lists each store id that was seen at a URL once', async () => {
    await known().add('file:///a%20b', ONE);
    await known().add('file:///a%20b', TWO);
    await known().add('file:///a%20b', ONE);
    expect(await known().listIdsSeenAt('file:///a%20b')).toEqual([ONE, TWO]);
    expect(await known().listIdsSeenAt('file:///a')).toEqual([]);
  });

  it('ignores S3 URL parameters that do not affect the location', async () => {
    const address = 's3://bucket/etcd?endpoint=https%3A%2F%2Fs3.example.com';
    await known().add(address, ONE);
    expect(
      await known().listIdsSeenAt(`${address}&region=eu-1&chunk-class=GLACIER&lock=compliance%3A30d`),
    ).toEqual([ONE]);
    expect(await known().listIdsSeenAt('s3://bucket/etcd?endpoint=https%3A%2F%2Fs3.example.org')).toEqual([]);
    expect(await known().listIdsSeenAt('s3://bucket/other?endpoint=https%3A%2F%2Fs3.example.com')).toEqual(
      [],
    );
  });

  it('distinguishes S3 servers that are set through the environment', async () => {
    await known({ AWS_ENDPOINT_URL: 'https://one.example.com' }).add('s3://bucket', ONE);
    expect(await known({ AWS_ENDPOINT_URL: 'https://one.example.com' }).listIdsSeenAt('s3://bucket')).toEqual(
      [ONE],
    );
    expect(
      await known({ AWS_ENDPOINT_URL_S3: 'https://two.example.com' }).listIdsSeenAt('s3://bucket'),
    ).toEqual([]);
  });
});
