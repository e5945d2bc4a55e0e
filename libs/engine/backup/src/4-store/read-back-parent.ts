/*
 * Once a day, a backup reads the objects of its parent before it reuses them. Each summary passes the time of that reading
 * on to the next snapshot, so the rule needs only a writer key, and holds however the backups are scheduled.
 */
import { formatCountWithNoun } from '@etcd-kloset/errors';
import {
  type Cluster,
  MAX_NOTED_OBJECTS,
  putDamageNote,
  readBack,
  recordTaskResult,
  type SnapshotContent,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { type Observer } from '@etcd-kloset/snapshot-io';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { type ReadParent } from './parent-snapshot.ts';

/** Scheduled backups do not start at exactly the same second every day. */
const SCHEDULE_TOLERANCE_MS = HOUR_MS / 2;

type ReadBackFields = Pick<ReadParent, 'intactChunks' | 'intactTables' | 'readBackAt'>;

/** An incremental snapshot that falls back to a full one must not read the objects twice. */
const readingsByParent = new WeakMap<SnapshotContent, Promise<ReadBackFields>>();

interface ReadBackOptions extends Pick<Observer, 'note' | 'warn'> {
  readonly cluster: Cluster;
  readonly startedAt: Date;
}

/**
 * Returns the parent without the objects that turn out to be corrupt or unreadable. Call it after etcd has been read, so
 * that etcd does not wait for the download, and a backup that cannot reach etcd downloads nothing.
 *
 * @throws StorageError
 */
export async function readBackParentIfDue<Parent extends ReadParent>(
  parent: Parent,
  options: ReadBackOptions,
): Promise<Parent> {
  const { snapshot } = parent;
  if (snapshot === undefined || !parent.hasCurrentKeyEpoch) return parent;
  if (!isReadBackDue(snapshot.summary, options.startedAt))
    return { ...parent, readBackAt: snapshot.summary.readBackAt };
  const reading = readingsByParent.get(snapshot) ?? readBackObjects(parent, snapshot, options);
  readingsByParent.set(snapshot, reading);
  return { ...parent, ...(await reading) };
}

/** The reading is due if the next backup would be too late for it, provided that the backups keep their interval. */
export function isReadBackDue(
  { readBackAt, time }: Pick<SnapshotSummary, 'readBackAt' | 'time'>,
  now: Date,
): boolean {
  if (readBackAt === undefined) return true;
  const ageMs = +now - Date.parse(readBackAt);
  // An imported or re-encrypted snapshot is older than its objects.
  const intervalMs = Math.min(ageMs, +now - Date.parse(time));
  return ageMs < -SCHEDULE_TOLERANCE_MS || ageMs + intervalMs > DAY_MS + SCHEDULE_TOLERANCE_MS;
}

async function readBackObjects(
  { listing, intactChunks, intactTables }: ReadParent,
  { record, summary }: SnapshotContent,
  { cluster, startedAt, note, warn }: ReadBackOptions,
): Promise<ReadBackFields> {
  note?.(`reading the stored objects of snapshot ${summary.id}, as one backup does every day`);
  const { corrupt, denied } = await readBack(
    cluster,
    record.neededObjects.filter(({ digest }) => intactChunks.has(digest) || intactTables.has(digest)),
    listing,
  );
  if (corrupt.length > 0) {
    const objects = corrupt.slice(0, MAX_NOTED_OBJECTS).map(({ digest }) => digest);
    await putDamageNote(cluster, { type: 'damaged', objects }, startedAt);
    const message = `snapshot ${summary.id} needs ${formatCountWithNoun(corrupt.length, 'corrupt object')}`;
    const advice = 'Run `etcd-kloset check`, which names the affected snapshots and their repair.';
    // The earlier snapshots stay damaged, so monitoring reports a failed check until another one passes.
    await recordTaskResult(cluster, 'check', { failure: { code: 'store.damaged', message, advice } });
    warn?.(`${message}, so this backup stores that data again. ${advice}`);
  }
  if (denied.length > 0)
    warn?.(
      `these credentials may not read ${formatCountWithNoun(denied.length, 'object')} of snapshot ${summary.id}, so that data is stored again every day. ` +
        'Allow them to read the whole store',
    );
  const unusableDigests = new Set([...corrupt, ...denied].map(({ digest }) => digest));
  const withoutUnusable = (sizes: ReadonlyMap<string, number>): Map<string, number> =>
    new Map([...sizes].filter(([digest]) => !unusableDigests.has(digest)));
  return {
    intactChunks: withoutUnusable(intactChunks),
    intactTables: withoutUnusable(intactTables),
    readBackAt: startedAt.toISOString(),
  };
}
