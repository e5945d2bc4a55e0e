import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type Store } from '@etcd-kloset/kloset';
import { describeStore, formatRecoverySheet } from '@etcd-kloset/restore';
import { labelFromFileName } from '../store/new-owners.ts';
import { type Session } from './hosts.ts';
import { listMembersNotAmongHosts, type Plan } from './plan.ts';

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
  const file = path.resolve(
    `${labelFromFileName(`recovery-sheet-${cluster!.replaceAll('/', '-')}.txt`)}.txt`,
  );
  await writeFile(file, `${sheet}\n`);
  return file;
}
