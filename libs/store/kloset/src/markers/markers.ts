import { mapConcurrently } from '@etcd-kloset/timing';
import * as z from 'zod';
import { isObjectError, KlosetStoreError } from '../errors.ts';
import { type MarkerKind, markerName, newTimestampedId } from '../format/object-names.ts';
import { parseJsonWithSchema } from '../format/parse-json.ts';
import { FORMAT_VERSION } from '../objects/header.ts';
import { compressWithSizePrefix, decompressWithSizePrefix } from '../objects/metadata-object.ts';
import { verifySignedObject, parseSignedObject, signObject } from '../objects/signed-object.ts';
import { decryptMetadata, encryptMetadata } from '../crypto/encrypt-metadata.ts';
import { type ObjectContext } from '../crypto/object-context.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { usedRetiredKey } from '../keys/late-writes-with-retired-keys.ts';
import { putObject, readObject } from '../store/read-object.ts';
import { replaceObject } from '../store/replace-object.ts';
import { announceChange } from '../journal/change-notices.ts';
import { readThroughMemo } from '../store/read-memo.ts';
import { withOldestValidEpoch } from '../keys/overlap.ts';

/**
 * Snapshots and objects are immutable, so later decisions about them are stored as markers (see
 * `MarkerKind`). A marker is encrypted, and it is signed with the maintenance key so that a writer cannot
 * forge one. A journal entry reverses a `forgotten` or `pinned` marker (see snapshot-decisions.ts).
 */

const schema = z.looseObject({ format: z.literal(1), time: z.string() });

/** The content of a marker. Its other fields depend on the kind of marker. */
export interface Marker extends MarkerFields {
  /** The key epoch of the maintenance key that signed the marker. */
  readonly epoch: number;
}

interface MarkerFields {
  /** When the marker was written, by the clock of the host that wrote it, RFC 3339. */
  readonly time: string;
  readonly [field: string]: unknown;
}

export const MAX_MARKER_BYTES = 1024 * 1024;
const READ_CONCURRENCY = 16;
/**
 * These kinds are not encrypted, because `copy` works without a key and must know which objects a snapshot
 * needs.
 */
const UNENCRYPTED_KINDS: ReadonlySet<string> = new Set<MarkerKind>(['replaced']);

/**
 * Writes a marker. An existing marker is replaced only if it is invalid.
 *
 * @param id the snapshot or object that the marker refers to
 * @param fields the marker's JSON fields
 * @returns `exists` if an existing marker of this kind and id was kept, even one with other fields
 * @throws `key.needs-keeper`; StorageError
 */
export async function putMarkerUnlessValidExists(
  cluster: Cluster,
  kind: MarkerKind,
  id: string,
  fields: Readonly<Record<string, unknown>>,
  now: Date,
): Promise<'created' | 'exists'> {
  const { store } = cluster;
  const name = markerName(cluster.id, kind, id);
  const signedMarker = encodeMarker(cluster, kind, id, fields, now);
  if ((await putObject(store, name, signedMarker)) === 'created') return 'created';
  // An invalid marker, such as one signed with a retired key, must not block a valid one.
  const existingMarkerErrors: Error[] = [];
  await readValidMarkers(cluster, kind, [id], (_, error) => existingMarkerErrors.push(error));
  if (
    !existingMarkerErrors.some(
      (error) => error instanceof KlosetStoreError && INVALID_MARKER_CODES.has(error.code),
    )
  )
    return 'exists';
  await replaceObject(store, name, signedMarker);
  return 'created';
}

function encodeMarker(
  cluster: Cluster,
  kind: MarkerKind,
  id: string,
  fields: Readonly<Record<string, unknown>>,
  now: Date,
): Uint8Array[] {
  // The other kinds are copied to other stores, where they may arrive after the old epoch has ended.
  const ring =
    kind === 'forgotten' || kind === 'report' ? withOldestValidEpoch(cluster.ring, now) : cluster.ring;
  const plaintext = Buffer.from(JSON.stringify({ ...fields, format: 1, time: now.toISOString() }));
  const context = buildMarkerEncryptionContext(cluster, kind, id, ring.epoch);
  const compressedBytes = compressWithSizePrefix([plaintext]);
  const body = UNENCRYPTED_KINDS.has(kind)
    ? compressedBytes
    : encryptMetadata({ key: ring.metadataKey(cluster.id, ring.epoch), context }, compressedBytes);
  return signObject(ring, cluster.id, { magic: 'KLM', kind, id }, body);
}

/** Like {@link putMarkerUnlessValidExists}, but replaces an existing marker. */
export async function replaceMarker(...args: Parameters<typeof putMarkerUnlessValidExists>): Promise<void> {
  if ((await putMarkerUnlessValidExists(...args)) === 'created') return;
  const [cluster, kind, id] = args;
  await replaceObject(cluster.store, markerName(cluster.id, kind, id), encodeMarker(...args));
}

/** @throws StorageError */
export async function deleteMarker(
  { store, id: clusterId }: Pick<Cluster, 'store' | 'id'>,
  kind: MarkerKind,
  id: string,
): Promise<void> {
  const name = markerName(clusterId, kind, id);
  await store.storage.delete(name);
  await store.cache?.evict(name);
}

/**
 * The errors that prove a marker invalid. A marker in a newer format or from a newer epoch may still be
 * valid.
 */
const INVALID_MARKER_CODES: ReadonlySet<string> = new Set([
  'key.ended',
  'object.malformed',
  'object.rotten',
  'seal.does-not-open',
  'seal.not-the-keeper',
]);

