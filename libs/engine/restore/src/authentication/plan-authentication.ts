/*
 * Decides which users, roles and passwords a restored cluster gets. The change log does not record them, so a restore point has
 * those of the last snapshot before it, which may predate a new tenant, a changed password, or authentication itself.
 *
 * Invariant: authentication that is known to be enabled stays enabled, unless the caller chose `none`.
 */
import {
  type Cluster,
  isObjectError,
  listClusterObjects,
  readSummary,
  readSnapshotWithRepairs,
} from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  type AuthState,
  listAuthDifferences,
  matchesLiveAuthRevision,
  type LiveAuthState,
  readAuthState,
} from './auth-state.ts';

/** `current` keeps the destination's users, `snapshot` restores those of the base snapshot, and `none` removes all. */
export type UsersChoice = 'current' | 'snapshot' | 'none';

export interface AuthenticationRequest {
  readonly users: UsersChoice;
  /** The backups of the cluster that is replaced. */
  readonly destination: Cluster;
  readonly live: LiveAuthState;
}

export interface AuthenticationPlan {
  /** Whether the restored cluster has authentication enabled. It is unknown for an opaque snapshot. */
  readonly enabled?: boolean | undefined;
  readonly live: LiveAuthState['status'];
  /** The id of the snapshot to pass to `withAuthFromSnapshot`, or `none`. It is absent if the base snapshot keeps its users. */
  readonly usersFrom?: string | undefined;
  /** Set if no snapshot has the live users yet. The caller must back the destination up, and plan again. */
  readonly needsBackup: boolean;
  /** Says which users the restored cluster has. */
  readonly summary: string;
  readonly warnings: readonly string[];
  /** Why the restore must not run with this choice of users. */
  readonly refusal?: string | undefined;
}

interface Source {
  readonly id: string;
  readonly snapshot: OpenedSnapshot;
  readonly state: AuthState | undefined;
}

/**
 * How many snapshots are searched for one with users. The newest may have none, because an etcd that has lost its data
 * is backed up without users.
 */
const MAX_SNAPSHOTS_SEARCHED = 100;
const MAX_USER_NAMES_SHOWN = 5;

/**
 * Decides which users, roles and passwords the restored cluster gets. Requires the owner key. @throws KlosetStoreError,
 * StorageError
 */
export async function planAuthentication(
  snapshot: OpenedSnapshot,
  { users: usersMode, destination, live: liveAuthState }: AuthenticationRequest,
): Promise<AuthenticationPlan> {
  const sharedFields = { live: liveAuthState.status, needsBackup: false };
  if (usersMode === 'none') {
    const warnings = [
      'authentication is turned off, so every client that can connect can read and write all keys',
    ];
    return { ...sharedFields, enabled: false, usersFrom: 'none', summary: 'none, as requested', warnings };
  }
  const baseSnapshotAuth = { id: snapshot.summary.id, snapshot, state: await readAuthState(snapshot) };
  const isAuthOffDespiteUsers = liveAuthState.status === 'disabled' && liveAuthState.users.length > 0;
  const newerSnapshotWithUsers = isAuthOffDespiteUsers
    ? undefined
    : await findNewerSnapshotWithUsers(destination, baseSnapshotAuth.id);
  const newestUsersSource =
    newerSnapshotWithUsers?.state?.enabled === true ? newerSnapshotWithUsers : baseSnapshotAuth;
  const restoredUsersSource =
    usersMode === 'current' && baseSnapshotAuth.state !== undefined ? newestUsersSource : baseSnapshotAuth;
  const needsBackupOfLiveUsers =
    usersMode === 'current' &&
    liveAuthState.status === 'enabled' &&
    !matchesLiveAuthRevision(restoredUsersSource.state, liveAuthState);
  const keepsLiveUsers = usersMode === 'current' && liveAuthState.status === 'enabled';
  const willAuthBeEnabled = keepsLiveUsers || restoredUsersSource.state?.enabled;
  const liveUsers =
    'users' in liveAuthState && liveAuthState.status === 'enabled' ? liveAuthState.users : undefined;
  const warnings = [
    ...(usersMode === 'current'
      ? listOmittedUserWarnings(listUsers(baseSnapshotAuth), liveUsers ?? listUsers(restoredUsersSource))
      : listRevertedUserWarnings(baseSnapshotAuth, liveUsers ?? listUsers(newestUsersSource))),
    ...(keepsLiveUsers ? [] : await listLaterUserWarnings(snapshot, restoredUsersSource)),
    ...listAuthSettingWarnings(liveAuthState, willAuthBeEnabled, restoredUsersSource),
  ];
  return {
    ...sharedFields,
    enabled: willAuthBeEnabled,
    needsBackup: needsBackupOfLiveUsers,
    usersFrom: restoredUsersSource === baseSnapshotAuth ? undefined : restoredUsersSource.id,
    summary: keepsLiveUsers
      ? 'the live users, roles and passwords are kept; authentication stays on'
      : describeRestoredAuthState(restoredUsersSource),
    warnings,
    refusal:
      willAuthBeEnabled === false &&
      (liveAuthState.status === 'enabled' || newestUsersSource.state?.enabled === true)
        ? `Authentication is enabled in the cluster, but not in the snapshot ${baseSnapshotAuth.id}, so the restore would turn it off.`
        : undefined,
  };
}

