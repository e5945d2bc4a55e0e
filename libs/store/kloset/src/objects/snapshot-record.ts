import { hash } from 'node:crypto';
import { KlosetStoreError } from '../errors.ts';
import { ByteReader, ByteWriter } from '../format/byte-reader-writer.ts';
import {
  decodeSnapshotMap,
  encodeSnapshotMap,
  type NeededObject,
  type SnapshotMap,
} from '../format/snapshot-map.ts';
import { decodeSummary, encodeSummary, type SnapshotSummary } from '../format/snapshot-summary.ts';
import { snapshotRecordName } from '../format/object-names.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { verifyAndStripChecksumTrailer, appendChecksumTrailer } from '../crypto/digests.ts';
import { decryptMetadata, encryptMetadata } from '../crypto/encrypt-metadata.ts';
import { type ObjectContext } from '../crypto/object-context.ts';
import {
  decodeHeader,
  encodeHeader,
  FORMAT_VERSION,
  HEADER_BYTES,
  requireClusterNameMatchesFolder,
} from './header.ts';
import { compressWithSizePrefix, decompressWithSizePrefix } from './metadata-object.ts';

const KIND_CHUNK = 1;
const KIND_TABLE = 2;
/**
 * The maximum number of entries in a record's list of needed objects, which is enough for two terabytes of chunks. The
 * list is not encrypted, so an attacker needs no key to write a longer one.
 */
const MAX_NEEDED = 262_144;
/** Header, then the sizes of the three parts. */
const HEAD_BYTES = HEADER_BYTES + 12;

/**
 * Builds a snapshot record. Writing it commits the backup.
 *
 * ```
 *  9  header `KLS`
 * 12  sizes of the encrypted summary, the encrypted map and the list of needed objects (u32 each)
 *  …  summary: JSON, compressed, encrypted (kind `snapshot-summary`, id: the snapshot's)
 *  …  map: compressed, encrypted (kind `snapshot-map`, id: the snapshot's, `/`, SHA-256 of the list in hex)
 *  …  needed objects, unencrypted: varint count, then for each u8 1 chunk | 2 table, SHA-256 (32), varint size
 * 32  SHA-256 of all preceding bytes
 * ```
 * The list is not encrypted, so that a snapshot can be checked for completeness and copied without a key. Its hash
 * is part of the map's encryption context, so a restore detects any change to it.
 *
 * @throws `object.other-cluster` if the summary's cluster name does not belong to the folder
 */
export function encryptRecord(
  ring: KeyRing,
  cluster: string,
  summary: SnapshotSummary,
  map: SnapshotMap,
  neededObjects: readonly NeededObject[],
): Uint8Array[] {
  requireClusterNameMatchesFolder(ring, cluster, summary.cluster, snapshotRecordName(cluster, summary.id));
  const encodedNeededObjects = encodeNeededObjects(neededObjects);
  const encryptPart = (kind: string, id: string, plaintext: Uint8Array) =>
    encryptMetadata(
      {
        key: ring.metadataKey(cluster, ring.epoch),
        context: buildRecordEncryptionContext(ring, cluster, kind, id, ring.epoch),
      },
      compressWithSizePrefix([plaintext]),
    );
  const encryptedSummary = encryptPart('snapshot-summary', summary.id, encodeSummary(summary));
  const encryptedMap = encryptPart(
    'snapshot-map',
    buildMapContextId(summary.id, encodedNeededObjects),
    encodeSnapshotMap(map, neededObjects),
  );
  const headerAndSizes = Buffer.alloc(HEAD_BYTES);
  headerAndSizes.set(encodeHeader('KLS', ring.epoch));
  [encryptedSummary, encryptedMap, encodedNeededObjects].forEach((part, i) =>
    headerAndSizes.writeUInt32LE(part.length, HEADER_BYTES + i * 4),
  );
  return appendChecksumTrailer([headerAndSizes, encryptedSummary, encryptedMap, encodedNeededObjects]);
}

/** The parts of a record that can be parsed without a key. */
export interface PlainRecord {
  readonly epoch: number;
  readonly encryptedSummary: Uint8Array;
  readonly encryptedMap: Uint8Array;
  readonly list: Uint8Array;
  readonly neededObjects: readonly NeededObject[];
}

