/* Keeps users, roles, alarms and attached files from after the restore point out of a restore, or names them. */
import { hasUsersOrRoles, listDifferingAttachments, listSnapshotsAroundPoint } from '@etcd-kloset/catalog';
import {
  getObservationTimeMs,
  hasHostFiles,
  ignoreObjectError,
  readSnapshotWithRepairs,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { listAuthDifferences, withAuthFromSnapshot } from '@etcd-kloset/restore';
import { type EarlierSources, type OpenedSnapshot } from '@etcd-kloset/snapshot-io';

type BaseSnapshot = Pick<OpenedSnapshot, 'cluster' | 'summary'>;

/** Returns undefined unless the base snapshot was taken after the revision. It reads no chunks. */
export async function findEarlierSources(
  base: BaseSnapshot,
  revision: number | undefined,
): Promise<EarlierSources | undefined> {
  const { cluster, summary } = base;
  if (revision === undefined || revision >= summary.revision) return undefined;
  const { preceding } = await listSnapshotsAroundPoint(base, revision);
  const open = async (source: SnapshotSummary | undefined): Promise<OpenedSnapshot | undefined> => {
    const record = source && (await ignoreObjectError(readSnapshotWithRepairs({ cluster, id: source.id })));
    return record && { cluster, ...record };
  };
  const nearest = preceding.findLast(({ encoding }) => encoding === 'rows');
  const hasSameKindOfFiles = (each: SnapshotSummary): boolean =>
    each.attachments.length > 0 && hasHostFiles(each) === hasHostFiles(summary);
  return {
    nearest,
    users:
      nearest !== undefined && [nearest, summary].some(hasUsersOrRoles) ? await open(nearest) : undefined,
    attachments:
      summary.attachments.length > 0 ? await open(preceding.findLast(hasSameKindOfFiles)) : undefined,
  };
}

/** Whether a part of the restore comes from after the restore point, given the earlier snapshot that has this part. */
function isFromAfterPoint(
  base: BaseSnapshot,
  earlier: EarlierSources | undefined,
  part: 'users' | 'attachments',
  time: Date | 'now' | undefined,
): boolean {
  const source = earlier === undefined ? base : earlier[part];
  return source === undefined || (time instanceof Date && getObservationTimeMs(source.summary) > +time);
}

/** The warning for something that a restore cannot leave out. @param subject a plural, such as `attached files` */
export function describeLaterCopy(subject: string, snapshotId: string, names: readonly string[]): string {
  return `no earlier copy of these ${subject} can be used, so they come from snapshot ${snapshotId}, which was taken after the restore point. Check them for later changes: ${names.join(', ')}`;
}

export function describeAttachmentSource(
  base: BaseSnapshot,
  earlier: EarlierSources | undefined,
  time: Date | 'now' | undefined,
): { readonly warnings: readonly string[]; readonly notes: readonly string[] } {
  const { summary } = earlier?.attachments ?? base;
  const names = summary.attachments.map(({ name }) => name);
  if (names.length > 0 && isFromAfterPoint(base, earlier, 'attachments', time))
    return { warnings: [describeLaterCopy('attached files', summary.id, names)], notes: [] };
  const differingNames = listDifferingAttachments(summary, base.summary);
  // A join job encrypts all files anew whenever it sends them, so their digests do not show which ones have changed.
  const difference = [...summary.attachments, ...base.summary.attachments].some(({ encrypted }) => encrypted)
    ? `The later snapshot ${base.summary.id} has another encrypted copy of them, which may differ`
    : `These differ in the later snapshot ${base.summary.id}: ${differingNames.join(', ')}`;
  const note = `the attached files come from snapshot ${summary.id}, from before the restore point. ${difference}`;
  return { warnings: [], notes: differingNames.length === 0 ? [] : [note] };
}

/** Reads the users and roles of the earlier snapshot into a state. If they are damaged, the base snapshot's remain. */
export async function withEarlierUsers(state: OpenedSnapshot): Promise<OpenedSnapshot> {
  const { earlier, keySubset } = state;
  if (earlier?.users === undefined || keySubset !== undefined) return state;
  return (
    (await ignoreObjectError(withAuthFromSnapshot(state, earlier.users))) ?? {
      ...state,
      earlier: { ...earlier, nearest: undefined, users: undefined },
    }
  );
}

/** @param state the result of {@link withEarlierUsers} */
export async function listUserSourceWarnings(
  base: OpenedSnapshot,
  { earlier }: OpenedSnapshot,
  time: Date | 'now' | undefined,
): Promise<string[]> {
  const source = earlier?.users ?? base;
  if (hasUsersOrRoles(source.summary) && isFromAfterPoint(base, earlier, 'users', time))
    return [
      describeLaterCopy('users and roles', source.summary.id, await listAuthDifferences(source, undefined)),
    ];
  const differences = source === base ? [] : await listAuthDifferences(base, source);
  if (differences.length === 0) return [];
  return [
    `users and roles are restored from snapshot ${source.summary.id}. These had changed by snapshot ${base.summary.id}, so repeat any change that was made before the restore point: ${differences.join(', ')}`,
  ];
}

/** Gives a download, which has no plan, the same users, roles and alarms as a planned restore. */
export async function withStateBeforePoint(
  state: OpenedSnapshot,
  revision: number | undefined,
): Promise<OpenedSnapshot> {
  const base = { cluster: state.cluster, summary: (state.baseSnapshot ?? state).summary };
  return withEarlierUsers({ ...state, earlier: await findEarlierSources(base, revision) });
}
