import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { formatInitialCluster, parseInitialCluster, parsePeerUrls } from './initial-cluster.ts';

const withCode = (code: string): Error => expect.objectContaining({ code }) as Error;

describe('parseInitialCluster', () => {
  it('reads members in the order given, with all their URLs', () => {
    const text = 'm1=http://10.0.0.1:2380,m2=https://[::1]:2380,m1=http://10.1.0.1:2380';
    const cluster = parseInitialCluster(text);
    expect([...cluster]).toEqual([
      ['m1', ['http://10.0.0.1:2380', 'http://10.1.0.1:2380']],
      ['m2', ['https://[::1]:2380']],
    ]);
    expect(formatInitialCluster(cluster)).toBe(
      'm1=http://10.0.0.1:2380,m1=http://10.1.0.1:2380,m2=https://[::1]:2380',
    );
  });

  it.each([
    '',
    'm1',
    '=http://a:1',
    'm1=',
    'm1=10.0.0.1:2380',
    'm1=http://a',
    'm1=http://a:1/x',
    'm1=http://a:1,',
  ])('rejects %j', (text) => {
    expect(() => parseInitialCluster(text)).toThrow(SnapshotOperationError);
  });
});

describe('parsePeerUrls', () => {
  it('parses a comma-separated list', () => {
    expect(parsePeerUrls('http://a:1, http://b:2')).toEqual(['http://a:1', 'http://b:2']);
  });

  it('rejects an entry that is not a peer URL', () => {
    expect(() => parsePeerUrls('http://a:1,b')).toThrow(withCode('restore.bad-member'));
  });
});
