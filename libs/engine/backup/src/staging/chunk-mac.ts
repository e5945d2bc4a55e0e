import { type Cluster, isSameMac, computeMac } from '@etcd-kloset/kloset';
import { SnapshotOperationError, type StagingPlace } from '@etcd-kloset/snapshot-io';

/** Identifies a chunk within one attempt of one backup. */
export type ChunkPlace = Pick<StagingPlace, 'backup' | 'attempt' | 'sequence'>;

/** A stored chunk object: its SHA-256, which is also its name, and its size. */
interface ChunkObject {
  readonly digest: string;
  readonly size: number;
}

/** The chunk's cluster, and the key epoch that it is encrypted with. */
export interface ChunkOwner extends Pick<Cluster, 'ring' | 'id'> {
  readonly epoch: number;
}

/**
 * Computes the MAC with which a chunk worker attests that this object holds the rows staged at this place. It
 * needs a key of the store, so access to Redis or to the storage is not enough to forge it.
 * @returns 43 characters
 * @throws KlosetStoreError `key.epoch`, `key.wrong-cluster`
 */
export function computeChunkMac(
  { ring, id, epoch }: ChunkOwner,
  { backup: backupId, attempt: attemptId, sequence }: ChunkPlace,
  { digest, size }: ChunkObject,
): string {
  const macKeyDerivationInputs = { ring, cluster: id, epoch, purpose: 'etcd-kloset sealed chunk v1' };
  return computeMac(macKeyDerivationInputs, [id, epoch, backupId, attemptId, sequence, digest, size]);
}

/**
 * Returns the stored chunk that staging reports, after verifying its MAC.
 * @throws SnapshotOperationError `staging.not-authentic`
 */
export function verifyChunkMac(
  owner: ChunkOwner,
  place: ChunkPlace,
  { digest, size, mac }: ChunkObject & { readonly mac?: string | undefined },
): ChunkObject {
  if (mac === undefined) throw notAuthenticError(place, 'has no MAC from a chunk worker');
  if (!isSameMac(mac, computeChunkMac(owner, place, { digest, size }))) {
    throw notAuthenticError(place, 'has an invalid MAC');
  }
  return { digest, size };
}

function notAuthenticError({ sequence }: ChunkPlace, detail: string): SnapshotOperationError {
  return new SnapshotOperationError(
    'staging.not-authentic',
    `the entry for stored chunk ${sequence} in Redis ${detail}`,
    {
      advice:
        'The snapshot worker will read the cluster again and encrypt the chunks itself. Find out who else writes to Redis.',
      retryable: true,
      context: { sequence },
    },
  );
}
