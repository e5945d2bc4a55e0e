import { type RunResult } from '../run.ts';

export interface EtcdUser {
  readonly name: string;
  readonly password: string;
}

/** A user with all permissions. */
export const ROOT: EtcdUser = { name: 'root', password: 'the-root-password' };

/** A user who can only read and write keys under `/app/`. */
export const READER: EtcdUser = { name: 'reader', password: 'the-reader-password' };

/** Creates both users and enables authentication. `etcdctl` runs one command against the cluster. */
export async function createUsersAndEnableAuth(
  etcdctl: (args: string[]) => Promise<RunResult>,
): Promise<void> {
  await etcdctl(['user', 'add', `${ROOT.name}:${ROOT.password}`]);
  await etcdctl(['user', 'grant-role', ROOT.name, 'root']);
  await etcdctl(['user', 'add', `${READER.name}:${READER.password}`]);
  await etcdctl(['role', 'add', 'app']);
  await etcdctl(['role', 'grant-permission', 'app', 'readwrite', '/app/', '--prefix']);
  await etcdctl(['user', 'grant-role', READER.name, 'app']);
  await etcdctl(['auth', 'enable']);
}
