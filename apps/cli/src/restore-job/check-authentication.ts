import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { type EtcdConnection } from '@etcd-kloset/etcd';
import { type FillVolumeTask } from '@etcd-kloset/kubernetes';
import { isConnectionSettingsError } from '@etcd-kloset/recover';
import {
  type AuthState,
  matchesLiveAuthRevision,
  isAuthOrPermissionError,
  readFileAuthState,
  readLiveAuthState,
} from '@etcd-kloset/restore';
import { compare } from 'bcryptjs';
import { CliError } from '../cli-error.ts';

const WHERE_TO_SET_CREDENTIALS = 'in into.tls and into.auth of a new RestoreRun.';

/**
 * Compares the authentication state in the downloaded database with that of the live cluster, and with the credentials
 * that will verify the restored cluster. The Job runs next to etcd, so this also protects a destination that the API
 * cannot reach. An etcd that is down is no reason to stop.
 *
 * @throws CliError `restore-job.no-access`, `restore-job.other-users`
 */
export async function requireCompatibleRestoredAuth(
  file: string,
  connection: EtcdConnection,
  users: FillVolumeTask['users'],
): Promise<void> {
  const [restoredAuthState, liveAuthState] = [
    await readFileAuthState(file),
    await readLiveAuthState(connection),
  ];
  const liveAuthError = 'error' in liveAuthState ? liveAuthState.error : undefined;
  // A certificate error fails the Job now, because it would recur after the restore. A rejected user does not fail the
  // Job, because the restored cluster may have different users.
  if (
    liveAuthError !== undefined &&
    !isAuthOrPermissionError(liveAuthError) &&
    isConnectionSettingsError(liveAuthError)
  ) {
    throw new CliError('restore-job.no-access', liveAuthError.message, {
      advice: `Give credentials that this etcd accepts ${WHERE_TO_SET_CREDENTIALS}`,
      cause: liveAuthError,
    });
  }
  if (liveAuthState.status === 'enabled' && !restoredAuthState.enabled && users !== 'none') {
    throw new CliError('restore-job.other-users', 'the restore would turn etcd’s authentication off', {
      advice:
        'Back this etcd up with a BackupTarget, so that its users can be kept. To turn authentication off, set into.users to None.',
    });
  }
  if (restoredAuthState.enabled) await requireCredentialsWithRootRole(restoredAuthState, connection);
  if (
    liveAuthState.status === 'enabled' &&
    users === 'current' &&
    !matchesLiveAuthRevision(restoredAuthState, liveAuthState)
  ) {
    throw new CliError(
      'restore-job.other-users',
      'etcd’s users, roles or passwords have changed since its last backup',
      {
        advice:
          'Create a new RestoreRun while a BackupTarget backs this etcd up, or set into.users to Snapshot.',
      },
    );
  }
}

/** Requires credentials with the role `root`, because etcd lets only that role read the hashes that verify the cluster. */
async function requireCredentialsWithRootRole(
  { users }: AuthState,
  { auth, tls }: EtcdConnection,
): Promise<void> {
  const userName = auth?.user ?? (await readCommonName(tls?.certFile));
  const user = users.find((each) => each.name === userName);
  const noAccessError = (reason: string): CliError =>
    new CliError('restore-job.no-access', `the restored etcd would reject the run’s credentials: ${reason}`, {
      advice: `Give credentials of a user with the role root, as they were at the snapshot in the plan’s line Users, ${WHERE_TO_SET_CREDENTIALS}`,
    });
  if (userName === undefined) throw noAccessError('authentication is enabled, and no user is given');
  if (user?.roles.includes('root') !== true)
    throw noAccessError(`it has no user ${JSON.stringify(userName)} with the role root`);
  if (auth !== undefined && !(await compare(auth.password, user.passwordHash)))
    throw noAccessError(`the user ${JSON.stringify(userName)} has another password`);
}

async function readCommonName(certFile: string | undefined): Promise<string | undefined> {
  if (certFile === undefined) return undefined;
  const { subject } = new X509Certificate(await readFile(certFile)).toLegacyObject();
  return [subject.CN].flat().at(-1);
}
