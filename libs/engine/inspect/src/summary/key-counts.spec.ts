import { NO_PREFIX, groupingPrefixOfKey } from './key-counts.ts';

const API_SERVERS = ['/registry/', '/clusters/a/'].map((prefix) => Buffer.from(prefix));

describe('groupingPrefixOfKey', () => {
  it.each([
    ['/registry/pods/default/web-1', '/registry/pods'],
    ['/registry/events/x', '/registry/events'],
    ['/registry/apps.example.net/things/a', '/registry/apps.example.net'],
    ['/registry/health', '/registry'],
    ['/registry/', '/registry'],
    ['/clusters/a/pods/default/web-1', '/clusters/a/pods'],
    ['/clusters/a/x', '/clusters/a'],
    ['/clusters/b/pods/default/web-1', '/clusters'],
    ['/app/config/a', '/app'],
    ['/app', '/'],
    ['app/a', 'app'],
    ['compact_rev_key', NO_PREFIX],
    ['', NO_PREFIX],
    ['//x', '/'],
  ])('maps the key %j to %j', (key, prefix) => {
    expect(groupingPrefixOfKey(Buffer.from(key), API_SERVERS)).toBe(prefix);
  });

  it('is the first path component when the prefix of the API server is the root', () => {
    const of = (key: string): string => groupingPrefixOfKey(Buffer.from(key), [Buffer.from('/')]);
    expect(['/pods/default/web', '/health', 'x'].map(of)).toEqual(['/pods', '/', NO_PREFIX]);
  });

  it('escapes bytes that are not printable', () => {
    expect(groupingPrefixOfKey(Buffer.from([0x00, 0xff, 0x5c, 0x41, 0x2f, 0x42]), API_SERVERS)).toBe(
      '\\x00\\xff\\x5cA',
    );
  });
});
