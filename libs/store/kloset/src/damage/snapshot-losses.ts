import * as z from 'zod';
import { ByteReader, ByteWriter } from '../format/byte-reader-writer.ts';
import { createSectionDecrypter, encryptSections } from '../objects/chunk-object.ts';
import { countLiveRows, type RowChunk, type SnapshotMap } from '../format/snapshot-map.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { FORMAT_VERSION } from '../objects/header.ts';
import { compressWithSizePrefix, decompressWithSizePrefix } from '../objects/metadata-object.ts';
import { type ObjectContext } from '../crypto/object-context.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { joinWithAnd, ignoreObjectError } from '../errors.ts';
import { type Marker, readMarker, replaceMarker } from '../markers/markers.ts';
import { deleteUnlessLocked } from '../store/replace-object.ts';
import { markerName } from '../format/object-names.ts';

/**
 * An `incomplete` marker records what a snapshot has permanently lost. Every role can read the counts. The
 * names of lost etcd keys are encrypted for the owner, as in chunks, because writer and maintenance keys must
 * not reveal them.
 */

const count = z.number().int().nonnegative();

const schema = z.object({
  /** Digests of the chunks that are lost. */
  objects: z.array(z.string().regex(/^[0-9a-f]{64}$/)),
  /** The number of lost rows of the `key` bucket, or of lost blocks in an opaque snapshot. */
  rows: count,
  /** The snapshot's original number of rows or blocks. */
  ofRows: count,
  /** Whether all other buckets are lost, such as those of users and leases. */
  buckets: z.boolean(),
  /** The names of lost attachments. */
  files: z.array(z.string()),
  /** The number of affected etcd keys whose names could be determined. */
  keys: count,
  /** The names of up to 1,000 affected etcd keys, encrypted for the owner. */
  names: z.object({ epoch: count, key: z.string(), sealed: z.string() }).optional(),
});

export type Loss = Readonly<Omit<z.infer<typeof schema>, 'names'>> & {
  readonly names?: z.infer<typeof schema>['names'] | undefined;
};

/** The number of lost key names is limited to keep the marker small. A thousand real key names take about 60 kB. */
const MAX_NAMES = 1000;
const MAX_NAME_BYTES = 256 * 1024;
const MAX_OBJECTS = 8000;

/** Returns undefined if the marker does not have the expected fields. */
export function parseIncompleteMarker(marker: Marker): Loss | undefined {
  return schema.safeParse(marker).data;
}

/** @returns undefined if the snapshot has no readable `incomplete` marker */
export async function readIncompleteMarker(cluster: Cluster, snapshot: string): Promise<Loss | undefined> {
  const marker = await ignoreObjectError(readMarker(cluster, 'incomplete', snapshot));
  return marker && parseIncompleteMarker(marker);
}

/**
 * Writes or replaces the `incomplete` marker of a snapshot.
 *
 * @param names the distinct names of the affected etcd keys
 * @throws `key.needs-keeper`; StorageError
 */
export async function putIncompleteMarker(
  cluster: Cluster,
  snapshot: string,
  loss: Omit<Loss, 'keys' | 'names'>,
  names: readonly Uint8Array[],
  now: Date,
): Promise<void> {
  const fields = {
    ...loss,
    objects: loss.objects.slice(0, MAX_OBJECTS),
    keys: names.length,
    ...(names.length > 0 && { names: encryptLostEtcdKeyNames(cluster, snapshot, names) }),
  };
  await replaceMarker(cluster, 'incomplete', snapshot, fields, now);
}

const NO_LOSS = { objects: [], rows: 0, ofRows: 0, buckets: false, files: [] };

/** Deletes the `incomplete` marker of a snapshot, or replaces a locked marker with one that records no loss. */
export async function clearIncompleteMarker(cluster: Cluster, snapshot: string, now: Date): Promise<void> {
  if (!(await deleteUnlessLocked(cluster.store, markerName(cluster.id, 'incomplete', snapshot))))
    await putIncompleteMarker(cluster, snapshot, NO_LOSS, [], now);
}

export function isClearedMarker(marker: Marker): boolean {
  const loss = parseIncompleteMarker(marker);
  return loss?.rows === 0 && loss.objects.length === 0;
}

export function withoutChunks(map: SnapshotMap, lostChunks: ReadonlySet<string>): SnapshotMap {
  return {
    ...map,
    rowChunks: map.rowChunks.filter(({ digest }) => !lostChunks.has(digest)),
    bucketChunks: map.bucketChunks.filter(({ digest }) => !lostChunks.has(digest)),
  };
}

