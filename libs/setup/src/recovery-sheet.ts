import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type Store } from '@etcd-kloset/kloset';
import { describeStore, formatRecoverySheet } from '@etcd-kloset/restore';
import { listMembersNotAmongHosts, type Plan } from './plan.ts';
import { type Session } from './session.ts';

/**
 * Writes the recovery sheet into the current folder. It names all members, including those that this run leaves out.
 *
 * @returns the path of the file
 */
export async function writeRecoverySheet(
  { options }: Session,
  { hosts, cluster }: Plan,
  store: Store,
): Promise<string> {
  const members = hosts.map(({ member }) => member);
  const sshDestinations = options.ssh.length > 0 ? options.ssh : [members[0]!.name];
  const sheet = formatRecoverySheet(await describeStore(store), cluster!, [
    ...sshDestinations,
    ...listMembersNotAmongHosts(members),
  ]);
  const name = `recovery-sheet-${cluster!.toLowerCase().replace(/[^a-z0-9._-]+/g, '-')}`;
  const file = path.resolve(`${name.slice(0, 63)}.txt`);
  await writeFile(file, `${sheet}\n`);
  return file;
}
