/* Checks that the hosts can take part in a new recovery, and that those which do not are stopped. */
import { tmpdir } from 'node:os';
import { formatBytes } from '@etcd-kloset/errors';
import {
  type InitialCluster,
  type KnownMember,
  readAlarmsAndAuthState,
  requireCompatibleTool,
  type RestoreTool,
} from '@etcd-kloset/restore';
import { type RestorePlan } from '@etcd-kloset/restore-plan';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { RecoverError } from '../errors.ts';
import { type createSharedJournalFields } from '../host/journal.ts';
import { formatMemberName } from '../host/members.ts';
import { estimateRestoredDatabaseBytes, measureFreeBytes } from '../host/preconditions.ts';
import { runOnAll } from '../run-on-all.ts';
import { type AttachedFiles } from './attached-files.ts';
import {
  listExcludedMembers,
  mayHaveOldData,
  type OldMembers,
  requireExcludedMembersStopped,
} from './choose-members.ts';
import { type Hosts, requireConsentToExcludeHosts } from './hosts.ts';
import { type MemberHost } from './inspect-members.ts';
import { type Participant } from './participants.ts';
import { planRestoreToolInstallation } from './provide-tools.ts';
import { type Session } from './session.ts';
import { planReplacedFiles } from './upgrade-rollback.ts';

/** Checks that every host has the space and the programs for the recovery, and gives each its journal. */
export async function checkHostsAndCreateParticipants(
  session: Session,
  hosts: readonly MemberHost[],
  point: RestorePlan | undefined,
  attachedFiles: AttachedFiles,
  sharedFields: ReturnType<typeof createSharedJournalFields>,
): Promise<Participant[]> {
  const dataBytesPerHost = hosts.map(({ state: { data } }) => (typeof data === 'string' ? 0 : data.bytes));
  const expectedDatabaseBytes =
    point === undefined
      ? Math.max(...dataBytesPerHost)
      : estimateRestoredDatabaseBytes(point.snapshot.summary);
  await runOnAll(session, hosts, ({ operations, member }) =>
    operations.requireSpace({ member, bytes: expectedDatabaseBytes }),
  );
  const etcdVersion = point?.snapshot.summary.etcd.version ?? hosts[0]!.member.version;
  const toolInstallersPerHost = await planRestoreToolInstallation(
    session,
    hosts,
    etcdVersion,
    point && (await createToolVersionCheck(point.snapshot)),
  );
  return runOnAll(session, hosts, async ({ name, operations, member, newHost }, at): Promise<Participant> => {
    const replacesManifests = sharedFields.choices.restoresManifests === true && newHost === undefined;
    const hostJournalFields = replacesManifests
      ? await planReplacedFiles(member, attachedFiles)
      : { host: member };
    // The programs get their paths when they are installed, which is before the journal is first written.
    const journal = {
      ...sharedFields,
      ...hostJournalFields,
      ...(newHost && { newHost, replacedFiles: newHost.etcdUnit?.packageFiles }),
      tools: { restore: '', etcd: undefined },
    };
    return { name, operations, journal, hasJournal: false, installTools: toolInstallersPerHost[at] };
  });
}

/** Requires space on this machine for the copy of a member's database that SSH brings, and for a temporary store. */
export async function requireTemporarySpace(
  { isLocal }: Session,
  { state: { data } }: MemberHost,
  usesTemporaryStore: boolean,
): Promise<void> {
  const neededBytes =
    typeof data === 'string' ? 0 : data.bytes * (Number(!isLocal) + Number(usesTemporaryStore));
  const freeBytes = await measureFreeBytes(tmpdir());
  if (freeBytes >= neededBytes) return;
  throw new RecoverError(
    'recover.host-failed',
    `${tmpdir()} on this machine has ${formatBytes(freeBytes)} free, but the member's data needs ${formatBytes(neededBytes)}`,
    { advice: 'Nothing was changed. Set TMPDIR to a folder with more space.' },
  );
}

/** Returns a function that throws if a program is too old for the snapshot. */
export async function createToolVersionCheck(snapshot: OpenedSnapshot): Promise<(tool: RestoreTool) => void> {
  const { clusterVersion } = await readAlarmsAndAuthState(snapshot);
  return (tool) => requireCompatibleTool(snapshot.summary, clusterVersion, tool);
}

export async function requireAllHostsOrConsent(
  session: Session,
  participants: readonly Participant[],
  { all: allOldMembers, latestMembership }: OldMembers,
  members: InitialCluster,
  unreachable: Hosts['unreachable'],
): Promise<void> {
  const firstParticipant = participants[0]!;
  const listExcluded = (oldMembers: readonly KnownMember[]) =>
    listExcludedMembers(oldMembers, members, firstParticipant.journal.host);
  // A blank host can have the name of an old member that still runs at another address.
  const plannedUrls = [...members.values()].flat();
  const replacedMembers = allOldMembers.filter(
    ({ name, peerUrls }) =>
      participants.some(({ journal }) => journal.newHost?.name === name) &&
      !peerUrls.some((url) => plannedUrls.includes(url)),
  );
  const unconfirmed = await requireExcludedMembersStopped(
    firstParticipant,
    [...listExcluded(allOldMembers.filter(mayHaveOldData)), ...replacedMembers],
    unreachable,
  );
  for (const { name, reason } of unconfirmed)
    session.report.warn(`it is unknown whether etcd is stopped on ${name}: ${reason}`);
  const excludedVoterNames = listExcluded(latestMembership.filter(({ learner }) => !learner))
    .map(formatMemberName)
    .sort();
  requireConsentToExcludeHosts(
    session,
    excludedVoterNames.length > 0
      ? excludedVoterNames
      : [...new Set([...unreachable, ...unconfirmed].map(({ name }) => name))],
  );
}