/** @throws `object.rotten`, `object.malformed`, `store.newer-format` */
export function parseSnapshotRecord(bytes: Uint8Array, name: string): PlainRecord {
  // Check the header first, because a newer format may have a different trailer.
  const epoch = decodeHeader('KLS', bytes, name);
  const body = verifyAndStripChecksumTrailer(bytes, name);
  const reader = new ByteReader(body.subarray(HEADER_BYTES), name);
  const partSizes = [reader.u32(), reader.u32(), reader.u32()];
  const [encryptedSummary, encryptedMap, encodedNeededObjects] = partSizes.map((size) =>
    reader.readBytes(size),
  ) as [Uint8Array, Uint8Array, Uint8Array];
  reader.requireEnd();
  return {
    epoch,
    encryptedSummary,
    encryptedMap,
    list: encodedNeededObjects,
    neededObjects: decodeNeededObjects(encodedNeededObjects, name),
  };
}

/** @throws `seal.does-not-open`, `object.malformed`, `object.other-cluster`, `store.newer-format`, `key.epoch` */
export function decryptSummary(
  ring: KeyRing,
  cluster: string,
  id: string,
  record: Pick<PlainRecord, 'epoch' | 'encryptedSummary'>,
  name: string,
): SnapshotSummary {
  const context = buildRecordEncryptionContext(ring, cluster, 'snapshot-summary', id, record.epoch);
  const plaintext = decryptMetadata(
    { key: ring.metadataKey(cluster, record.epoch), context },
    record.encryptedSummary,
  );
  const summary = decodeSummary(decompressWithSizePrefix(plaintext, name));
  requireClusterNameMatchesFolder(ring, cluster, summary.cluster, name);
  return summary;
}

/** @throws `seal.does-not-open`, `object.malformed`, `store.newer-format`, `key.epoch` */
export function decryptSnapshotMap(
  ring: KeyRing,
  cluster: string,
  id: string,
  record: PlainRecord,
  name: string,
): SnapshotMap {
  const context = buildRecordEncryptionContext(
    ring,
    cluster,
    'snapshot-map',
    buildMapContextId(id, record.list),
    record.epoch,
  );
  const plaintext = decryptMetadata(
    { key: ring.metadataKey(cluster, record.epoch), context },
    record.encryptedMap,
  );
  return decodeSnapshotMap(decompressWithSizePrefix(plaintext, name), record.neededObjects);
}

function buildMapContextId(id: string, encodedNeededObjects: Uint8Array): string {
  return `${id}/${hash('sha256', encodedNeededObjects, 'hex')}`;
}

function buildRecordEncryptionContext(
  ring: KeyRing,
  cluster: string,
  kind: string,
  id: string,
  epoch: number,
): ObjectContext {
  return { format: FORMAT_VERSION, store: ring.store, cluster, kind, id, epoch };
}

export function encodeNeededObjects(neededObjects: readonly NeededObject[]): Uint8Array {
  if (neededObjects.length > MAX_NEEDED) {
    throw new KlosetStoreError(
      'object.malformed',
      `the snapshot would need ${neededObjects.length} objects: a record lists at most ${MAX_NEEDED}`,
    );
  }
  const writer = new ByteWriter(neededObjects.length * 38 + 8).varint(neededObjects.length);
  for (const { kind, digest, size } of neededObjects) {
    writer
      .u8(kind === 'chunk' ? KIND_CHUNK : KIND_TABLE)
      .writeBytes(Buffer.from(digest, 'hex'))
      .varint(size);
  }
  return writer.finish();
}

export function decodeNeededObjects(encodedNeededObjects: Uint8Array, name: string): NeededObject[] {
  const reader = new ByteReader(encodedNeededObjects, name);
  const count = reader.readItemCount(34);
  if (count > MAX_NEEDED) throw reader.malformedError(`it needs ${count} objects`);
  const neededObjects = Array.from({ length: count }, (): NeededObject => {
    const kind = reader.u8();
    if (kind !== KIND_CHUNK && kind !== KIND_TABLE)
      throw reader.malformedError('it needs an object of an unknown kind');
    return {
      kind: kind === KIND_CHUNK ? 'chunk' : 'table',
      digest: Buffer.from(reader.readBytes(32)).toString('hex'),
      size: reader.varint(),
    };
  });
  reader.requireEnd();
  return neededObjects;
}
