import { isStorageError } from '@etcd-kloset/storage';
import * as z from 'zod';
import { isObjectError, KlosetStoreError } from '../errors.ts';
import { newTimestampedId, damageNoteName } from '../format/object-names.ts';
import { parseJsonWithSchema } from '../format/parse-json.ts';
import { decryptMetadataObject, encryptMetadataObject } from '../objects/metadata-object.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { putObject, readObject } from '../store/read-object.ts';
import { deleteUnlessLocked } from '../store/replace-object.ts';
import { announceChange } from '../journal/change-notices.ts';

/** A damage note lists objects that were found to be corrupt. The next backup stores their rows again. */
const schema = z.object({
  format: z.literal(1),
  type: z.literal('damaged'),
  time: z.string(),
  /** Digests of chunks and tables, and of the chunks inside change-log segments. */
  objects: z.array(z.string()),
  /** The ids of the notes that this one replaces. A lock may keep them in the store. */
  supersedes: z.array(z.string()).optional(),
});

const kindSchema = z.object({ format: z.number(), type: z.string() });

const NOT_A_NOTE = 'is not a note';

const MAX_NOTE_BYTES = 1024 * 1024;
/** The most objects in one note. Their digests take 670 kB. */
export const MAX_NOTED_OBJECTS = 10_000;

export type Note = z.infer<typeof schema>;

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
  await announceChange(cluster, 'changed');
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
  return collectDamagedDigests(await readNotes(cluster, noteIds, onUnreadable));
}

/** Returns the digests in the notes that no other note supersedes. */
export function collectDamagedDigests(notesById: ReadonlyMap<string, Note>): Set<string> {
  const supersededIds = listSupersededIds(notesById);
  return new Set([...notesById].flatMap(([id, { objects }]) => (supersededIds.has(id) ? [] : objects)));
}

function listSupersededIds(notesById: ReadonlyMap<string, Note>): Set<string> {
  return new Set([...notesById.values()].flatMap(({ supersedes = [] }) => supersedes));
}

async function readNotes(
  cluster: Cluster,
  noteIds: readonly string[],
  onUnreadable: (note: string, error: unknown) => void,
): Promise<Map<string, Note>> {
  const notesById = new Map<string, Note>();
  for (const id of noteIds) {
    try {
      notesById.set(id, await readDamageNote(cluster, id));
    } catch (error) {
      if (!isObjectError(error)) throw error;
      onUnreadable(id, error);
    }
  }
  return notesById;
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
  const notesById = await readNotes(cluster, noteIds, () => undefined);
  const supersededIds = listSupersededIds(notesById);
  for (const [id, note] of notesById) {
    try {
      const objects = note.objects.filter(isDamaged);
      const hasRepairedObjects = !supersededIds.has(id) && objects.length < note.objects.length;
      if (!supersededIds.has(id) && !hasRepairedObjects && objects.length > 0) continue;
      const supersede = (): Promise<string> =>
        putDamageNote(cluster, { type: 'damaged', objects, supersedes: [id] }, now);
      if (hasRepairedObjects && objects.length > 0) await supersede();
      // Deleting a note would revive the notes that it supersedes, so those go first.
      const isDeletable = note.supersedes?.some((each) => notesById.has(each)) !== true;
      if (isDeletable && (await deleteUnlessLocked(cluster.store, damageNoteName(cluster.id, id))))
        notesById.delete(id);
      else if (hasRepairedObjects && objects.length === 0) await supersede();
    } catch (error) {
      // Ignore object and storage errors, because an outdated note only makes the next backup store some data again.
      if (!isObjectError(error) && !isStorageError(error)) throw error;
    }
  }
}