/** Finds the newest snapshot after the base snapshot that has any users. */
async function findNewerSnapshotWithUsers(cluster: Cluster, baseId: string): Promise<Source | undefined> {
  const newerIds = (await listClusterObjects(cluster)).snapshots.filter((id) => id > baseId);
  for (const id of newerIds.slice(-MAX_SNAPSHOTS_SEARCHED).reverse()) {
    try {
      const { buckets } = await readSummary(cluster, id);
      if (!buckets.some(({ name, rows: rowCount }) => name === 'authUsers' && rowCount > 0)) continue;
      const snapshot = { cluster, ...(await readSnapshotWithRepairs({ cluster, id })) };
      return { id, snapshot, state: await readAuthState(snapshot) };
    } catch (error) {
      if (!isObjectError(error)) throw error;
    }
  }
  return undefined;
}

function describeRestoredAuthState({ id, state: authState }: Source): string {
  if (authState === undefined) return `those of the snapshot ${id}, which are unknown because it is opaque`;
  if (!authState.enabled) return 'authentication is off';
  return `the users, roles and passwords of the snapshot ${id}; authentication is on`;
}

function listAuthSettingWarnings(
  live: LiveAuthState,
  enabled: boolean | undefined,
  source: Source,
): string[] {
  if (live.status === 'disabled' && enabled === true)
    return ['authentication is off in the live cluster, and the restore turns it on'];
  if (live.status !== 'unknown') return [];
  return [
    `the live cluster cannot be asked for its users, so changes to users and authentication after the snapshot ${source.id} may be lost`,
  ];
}

/** If the destination has lost its users, `current` takes them from its newest backup. */
async function listLaterUserWarnings(snapshot: OpenedSnapshot, source: Source): Promise<string[]> {
  const differences =
    source.snapshot === snapshot ? [] : await listAuthDifferences(source.snapshot, snapshot);
  if (differences.length === 0) return [];
  return [
    `the current users come from the later snapshot ${source.id}, in which these differ from the restore point: ${differences.join(', ')}`,
  ];
}

function listOmittedUserWarnings(
  baseSnapshotUsers: readonly string[],
  restored: readonly string[],
): string[] {
  const omittedUsers = baseSnapshotUsers.filter((name) => !restored.includes(name));
  return omittedUsers.length === 0
    ? []
    : [
        `these users of the restore point no longer exist, and are not restored: ${formatNames(omittedUsers)}`,
      ];
}

function listRevertedUserWarnings(base: Source, current: readonly string[]): string[] {
  if (base.state?.enabled !== true) return [];
  const lostUsers = current.filter((name) => !listUsers(base).includes(name));
  return [
    'users, roles and passwords that were changed or deleted after the snapshot return, so clients and backups need the passwords of that time',
    ...(lostUsers.length === 0
      ? []
      : [`these users are newer than the snapshot, and are removed: ${formatNames(lostUsers)}`]),
  ];
}

function listUsers({ state: authState }: Source): string[] {
  return authState?.users.map(({ name }) => name) ?? [];
}

function formatNames(names: readonly string[]): string {
  const quotedNames = names.slice(0, MAX_USER_NAMES_SHOWN).map((name) => JSON.stringify(name.slice(0, 100)));
  return (
    quotedNames.join(', ') +
    (names.length > MAX_USER_NAMES_SHOWN ? ` and ${names.length - MAX_USER_NAMES_SHOWN} more` : '')
  );
}
