import { emitOnce, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { ACCESS_ENTRY, type Cluster, type JournalObject, readJournalEntries } from '@etcd-kloset/kloset';
import { truncate } from '@etcd-kloset/notify';

/** An older restore is no news, and stays only in the audit report. */
const MAX_AGE_MS = 3_600_000;
/** These limit what a flood of forged entries can cost. */
const MAX_ENTRIES = 100;
const MAX_TEXT_LENGTH = 500;

/**
 * Emits `restore.started` for the restores and recoveries in a cluster's journal. The command line has no access to Redis.
 *
 * @param handledIds the result of the previous call
 * @throws JobsError, StorageError
 */
export async function emitRestoreEvents(
  redis: RedisHandle,
  { name, store }: { readonly name: string; readonly store: string },
  cluster: Cluster,
  journal: readonly JournalObject[],
  handledIds: readonly string[] = [],
): Promise<string[]> {
  const recent = journal
    .filter(({ type, time }) => type === ACCESS_ENTRY.name && Date.now() - +time < MAX_AGE_MS)
    .slice(-MAX_ENTRIES);
  const { entries } = await readJournalEntries(
    cluster,
    ACCESS_ENTRY,
    recent.filter(({ id }) => !handledIds.includes(id)),
  );
  for (const { id, time, actor, body } of entries) {
    if (body.action !== 'restore' && body.action !== 'recover') continue;
    const data = {
      cluster: name,
      store,
      snapshot: body.snapshot?.slice(0, MAX_TEXT_LENGTH),
      revision: body.revision,
      requestedBy: truncate(actor, MAX_TEXT_LENGTH),
      detail: truncate(`${body.action}: ${body.detail}`, MAX_TEXT_LENGTH),
    };
    // The id names no store, because a replication target has the same entry.
    await emitOnce(redis, 'restore.started', data, { id, time });
  }
  // The ids are copied, because they are slices that would keep the whole listing in memory.
  return structuredClone(recent.map(({ id }) => id));
}
