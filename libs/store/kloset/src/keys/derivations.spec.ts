import { createHash, createHmac, hkdfSync } from 'node:crypto';
import { KlosetStoreError } from '../errors.ts';
import { deriveClusterId, deriveClusterKey, deriveStoreId } from './derivations.ts';

const secret = new Uint8Array(32).fill(7);
const store = '00112233445566778899aabbccddeeff';

const field = (bytes: string | Uint8Array): Buffer => {
  const content = Buffer.from(bytes as string);
  const length = Buffer.alloc(4);
  length.writeUInt32BE(content.length);
  return Buffer.concat([length, content]);
};

describe('key derivation', () => {
  it('derives the store id as documented', () => {
    const input = Buffer.concat([field('etcd-kloset/v1/store-id'), field(secret)]);
    expect(deriveStoreId(secret)).toBe(createHash('sha256').update(input).digest('hex').slice(0, 32));
  });

  it('derives a cluster id as documented', () => {
    const input = Buffer.concat([
      field('etcd-kloset/v1/cluster-id'),
      field(Buffer.from(store, 'hex')),
      field('Zürich'),
    ]);
    const digest = createHmac('sha256', secret).update(input).digest('hex');
    expect(deriveClusterId(secret, store, 'Zürich')).toBe(digest.slice(0, 32));
  });

  it('derives distinct keys for each cluster and purpose, as documented', () => {
    const cluster = deriveClusterId(secret, store, 'prod');
    const info = Buffer.concat([
      field('etcd-kloset/v1/cluster-metadata-key'),
      field(Buffer.from(store, 'hex')),
      field(Buffer.from(cluster, 'hex')),
    ]);
    const wanted = Buffer.from(hkdfSync('sha256', secret, new Uint8Array(0), info, 32));
    expect(Buffer.from(deriveClusterKey(secret, 'cluster-metadata-key', store, cluster))).toEqual(wanted);

    const keys = [
      deriveClusterKey(secret, 'cluster-metadata-key', store, cluster),
      deriveClusterKey(secret, 'cluster-row-id-key', store, cluster),
      deriveClusterKey(secret, 'cluster-metadata-key', store, undefined),
      deriveClusterKey(secret, 'cluster-metadata-key', store, deriveClusterId(secret, store, 'test')),
      deriveClusterKey(secret, 'cluster-metadata-key', cluster, cluster),
    ].map((key) => Buffer.from(key).toString('hex'));
    expect(new Set(keys).size).toBe(keys.length);
  });

  it('rejects a cluster name that is empty or invalid Unicode', () => {
    expect(() => deriveClusterId(secret, store, '')).toThrow(KlosetStoreError);
    expect(() => deriveClusterId(secret, store, 'prod\ud800')).toThrow(KlosetStoreError);
  });
});
