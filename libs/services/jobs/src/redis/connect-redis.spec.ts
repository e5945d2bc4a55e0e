import { KlosetError } from '@etcd-kloset/errors';
import { isJobsError } from '../errors.ts';
import { bracedPrefix } from './key-names.ts';
import { toRedisError } from './redis-errors.ts';
import { describeRedis, parseRedisUrl } from './redis-url.ts';

describe('the Redis URL', () => {
  it('is described without user, password and query', () => {
    expect(describeRedis('rediss://user:secret@redis.example:6380/2?family=6')).toBe(
      'rediss://redis.example:6380/2',
    );
    expect(describeRedis('redis://localhost')).toBe('redis://localhost');
  });

  it('can list Sentinels, the name of their master and a database', () => {
    expect(
      parseRedisUrl('rediss+sentinel://app:p%40ss@a:5000,[fd00::1],b/main/2?sentinelPassword=other'),
    ).toEqual({
      isTls: true,
      description: 'rediss+sentinel://a:5000,[fd00::1],b/main/2',
      credentials: { username: 'app', password: 'p@ss', sentinelPassword: 'other' },
      sentinel: {
        sentinels: [
          { host: 'a', port: 5000 },
          { host: 'fd00::1', port: 26379 },
          { host: 'b', port: 26379 },
        ],
        name: 'main',
        db: 2,
      },
    });
  });

  it('is not quoted in the error when it is invalid', () => {
    for (const url of [
      'http://u:secret@h',
      'secret nonsense',
      'redis://',
      'redis://u:secret@h/path',
      'h:6379',
      'redis://:secret%@h',
      'redis+sentinel://:secret@a,b',
      'redis+sentinel://:secret@a,,b/master',
      'redis+sentinel://:secret@a:port/master',
    ]) {
      let error: unknown;
      try {
        describeRedis(url);
      } catch (thrown) {
        error = thrown;
      }
      expect(isJobsError(error) && error.code).toBe('redis.bad-url');
      expect(String(error)).not.toContain('secret');
    }
  });
});

describe('the key prefix', () => {
  it('is put into braces once', () => {
    expect([bracedPrefix(), bracedPrefix('a.b'), bracedPrefix('{a}')]).toEqual([
      '{etcd-kloset}',
      '{a.b}',
      '{a}',
    ]);
  });

  it('may not contain characters that have a meaning in keys', () => {
    for (const prefix of ['a:b', '', '{}', 'a{b}', 'a b'])
      expect(() => bracedPrefix(prefix)).toThrow(/prefix/);
  });
});

describe('a Redis error', () => {
  it('is classified by its message and not confused with other errors', () => {
    const code = (message: string): string | undefined => toRedisError(new Error(message))?.code;
    expect(code('connect ECONNREFUSED 127.0.0.1:1')).toBe('redis.unreachable');
    expect(code('Command timed out')).toBe('redis.unreachable');
    expect(code("OOM command not allowed when used memory > 'maxmemory'.")).toBe('redis.full');
    expect(code('MISCONF Errors writing to the AOF file: No space left on device')).toBe('redis.full');
    expect(code('NOPERM this user has no permissions')).toBe('redis.denied');
    expect(code('WRONGTYPE Operation against a key')).toBeUndefined();
    expect(code('Missing lock for job 1')).toBeUndefined();
    const ofEtcd = new KlosetError('etcd.unreachable', 'a:2379 broke the connection: read ECONNRESET.');
    expect(toRedisError(ofEtcd)).toBeUndefined();
  });
});