/** Writes a `report` marker and returns its new id. */
export async function putReport(
  cluster: Cluster,
  fields: Readonly<Record<string, unknown>>,
  now: Date,
): Promise<string> {
  const id = newTimestampedId(now);
  await putMarkerUnlessValidExists(cluster, 'report', id, fields, now);
  await announceChange(cluster, 'stored');
  return id;
}

/**
 * @throws `object.missing`, `object.rotten`, `object.malformed`, `store.newer-format`, `seal.not-the-keeper`,
 *   `seal.does-not-open`, `key.epoch`
 */
export async function readMarker(cluster: Cluster, kind: MarkerKind, id: string): Promise<Marker> {
  const name = markerName(cluster.id, kind, id);
  return readThroughMemo(cluster.store, `marker ${name}`, () =>
    readObject(cluster.store, name, MAX_MARKER_BYTES, (bytes) =>
      verifyAndDecryptMarker(cluster, kind, id, bytes),
    ),
  );
}

/** Like {@link readMarker}, for bytes that the caller has already read. */
export function verifyAndDecryptMarker(
  cluster: Cluster,
  kind: MarkerKind,
  id: string,
  bytes: Uint8Array,
): Marker {
  const { ring } = cluster;
  const name = markerName(cluster.id, kind, id);
  const { epoch, body } = verifySignedObject(ring, cluster.id, { magic: 'KLM', kind, id }, bytes, name);
  const context = buildMarkerEncryptionContext(cluster, kind, id, epoch);
  const compressedBytes = UNENCRYPTED_KINDS.has(kind)
    ? body
    : decryptMetadata({ key: ring.metadataKey(cluster.id, epoch), context }, body);
  return { ...parseMarkerFields(compressedBytes, name), epoch };
}

/**
 * Verifies the checksum and header of a marker. This needs no key.
 *
 * @throws `object.rotten`, `object.malformed`, `store.newer-format`
 */
export function requireIntactMarker(bytes: Uint8Array, name: string): void {
  parseSignedObject('KLM', bytes, name);
}

/**
 * Parses an unencrypted marker without a key. The signature is not verified, so the marker may be forged.
 *
 * @throws `object.rotten`, `object.malformed`, `store.newer-format`
 */
export function parseUnverifiedMarker(bytes: Uint8Array, name: string): Marker {
  const { epoch, body } = parseSignedObject('KLM', bytes, name);
  return { ...parseMarkerFields(body, name), epoch };
}

function parseMarkerFields(packed: Uint8Array, name: string): MarkerFields {
  const plaintext = decompressWithSizePrefix(packed, name);
  const { format: formatVersion } = parseJsonWithSchema(z.object({ format: z.number() }), plaintext, name);
  if (formatVersion > 1) {
    throw new KlosetStoreError('store.newer-format', `${name} was written in a newer format`, {
      advice: 'Use a newer etcd-kloset for this store.',
      context: { object: name },
    });
  }
  const { format: _, ...fields } = parseJsonWithSchema(schema, plaintext, name);
  return fields;
}

/** The kinds of marker that can cause data to be deleted or replaced. */
const DESTRUCTIVE_KINDS: ReadonlySet<MarkerKind> = new Set([
  'forgotten',
  'accepted',
  'incomplete',
  'replaced',
]);

/**
 * Rejects a marker that was written after its key epoch ended, because a retired maintenance key may be
 * stolen.
 *
 * @throws `key.ended`
 */
async function requireWrittenBeforeEpochEnd(
  { store, ring }: Cluster,
  name: string,
  { epoch, time }: Marker,
): Promise<void> {
  if (epoch === ring.epoch) return;
  const modifiedAt = (await store.storage.stat(name))?.modified;
  // No tolerance is needed: both times come from the store's clock, and a marker is a single write.
  if (
    modifiedAt === undefined ||
    !usedRetiredKey(ring, epoch, { statedAt: new Date(time), arrivedAt: modifiedAt }, 0)
  )
    return;
  throw new KlosetStoreError(
    'key.ended',
    `${name} was written with a maintenance key whose epoch had ended, so it is ignored.`,
    {
      advice:
        'Give all maintenance jobs a new key. If they already have one, find out who can write to the store.',
      context: { object: name },
    },
  );
}

/**
 * Reads markers and returns only the valid ones. Anyone with write access to the storage can create invalid
 * ones.
 *
 * @param onInvalidMarker called for each invalid marker, with the reason
 */
export async function readValidMarkers(
  cluster: Cluster,
  kind: MarkerKind,
  ids: readonly string[],
  onInvalidMarker: (name: string, error: Error) => void = () => undefined,
): Promise<Map<string, Marker>> {
  const loadMarker = async (id: string): Promise<Marker | undefined> => {
    try {
      const marker = await readMarker(cluster, kind, id);
      if (DESTRUCTIVE_KINDS.has(kind))
        await requireWrittenBeforeEpochEnd(cluster, markerName(cluster.id, kind, id), marker);
      return marker;
    } catch (error) {
      if (!isObjectError(error)) throw error;
      // A missing marker was deleted after the listing, which is not an error.
      if (error.code !== 'object.missing') onInvalidMarker(markerName(cluster.id, kind, id), error);
      return undefined;
    }
  };
  const markers = await mapConcurrently(ids, READ_CONCURRENCY, loadMarker);
  return new Map(ids.flatMap((id, at) => (markers[at] === undefined ? [] : [[id, markers[at]]])));
}

function buildMarkerEncryptionContext(
  { ring, id: clusterId }: Cluster,
  kind: string,
  id: string,
  epoch: number,
): ObjectContext {
  return { format: FORMAT_VERSION, store: ring.store, cluster: clusterId, kind, id, epoch };
}
