import { userInfo } from 'node:os';
import path from 'node:path';
import { resolveRemoteCacheFolder } from './cache-folder.ts';

const s3 = 's3://bucket/prefix';
const plain = { cacheDir: undefined, cache: undefined };

describe('the cache folder', () => {
  it('is under XDG_CACHE_HOME if that is absolute, and otherwise under the home folder', () => {
    expect(resolveRemoteCacheFolder(s3, plain, { XDG_CACHE_HOME: '/x', HOME: '/h' })).toBe('/x/etcd-kloset');
    expect(resolveRemoteCacheFolder(s3, plain, { XDG_CACHE_HOME: 'x', HOME: '/h' })).toBe(
      '/h/.cache/etcd-kloset',
    );
    expect(resolveRemoteCacheFolder(s3, plain, { HOME: '/h' })).toBe('/h/.cache/etcd-kloset');
  });

  it.each(['', 'here'])('is never under the working directory (HOME=%s)', (home) => {
    expect(resolveRemoteCacheFolder(s3, plain, { HOME: home })).toBe(
      path.join(userInfo().homedir, '.cache/etcd-kloset'),
    );
  });

  it('can be set with --cache-dir', () => {
    expect(resolveRemoteCacheFolder(s3, { cacheDir: 'c', cache: true }, { XDG_CACHE_HOME: '/x' })).toBe(
      path.resolve('c'),
    );
  });

  it('is not used with --no-cache or for a local store', () => {
    expect(resolveRemoteCacheFolder(s3, { cacheDir: '/c', cache: false }, {})).toBeUndefined();
    expect(resolveRemoteCacheFolder('file:///srv/store', plain, { HOME: '/h' })).toBeUndefined();
  });
});
