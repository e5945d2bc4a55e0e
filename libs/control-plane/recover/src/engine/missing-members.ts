/* Names the members that `--ssh` lacks. A remembered list of hosts is outdated once a host has been replaced. */
import { findNamedSnapshot } from '@etcd-kloset/catalog';
import { formatNameList, isKlosetError, suggestCommand } from '@etcd-kloset/errors';
import { readSummary } from '@etcd-kloset/kloset';
import { type KnownMember } from '@etcd-kloset/restore';
import { RecoverError } from '../errors.ts';
import { isSameMember } from '../host/members.ts';
import { parsePeerAddress } from '../host/probe-peer-ports.ts';
import { type Host } from './hosts.ts';
import { type Session, withOpenStore } from './session.ts';

/**
 * @param members the last known members of the cluster
 * @param hosts the hosts that were reached. Any other is recognised only by its ssh destination
 * @returns undefined if `--ssh` names every voter
 */
export function describeMissingMembers(
  { options, repeatedOptions }: Pick<Session, 'options' | 'repeatedOptions'>,
  members: readonly KnownMember[],
  hosts: readonly Pick<Host, 'name' | 'member' | 'role'>[],
): string | undefined {
  const voters = members.filter(
    ({ learner, name, peerUrls }) => !learner && name !== '' && peerUrls.length > 0,
  );
  const leadsTo = (destination: string, voter: KnownMember): boolean => {
    const member = hosts.find(({ name }) => name === destination)?.member;
    if (member !== undefined) return isSameMember(member, voter);
    const hostName = destination.replace(/^.*@/, '');
    return (
      hostName === parsePeerAddress(voter.peerUrls) ||
      `${hostName}.`.startsWith(`${voter.name}.`) ||
      voter.name.startsWith(`${hostName}.`)
    );
  };
  const missing = voters.filter((voter) => !options.ssh.some((destination) => leadsTo(destination, voter)));
  if (missing.length === 0) return undefined;
  // A host that can take part stays, even if it is no member yet.
  const kept = options.ssh.filter(
    (destination) =>
      hosts.some(({ name, role }) => name === destination && ['member', 'blank'].includes(role)) ||
      voters.some((voter) => leadsTo(destination, voter)),
  );
  const user = /^.*@/.exec(options.ssh[0]!)?.[0] ?? '';
  const usesAddresses = options.ssh.some((destination) => /(^|@)[\d.]+$|:/.test(destination));
  const added = missing.map(
    ({ name, peerUrls }) => user + (usesAddresses ? parsePeerAddress(peerUrls) : name),
  );
  const names = formatNameList(
    missing.map(({ name, peerUrls }) => `${name} (${parsePeerAddress(peerUrls)})`),
  );
  const command = suggestCommand('recover', [], { ...repeatedOptions, ssh: [...kept, ...added].join(',') });
  return `--ssh lacks the ${missing.length === 1 ? 'member' : 'members'} ${names}. Unless ${missing.length === 1 ? 'that host is' : 'those hosts are'} lost, run: ${command}`;
}

/** If the hosts of `--ssh` are unreachable or have no member, adds the members of the last backup to the error's advice. */
export async function addMissingMembers(
  session: Session,
  hosts: readonly Host[],
  error: unknown,
): Promise<unknown> {
  const { options } = session;
  const isNewRecovery =
    !session.isLocal &&
    options.rehearse !== true &&
    options.undo !== true &&
    options.check !== true &&
    options.rejoin.length === 0;
  const isAboutHosts =
    error instanceof RecoverError && ['recover.unreachable', 'recover.no-member'].includes(error.code);
  if (!isNewRecovery || !isAboutHosts || options.store === undefined) return error;
  const members = await withOpenStore(session, async ({ requireStore }) => {
    const { store, ring } = requireStore();
    const { cluster, id } = await findNamedSnapshot(store, ring, 'latest', options.cluster);
    return (await readSummary(cluster, id)).etcd.members;
  }).catch((storeError: unknown) => {
    // The operator needs the error about the hosts first.
    if (!isKlosetError(storeError)) throw storeError;
    return [];
  });
  const remark = describeMissingMembers(session, members, hosts);
  if (remark === undefined) return error;
  return new RecoverError(error.code, error.message, {
    advice: [error.advice ?? [], remark].flat().join('\n'),
    context: error.context,
  });
}
