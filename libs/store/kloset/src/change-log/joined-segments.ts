import { hash } from 'node:crypto';
import * as z from 'zod';
import { KlosetStoreError } from '../errors.ts';
import { ByteReader } from '../format/byte-reader-writer.ts';
import { changeLogObjectName, buildMergedObjectId } from '../format/object-names.ts';
import { parseJsonWithSchema } from '../format/parse-json.ts';
import { appendChecksumTrailer } from '../crypto/digests.ts';
import { verifySignature, SIGNATURE_BYTES, signInContext } from '../crypto/signature.ts';
import { type ObjectContext } from '../crypto/object-context.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { decodeHeader, encodeHeader, FORMAT_VERSION, HEADER_BYTES } from '../objects/header.ts';
import { compressWithSizePrefix, decompressWithSizePrefix } from '../objects/metadata-object.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { isChangeLogObjectRevoked } from '../keys/late-writes-with-retired-keys.ts';

/**
 * A week of segments is ten thousand objects, so a prune merges the segments of each hour into one object.
 *
 * Invariants:
 * - Headers and chunks are copied without being decrypted. Their key epochs, and fields from newer releases,
 *   are preserved.
 * - The maintenance key signs all headers, and each header has the digest of its chunk. Without that key, a
 *   merged object cannot be forged.
 */
const schema = z.looseObject({
  format: z.literal(1),
  stretches: z.array(
    z.looseObject({
      id: z.string(),
      /**
       * When the segment was first stored, by the store's clock. This shows whether its key had been revoked
       * by then.
       */
      arrived: z.iso.datetime(),
      epoch: z.int().positive(),
      /** The sizes of the header and of the chunk, in bytes. */
      head: z.int().nonnegative(),
      chunk: z.int().nonnegative(),
    }),
  ),
});

/** A segment in a merged object. */
export interface JoinedSegment {
  readonly id: string;
  /** When the segment was first stored, by the store's clock. */
  readonly arrived: Date;
  readonly epoch: number;
  /** The encrypted header. */
  readonly head: Uint8Array;
}

/** A segment with the position of its chunk in the merged object. */
interface Placed extends JoinedSegment {
  readonly offset: number;
  readonly size: number;
}

/**
 * Builds a merged object from segments.
 *
 * @param segments all from the same hour, sorted by id
 * @param replacedObjectId the id of a corrupt merged object that this one replaces
 * @throws `key.needs-keeper`
 */
export function buildMergedObject(
  { ring, id: clusterId }: Pick<Cluster, 'ring' | 'id'>,
  segments: readonly (JoinedSegment & { readonly chunk: Uint8Array })[],
  replacedObjectId = '',
): { readonly id: string; readonly parts: readonly Uint8Array[] } {
  const segmentIds = segments.map(({ id }) => id);
  // Concurrent prunes give the same segments the same name. The epoch is included, so that an object written
  // with a revoked key does not occupy the name.
  const mergedObjectId = buildMergedObjectId(
    segmentIds.at(-1)!,
    hash('sha256', [replacedObjectId, ring.epoch, ...segmentIds].join(), 'hex').slice(0, 8),
  );
  const directoryEntries = segments.map(({ id, arrived, epoch, head: encryptedHeader, chunk }) => ({
    id,
    arrived: arrived.toISOString(),
    epoch,
    head: encryptedHeader.length,
    chunk: chunk.length,
  }));
  const compressedDirectory = compressWithSizePrefix([
    Buffer.from(JSON.stringify({ format: 1, stretches: directoryEntries })),
  ]);
  const encryptedHeaders = Buffer.concat(segments.map(({ head: encryptedHeader }) => encryptedHeader));
  const sectionLengthFields = Buffer.alloc(8);
  sectionLengthFields.writeUInt32LE(compressedDirectory.length);
  sectionLengthFields.writeUInt32LE(encryptedHeaders.length, 4);
  const signedBytes = Buffer.concat([
    encodeHeader('KLJ', ring.epoch),
    sectionLengthFields,
    compressedDirectory,
    encryptedHeaders,
  ]);
  const signature = signInContext(
    ring.maintenancePrivateKey(ring.epoch),
    buildSignatureContext(ring, clusterId, mergedObjectId, ring.epoch),
    signedBytes,
  );
  return {
    id: mergedObjectId,
    parts: appendChecksumTrailer([signedBytes, signature, ...segments.map(({ chunk }) => chunk)]),
  };
}

