/* Records who used a cluster's backups, or changed its definition or keys. */
import { describeError } from '@etcd-kloset/errors';
import { forEachConcurrently } from '@etcd-kloset/timing';
import * as z from 'zod';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type AccessRecord, accessSchema } from '../format/access-record.ts';
import {
  JOURNAL_TOLERANCE_MS,
  type JournalEntryType,
  listJournal,
  readJournalEntries,
} from '../journal/journal.ts';
import { tolerateDeniedJournal } from '../journal/prune-fence.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { selectClusters } from '../snapshots/snapshots.ts';
import { type Store } from '../store/store.ts';
import { appendWithDeadline } from './append-with-deadline.ts';

export const ACCESS_ENTRY: JournalEntryType<z.infer<typeof accessSchema>> = {
  name: 'access',
  schema: accessSchema,
};

const MAX_BRIEF_TEXT_LENGTH = 2000;

/** The copy frees the original, which a slice would keep in memory. */
const briefText = z
  .string()
  .overwrite((text) => Buffer.from(text.slice(0, MAX_BRIEF_TEXT_LENGTH)).toString());

/** Reads access entries without the deleted UIDs and without long texts, so that each needs little memory. */
export const BRIEF_ACCESS_ENTRY: JournalEntryType<Omit<z.infer<typeof accessSchema>, 'deletedUids'>> = {
  name: ACCESS_ENTRY.name,
  schema: accessSchema.omit({ deletedUids: true }).extend({ detail: briefText }),
};

interface AccessRecorder {
  /** Default: the user and host of this process. */
  readonly actor?: string | undefined;
  readonly warn: (sentence: string) => void;
}

/**
 * Records an access. A failure is only a warning, because a restore must work with a read-only or full store.
 *
 * @returns the entry's id, or undefined if it was not stored
 */
export async function recordAccess(
  cluster: Cluster,
  record: AccessRecord,
  { actor, warn }: AccessRecorder,
): Promise<string | undefined> {
  try {
    return await (cluster.store.recorder?.recordAccess(record) ??
      appendWithDeadline(cluster, ACCESS_ENTRY, record, actor));
  } catch (error) {
    warn(`this access is not recorded in the audit trail: ${describeError(error)}`);
    return undefined;
  }
}

/** Records an access while `work` runs, so that a distant store does not delay it. */
export async function withAccessRecord<Result>(
  cluster: Cluster,
  record: AccessRecord,
  recorder: AccessRecorder,
  work: () => Promise<Result>,
): Promise<Result> {
  const recording = recordAccess(cluster, record, recorder);
  try {
    return await work();
  } finally {
    await recording;
  }
}

/**
 * Returns the UIDs of the objects that reverts have deleted since a time. Only the owner's entries count, because a
 * stolen writer key must not be able to exclude objects from a restore.
 *
 * @throws StorageError
 */
export async function readUidsDeletedByReverts(cluster: Cluster, since: Date): Promise<Set<string>> {
  const journal = await listJournal(cluster, { since: new Date(+since - JOURNAL_TOLERANCE_MS) });
  const { entries } = await readJournalEntries(cluster, ACCESS_ENTRY, journal);
  return new Set(
    entries.flatMap(({ signer, body: { deletedUids = [] } }) => (signer === 'owner' ? deletedUids : [])),
  );
}

/** Returns the ids of the recovered etcd clusters whose recovery was undone since a time. @throws StorageError */
export async function readUndoneEtcdClusters(cluster: Cluster, since: Date): Promise<Set<string>> {
  const journal = await tolerateDeniedJournal(
    cluster,
    listJournal(cluster, { since: new Date(+since - JOURNAL_TOLERANCE_MS) }),
  );
  const { entries } = await readJournalEntries(cluster, BRIEF_ACCESS_ENTRY, journal);
  return new Set(entries.flatMap(({ body }) => body.undoneEtcdCluster ?? []));
}

/** Records a change of keys for the named cluster, or else for all clusters. A failure is only a warning. */
export async function recordKeyChange(
  store: Store,
  ring: KeyRing,
  { detail, cluster }: { readonly detail: string; readonly cluster?: string | undefined },
  { actor, warn }: AccessRecorder,
): Promise<void> {
  try {
    await forEachConcurrently(await selectClusters(store, ring, cluster), { atOnce: 16 }, async (each) => {
      await appendWithDeadline(each, ACCESS_ENTRY, { action: 'keys', detail }, actor);
    });
  } catch (error) {
    warn(`this change of keys is not recorded in the audit trail: ${describeError(error)}`);
  }
}
