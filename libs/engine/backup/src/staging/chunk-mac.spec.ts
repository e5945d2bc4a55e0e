import { createHmac, hkdfSync } from 'node:crypto';
import {
  addEpoch,
  createMasterBundle,
  createCredentialRing,
  issueWriterCredential,
  createOwnerRing,
} from '@etcd-kloset/kloset';
import { verifyChunkMac, computeChunkMac, type ChunkOwner, type ChunkPlace } from './chunk-mac.ts';

const bundle = createMasterBundle();
const ring = createOwnerRing(bundle);
const owner: ChunkOwner = { ring, id: ring.getClusterId('prod'), epoch: 1 };
const place: ChunkPlace = { backup: 'b', attempt: 'a', sequence: 3 };
const stored = { digest: 'ab'.repeat(32), size: 1000 };
const mac = computeChunkMac(owner, place, stored);

describe('the MAC of a stored chunk', () => {
  it('is computed as documented', () => {
    const key = hkdfSync('sha256', ring.metadataKey(owner.id, 1), '', 'etcd-kloset sealed chunk v1', 32);
    const said = JSON.stringify([ring.store, owner.id, 1, 'b', 'a', 3, stored.digest, 1000]);
    expect(mac).toBe(createHmac('sha256', Buffer.from(key)).update(said).digest('base64url'));
  });

  it('is accepted by every key that may back up the cluster', () => {
    for (const credential of [issueWriterCredential(bundle), issueWriterCredential(bundle, 'prod')]) {
      const theirs = { ...owner, ring: createCredentialRing(credential) };
      expect(verifyChunkMac(theirs, place, { ...stored, mac })).toEqual(stored);
    }
  });

  it.each<[string, Partial<ChunkOwner>, Partial<ChunkPlace>, Partial<typeof stored>]>([
    ['another backup', {}, { backup: 'b2' }, {}],
    ['another attempt', {}, { attempt: 'a2' }, {}],
    ['another place', {}, { sequence: 4 }, {}],
    ['another object', {}, {}, { digest: 'ac'.repeat(32) }],
    ['another size', {}, {}, { size: 1001 }],
    ['another cluster', { id: ring.getClusterId('test') }, {}, {}],
    ['another key epoch', { ring: createOwnerRing(addEpoch(bundle)), epoch: 2 }, {}, {}],
    ['another store', { ring: createOwnerRing(createMasterBundle()) }, {}, {}],
    ['fields that concatenate to the same text', {}, { backup: 'b","a', attempt: '' }, {}],
  ])('is rejected for %s', (_, ofOwner, ofPlace, ofChunk) => {
    const reported = { ...stored, ...ofChunk, mac };
    expect(() => verifyChunkMac({ ...owner, ...ofOwner }, { ...place, ...ofPlace }, reported)).toThrow(
      expect.objectContaining({ code: 'staging.not-authentic', retryable: true }) as Error,
    );
  });

  it.each([
    ['nothing', undefined],
    ['something short', 'x'],
    ['something else', 'x'.repeat(43)],
  ])('is required: %s is rejected', (_, said) => {
    expect(() => verifyChunkMac(owner, place, { ...stored, mac: said })).toThrow(
      expect.objectContaining({ code: 'staging.not-authentic' }) as Error,
    );
  });
});
