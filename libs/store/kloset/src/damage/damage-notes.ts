import { isStorageError } from '@etcd-kloset/storage';
import * as z from 'zod';
import { isObjectError, KlosetStoreError } from '../errors.ts';
import { newTimestampedId, damageNoteName } from '../format/object-names.ts';
import { parseJsonWithSchema } from '../format/parse-json.ts';
import { decryptMetadataObject, encryptMetadataObject } from '../objects/metadata-object.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { putObject, readObject } from '../store/read-object.ts';

/** A damage note lists objects that were found to be corrupt. The next backup stores their rows again. */
const schema = z.object({
  format: z.literal(1),
  type: z.literal('damaged'),
  time: z.string(),
  /** Digests of chunks and tables, and of the chunks inside change-log segments. */
  objects: z.array(z.string()),
});

const kindSchema = z.object({ format: z.number(), type: z.string() });

const NOT_A_NOTE = 'is not a note';

const MAX_NOTE_BYTES = 1024 * 1024;
/** The most objects in one note. Their digests take 670 kB. */
export const MAX_NOTED_OBJECTS = 10_000;

type Note = z.infer<typeof schema>;

export async function putDamageNote(
  cluster: Cluster,
  note: Omit<Note, 'format' | 'time'>,
  now: Date,
): Promise<string> {
  const id = newTimestampedId(now);
  const plaintext = new TextEncoder().encode(JSON.stringify({ format: 1, time: now.toISOString(), ...note }));
  await putObject(
    cluster.store,
    damageNoteName(cluster.id, id),
    encryptMetadataObject(cluster.ring, cluster.id, { magic: 'KLN', kind: 'note', id }, [plaintext]),
  );
  return id;
}

export async function readDamageNote(cluster: Cluster, id: string): Promise<Note> {
  return readObject(cluster.store, damageNoteName(cluster.id, id), MAX_NOTE_BYTES, (bytes) =>
    decryptDamageNote(cluster, id, bytes),
  );
}

/**
 * @throws `object.rotten`, `object.malformed`, `store.newer-format` (also for an unknown note type),
 * `seal.does-not-open`, `key.epoch`
 */
export function decryptDamageNote(cluster: Cluster, id: string, bytes: Uint8Array): Note {
  const name = damageNoteName(cluster.id, id);
  const plaintext = decryptMetadataObject(
    cluster.ring,
    cluster.id,
    { magic: 'KLN', kind: 'note', id },
    bytes,
    name,
  );
  const { format, type } = parseJsonWithSchema(kindSchema, plaintext, name, NOT_A_NOTE);
  if (format > 1 || type !== 'damaged') {
    throw new KlosetStoreError(
      'store.newer-format',
      `${name} is a kind of note that this version does not support`,
      {
        advice: 'Use a newer etcd-kloset for this store.',
        context: { object: name },
      },
    );
  }
  return parseJsonWithSchema(schema, plaintext, name, NOT_A_NOTE);
}

/** Digests of all objects that were found damaged. A note that is itself damaged is passed to `onUnreadable`. */
export async function readDamagedDigests(
  cluster: Cluster,
  noteIds: readonly string[],
  onUnreadable: (note: string, error: unknown) => void,
): Promise<Set<string>> {
  const damagedDigests = new Set<string>();
  for (const id of noteIds) {
    try {
      for (const digest of (await readDamageNote(cluster, id)).objects) damagedDigests.add(digest);
    } catch (error) {
      if (!isObjectError(error)) throw error;
      onUnreadable(id, error);
    }
  }
  return damagedDigests;
}

/**
 * Removes the objects that are no longer damaged from the notes, so that backups stop storing their rows
 * again.
 *
 * @param noteIds the ids of the existing notes
 */
export async function removeRepairedFromDamageNotes(
  cluster: Cluster,
  noteIds: readonly string[],
  isDamaged: (digest: string) => boolean,
  now: Date,
): Promise<void> {
  for (const id of noteIds) {
    try {
      const { objects: notedDigests } = await readDamageNote(cluster, id);
      const stillDamagedDigests = notedDigests.filter(isDamaged);
      if (stillDamagedDigests.length === notedDigests.length) continue;
      if (stillDamagedDigests.length > 0)
        await putDamageNote(cluster, { type: 'damaged', objects: stillDamagedDigests }, now);
      await cluster.store.storage.delete(damageNoteName(cluster.id, id));
      await cluster.store.cache?.evict(damageNoteName(cluster.id, id));
    } catch (error) {
      // Ignore object and storage errors, because an outdated note only makes the next backup store some data again.
      if (!isObjectError(error) && !isStorageError(error)) throw error;
    }
  }
}
