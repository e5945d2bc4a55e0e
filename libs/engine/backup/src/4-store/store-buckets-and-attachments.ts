import { hash } from 'node:crypto';
import {
  ATTACHMENT_BLOCK_SIZE,
  chunkName,
  type Cluster,
  encodeBlocksPayload,
  encodeBucketsPayload,
  type PlainBucket,
  putObject,
  encryptChunk,
  joinPartsAndComputeDigest,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { type AttachmentFile } from '@etcd-kloset/snapshot-io';
import { type StoredChunk } from './chunk-sink.ts';
import { type Parent } from './parent-snapshot.ts';

type Attachment = SnapshotSummary['attachments'][number];

/**
 * Encrypts and stores attachments. An attachment that the parent has in reusable chunks is not stored again.
 */
export async function storeAttachments(
  cluster: Cluster,
  files: readonly AttachmentFile[],
  { summary: parent, intactChunks: intactChunkSizeByDigest }: Parent,
): Promise<{ attachments: Attachment[]; sizes: Map<string, number>; added: number }> {
  const attachments: Attachment[] = [];
  const chunkSizesByDigest = new Map<string, number>();
  let addedBytes = 0;
  for (const { name, bytes, mode, wholePath, linkTo, encrypted, kubernetesVersion } of files) {
    const sha256 = hash('sha256', bytes, 'hex');
    const parentAttachment = parent?.attachments.find(
      (each) => each.name === name && each.sha256 === sha256 && each.size === bytes.length,
    );
    if (parentAttachment?.chunks.every((digest) => intactChunkSizeByDigest.has(digest))) {
      for (const digest of parentAttachment.chunks)
        chunkSizesByDigest.set(digest, intactChunkSizeByDigest.get(digest)!);
      attachments.push({ ...parentAttachment, mode, wholePath, linkTo, encrypted, kubernetesVersion });
      continue;
    }
    const chunkDigests: string[] = [];
    for (let start = 0; start < bytes.length; start += ATTACHMENT_BLOCK_SIZE) {
      const block = {
        number: start / ATTACHMENT_BLOCK_SIZE,
        bytes: bytes.subarray(start, start + ATTACHMENT_BLOCK_SIZE),
      };
      const { digest, size } = await encryptAndStoreChunk(cluster, 'blocks', encodeBlocksPayload([block]));
      chunkDigests.push(digest);
      chunkSizesByDigest.set(digest, size);
      addedBytes += size;
    }
    attachments.push({
      name,
      size: bytes.length,
      mode,
      sha256,
      chunks: chunkDigests,
      wholePath,
      linkTo,
      encrypted,
      kubernetesVersion,
    });
  }
  return { attachments, sizes: chunkSizesByDigest, added: addedBytes };
}

/** Stores the given buckets, which exclude `key`, in one chunk. */
export function storeBuckets(cluster: Cluster, buckets: readonly PlainBucket[]): Promise<StoredChunk> {
  return encryptAndStoreChunk(cluster, 'buckets', encodeBucketsPayload(buckets));
}

async function encryptAndStoreChunk(
  { store, ring, id }: Cluster,
  kind: 'blocks' | 'buckets',
  payload: ReturnType<typeof encodeBucketsPayload>,
): Promise<StoredChunk> {
  const encryptionContext = { store: ring.store, cluster: id, epoch: ring.epoch };
  const { digest, size, parts } = joinPartsAndComputeDigest(
    encryptChunk(ring.dataPublicKey(ring.epoch), encryptionContext, kind, payload),
  );
  await putObject(store, chunkName(id, digest), parts);
  return { digest, size };
}