/**
 * Computes what a snapshot has lost.
 *
 * @param map the snapshot's map, with replacement objects applied
 * @param lostChunks the digests of lost chunks that have no replacement
 * @param countRemaining how many of the snapshot's rows a remaining chunk still has. Default: the count in the map
 * @returns undefined if the snapshot is complete
 */
export function measureLoss(
  { rows: rowCounts, attachments }: SnapshotSummary,
  map: SnapshotMap,
  lostChunks: ReadonlySet<string>,
  countRemaining: (chunk: RowChunk) => number = countLiveRows,
): Omit<Loss, 'keys' | 'names'> | undefined {
  const remainingRowCount = withoutChunks(map, lostChunks).rowChunks.reduce(
    (sum, chunk) => sum + countRemaining(chunk),
    0,
  );
  const lostChunkDigests = [
    ...map.rowChunks.map(({ digest }) => digest),
    ...map.bucketChunks.map(({ digest }) => digest),
    ...attachments.flatMap(({ chunks }) => chunks),
  ].filter((digest) => lostChunks.has(digest));
  const lostAttachments = attachments.filter(({ chunks }) => chunks.some((digest) => lostChunks.has(digest)));
  if (lostChunkDigests.length === 0 && remainingRowCount === rowCounts.total) return undefined;
  return {
    objects: [...new Set(lostChunkDigests)].sort(),
    rows: rowCounts.total - remainingRowCount,
    ofRows: rowCounts.total,
    buckets: map.bucketChunks.some(({ digest }) => lostChunks.has(digest)),
    files: lostAttachments.map(({ name }) => name),
  };
}

/** Describes a loss, such as `12 of 5000 rows and the attached file "a.yaml"`. */
export function describeLoss({
  rows: lostRowCount,
  ofRows: totalRowCount,
  buckets: areBucketsLost,
  files: lostAttachmentNames,
}: Omit<Loss, 'objects' | 'keys' | 'names'>): string {
  const lossPhrases = [
    ...(lostRowCount === 0 ? [] : [`${lostRowCount} of ${totalRowCount} rows`]),
    ...(areBucketsLost ? ['all buckets but `key`, such as those of users and leases'] : []),
    ...lostAttachmentNames.map((name) => `the attached file ${JSON.stringify(name)}`),
  ];
  return joinWithAnd(lossPhrases);
}

/**
 * Decrypts the names of lost etcd keys that the marker recorded.
 * @throws `key.needs-owner`, `seal.does-not-open`
 */
export function decryptLostEtcdKeyNames(
  { ring, id }: Cluster,
  snapshot: string,
  { names: encryptedKeyNames }: Loss,
): Uint8Array[] {
  if (encryptedKeyNames === undefined) return [];
  const { epoch } = encryptedKeyNames;
  const context = buildLostKeysContext(ring.store, id, snapshot, epoch);
  const decrypter = createSectionDecrypter(
    ring.dataPrivateKey(epoch),
    Buffer.from(encryptedKeyNames.key, 'base64'),
    context,
    1,
  );
  const labelForErrors = `the list of lost keys of snapshot ${snapshot}`;
  const reader = new ByteReader(
    decompressWithSizePrefix(
      decrypter.decrypt(0, Buffer.from(encryptedKeyNames.sealed, 'base64')),
      labelForErrors,
    ),
    labelForErrors,
  );
  return Array.from({ length: reader.readItemCount(1) }, () => reader.readLengthPrefixed());
}

function encryptLostEtcdKeyNames(
  { ring, id }: Cluster,
  snapshot: string,
  names: readonly Uint8Array[],
): Loss['names'] {
  const { epoch } = ring;
  let totalNameBytes = 0;
  const includedNames = names
    .slice(0, MAX_NAMES)
    .filter((name) => (totalNameBytes += name.length) <= MAX_NAME_BYTES);
  const writer = new ByteWriter(totalNameBytes + includedNames.length * 2 + 8).varint(includedNames.length);
  for (const name of includedNames) writer.writeLengthPrefixed(name);
  const { enc: encapsulatedKey, ciphertexts } = encryptSections(
    ring.dataPublicKey(epoch),
    buildLostKeysContext(ring.store, id, snapshot, epoch),
    [{ plain: compressWithSizePrefix([writer.finish()]) }],
  );
  return {
    epoch,
    key: Buffer.from(encapsulatedKey).toString('base64'),
    sealed: Buffer.from(ciphertexts[0]!).toString('base64'),
  };
}

function buildLostKeysContext(store: string, cluster: string, id: string, epoch: number): ObjectContext {
  return { format: FORMAT_VERSION, store, cluster, kind: 'lost-keys', id, epoch };
}