/**
 * Lists the segments of a merged object without a key. The signature is not checked, so the result must not
 * be trusted.
 *
 * @param firstBytes the object's first bytes, including all headers
 * @throws `object.malformed`, `store.newer-format`
 */
export function listUnverifiedMergedSegments(firstBytes: Uint8Array, name: string): readonly Placed[] {
  decodeHeader('KLJ', firstBytes, name);
  const reader = new ByteReader(firstBytes.subarray(HEADER_BYTES), name);
  const [directoryLength, headersLength] = [reader.u32(), reader.u32()];
  const directoryJson = decompressWithSizePrefix(reader.readBytes(directoryLength), name);
  const headersReader = new ByteReader(reader.readBytes(headersLength), name);
  let chunkOffset = HEADER_BYTES + reader.position + SIGNATURE_BYTES;
  const directoryEntries = parseJsonWithSchema(schema, directoryJson, name).stretches;
  const segments = directoryEntries.map(({ id, arrived, epoch, head: headerLength, chunk: size }): Placed => {
    const segmentWithChunkLocation = {
      id,
      arrived: new Date(arrived),
      epoch,
      head: headersReader.readBytes(headerLength),
      offset: chunkOffset,
      size,
    };
    chunkOffset += size;
    return segmentWithChunkLocation;
  });
  headersReader.requireEnd();
  return segments;
}

/**
 * Lists the segments of a merged object after verifying its signature.
 *
 * @throws `object.malformed`, `store.newer-format`, `seal.not-the-keeper`, `key.epoch`
 */
export function verifyAndListMergedSegments(
  { ring, id: clusterId }: Pick<Cluster, 'ring' | 'id'>,
  id: string,
  firstBytes: Uint8Array,
): { readonly epoch: number; readonly segments: readonly Placed[] } {
  const name = changeLogObjectName(clusterId, id);
  const segments = listUnverifiedMergedSegments(firstBytes, name);
  const epoch = decodeHeader('KLJ', firstBytes, name);
  const headersEndOffset = findHeadersEnd(firstBytes, name);
  verifySignature(
    ring.maintenancePublicKey(epoch),
    buildSignatureContext(ring, clusterId, id, epoch),
    firstBytes.subarray(0, headersEndOffset - SIGNATURE_BYTES),
    firstBytes.subarray(headersEndOffset - SIGNATURE_BYTES, headersEndOffset),
  );
  return { epoch, segments };
}

/**
 * Like `verifyAndListMergedSegments`, but refuses an object that arrived after its maintenance key was revoked. The holder of
 * an old key could otherwise backdate any segment.
 *
 * @throws also `key.ended`
 */
export function verifyAndListSegmentsUnlessRevoked(
  cluster: Pick<Cluster, 'ring' | 'id'>,
  { id, modified }: { readonly id: string; readonly modified: Date },
  firstBytes: Uint8Array,
): readonly Placed[] {
  const { epoch, segments } = verifyAndListMergedSegments(cluster, id, firstBytes);
  if (!isChangeLogObjectRevoked(cluster.ring, epoch, id, modified)) return segments;
  const objectName = changeLogObjectName(cluster.id, id);
  throw new KlosetStoreError(
    'key.ended',
    `${objectName} is ignored, because it was written with a revoked maintenance key.`,
    {
      advice:
        'Give the host that prunes the store a new key. If it has one already, find out who else can write to the store.',
      context: { object: objectName },
    },
  );
}

/**
 * Returns the offset at which the headers and the signature of a merged object end. @throws
 * `object.malformed`, `store.newer-format`
 */
export function findHeadersEnd(firstBytes: Uint8Array, name: string): number {
  decodeHeader('KLJ', firstBytes, name);
  const reader = new ByteReader(firstBytes.subarray(HEADER_BYTES), name);
  return HEADER_BYTES + 8 + reader.u32() + reader.u32() + SIGNATURE_BYTES;
}

function buildSignatureContext(
  { store }: KeyRing,
  cluster: string,
  id: string,
  epoch: number,
): ObjectContext {
  return { format: FORMAT_VERSION, store, cluster, kind: 'joined', id, epoch };
}
