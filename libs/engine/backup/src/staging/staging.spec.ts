import { hkdfSync, randomBytes } from 'node:crypto';
import {
  addEpoch,
  createMasterBundle,
  createCredentialRing,
  issueWriterCredential,
  createOwnerRing,
} from '@etcd-kloset/kloset';
import * as fc from 'fast-check';
import {
  decryptStaged,
  SnapshotOperationError,
  encryptStaged,
  STAGED_OVERHEAD,
  buildStagingAad,
  deriveStagingKey,
  type StagingPlace,
} from '@etcd-kloset/snapshot-io';

const bundle = createMasterBundle();
const owner = createOwnerRing(bundle);
const prod = owner.getClusterId('prod');
const place: StagingPlace = { backup: 'b', attempt: 'a', sequence: 3, kind: 'chunk' };

describe('the staging key', () => {
  it('is derived as documented', () => {
    const expected = hkdfSync('sha256', owner.metadataKey(prod, 1), '', 'etcd-kloset staging v1', 32);
    expect(Buffer.from(deriveStagingKey(owner, prod)).equals(Buffer.from(expected))).toBe(true);
  });

  it('is the same for every key that may back up the cluster', () => {
    const key = deriveStagingKey(owner, prod);
    expect(deriveStagingKey(createCredentialRing(issueWriterCredential(bundle)), prod)).toEqual(key);
    expect(deriveStagingKey(createCredentialRing(issueWriterCredential(bundle, 'prod')), prod)).toEqual(key);
  });

  it('differs for another cluster, store or key epoch', () => {
    const rotated = createOwnerRing(addEpoch(bundle));
    const other = createOwnerRing(createMasterBundle());
    const keys = [
      deriveStagingKey(owner, prod),
      deriveStagingKey(owner, owner.getClusterId('test')),
      deriveStagingKey(other, other.getClusterId('prod')),
      deriveStagingKey(rotated, prod),
    ].map((key) => Buffer.from(key).toString('hex'));
    expect(new Set(keys).size).toBe(4);
    // A worker with the new keys can still decrypt what a worker with the old keys staged.
    expect(deriveStagingKey(rotated, prod, 1)).toEqual(deriveStagingKey(owner, prod));
  });

  it('is not available to the writer key of another cluster', () => {
    const ring = createCredentialRing(issueWriterCredential(bundle, 'test'));
    expect(() => deriveStagingKey(ring, prod)).toThrow(
      expect.objectContaining({ code: 'key.wrong-cluster' }) as Error,
    );
  });
});

describe('staged bytes', () => {
  const key = deriveStagingKey(owner, prod);
  const aad = buildStagingAad(place);
  const refusal = expect.objectContaining({
    code: 'staging.does-not-open',
    retryable: true,
  }) as SnapshotOperationError;

  it('decrypt to the original, however many parts were encrypted', async () => {
    await fc.assert(
      fc.property(fc.array(fc.uint8Array({ maxLength: 100 })), (parts) => {
        const plain = Buffer.concat(parts);
        const sealed = encryptStaged(key, aad, parts);
        expect(sealed.length).toBe(plain.length + STAGED_OVERHEAD);
        expect(sealed.buffer.byteLength).toBe(sealed.length);
        expect(Buffer.from(decryptStaged(key, aad, sealed)).equals(plain)).toBe(true);
      }),
    );
  });

  it('of several megabytes decrypt into a reused buffer', () => {
    const room = Buffer.alloc(4 * 1024 * 1024);
    const parts = [randomBytes(1024 * 1024 + 1), randomBytes(2 * 1024 * 1024), randomBytes(17)];
    const sealed = encryptStaged(key, aad, parts);
    const opened = decryptStaged(key, aad, sealed, (bytes) => room.subarray(0, bytes));
    expect(opened.buffer).toBe(room.buffer);
    expect(Buffer.concat(parts).equals(opened)).toBe(true);
  });

  it('are encrypted differently each time', () => {
    const [one, other] = [0, 1].map(() => Buffer.from(encryptStaged(key, aad, [Buffer.from('same')])));
    expect(one!.equals(other!)).toBe(false);
  });

  it('cannot be decrypted if any bit is flipped or they are truncated', () => {
    const sealed = encryptStaged(key, aad, [Buffer.from('some rows')]);
    for (let bit = 0; bit < sealed.length * 8; bit++) {
      const flipped = Uint8Array.from(sealed);
      flipped[bit >>> 3]! ^= 1 << (bit & 7);
      expect(() => decryptStaged(key, aad, flipped)).toThrow(refusal);
    }
    for (let length = 0; length < sealed.length; length++)
      expect(() => decryptStaged(key, aad, sealed.subarray(0, length))).toThrow(refusal);
  });

  it.each<[string, Partial<StagingPlace>]>([
    ['under another backup', { backup: 'b2' }],
    ['under another attempt', { attempt: 'a2' }],
    ['under another sequence number', { sequence: 4 }],
    ['as another kind', { kind: 'draft' }],
    ['with fields that concatenate to the same text', { backup: 'b","a', attempt: '' }],
  ])('cannot be decrypted %s', (_, changes) => {
    const sealed = encryptStaged(key, aad, [Buffer.from('some rows')]);
    expect(() => decryptStaged(key, buildStagingAad({ ...place, ...changes }), sealed)).toThrow(refusal);
  });

  it('cannot be decrypted with the key of another cluster', () => {
    const sealed = encryptStaged(key, aad, [Buffer.from('some rows')]);
    const other = deriveStagingKey(owner, owner.getClusterId('test'));
    expect(() => decryptStaged(other, aad, sealed)).toThrow(SnapshotOperationError);
  });
});
