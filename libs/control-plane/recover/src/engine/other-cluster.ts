import { hash } from 'node:crypto';
import { containsAnyRowFingerprint } from '@etcd-kloset/inspect';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type KnownMember, readSnapshotMembers } from '@etcd-kloset/restore';
import { RecoverError } from '../errors.ts';
import { type AttachedFiles } from './attached-files.ts';
import { type MemberHost } from './inspect-members.ts';
import { type Session } from './session.ts';

/**
 * Whether the hosts belong to a cluster that shares no member, certificate authority or data with the snapshot. A host
 * belongs to a cluster if it has data or a certificate authority.
 */
export async function isBackupOfAnotherCluster(
  { signal }: Pick<Session, 'signal'>,
  allHosts: readonly MemberHost[],
  snapshot: OpenedSnapshot,
  attachedFiles: Pick<AttachedFiles, 'readHostFiles'>,
): Promise<boolean> {
  const hostsWithDataOrCa = allHosts.filter(
    ({ newHost, kubernetes, state: { data } }) =>
      newHost === undefined &&
      ((typeof data !== 'string' && data.oldestRows.length > 0) ||
        Object.keys(kubernetes.authorities).length > 0),
  );
  if (hostsWithDataOrCa.length === 0) return false;
  const { members } = snapshot.summary.etcd;
  const snapshotMembers = members.length > 0 ? members : await readSnapshotMembers(snapshot);
  const hostMembers = hostsWithDataOrCa.flatMap(
    ({ member, state: { data } }): Pick<KnownMember, 'name' | 'peerUrls'>[] => [
      member,
      ...(typeof data === 'string' ? [] : data.members),
    ],
  );
  const peerUrls = hostMembers.flatMap((member) => member.peerUrls);
  if (snapshotMembers.some((member) => member.peerUrls.some((url) => peerUrls.includes(url)))) return false;

  const oldestRowsOnHosts = hostsWithDataOrCa.flatMap(({ state: { data } }) =>
    typeof data === 'string' ? [] : data.oldestRows,
  );
  if (await containsAnyRowFingerprint(snapshot, oldestRowsOnHosts, signal)) return false;

  const attachedHostFiles = (await attachedFiles.readHostFiles('earlier'))?.files ?? [];
  const caHashMatchResults = hostsWithDataOrCa.flatMap(
    ({ kubernetes: { authorities: caHashesByFileName } }) =>
      attachedHostFiles
        .filter(({ name }) => name in caHashesByFileName)
        .map(({ name, bytes }) => caHashesByFileName[name] === hash('sha256', bytes)),
  );
  // Many clusters use the same member names, so names are compared only if the certificate authorities cannot be compared.
  if (caHashMatchResults.length > 0) return !caHashMatchResults.includes(true);
  return !snapshotMembers.some(
    ({ name }) => name !== '' && hostMembers.some((member) => member.name === name),
  );
}

/**
 * Refuses a host of another cluster among the hosts of the snapshot's cluster, unless `--other-cluster` confirms it. The
 * diagnosis would take its etcd for a member, and advise to join the others to it.
 *
 * @throws RecoverError `recover.other-cluster`
 */
export async function requireHostsOfOneCluster(
  session: Session,
  hosts: readonly MemberHost[],
  snapshot: OpenedSnapshot,
  attachedFiles: Pick<AttachedFiles, 'readHostFiles'>,
): Promise<void> {
  if (hosts.length === 1 || session.options.otherCluster === true) return;
  for (const host of hosts) {
    if (!(await isBackupOfAnotherCluster(session, [host], snapshot, attachedFiles))) continue;
    throw new RecoverError(
      'recover.other-cluster',
      `${host.name} probably belongs to another cluster: it shares no member, certificate authority or data with snapshot ${snapshot.summary.id} of ${snapshot.summary.cluster}`,
      {
        advice: `Nothing was changed. Remove ${host.name} from --ssh. To replace its data, add --other-cluster.`,
      },
    );
  }
}

/**
 * Refuses another cluster's backup, unless `--other-cluster` confirms it.
 *
 * @returns the warning for the plan
 * @throws RecoverError `recover.other-cluster`
 */
export function requireConsentToOtherCluster(
  { options, isLocal }: Session,
  { summary }: OpenedSnapshot,
): string {
  const memberNames = summary.etcd.members.map(({ name }) => name).filter((name) => name !== '');
  const otherClusterWarning =
    `this is probably another cluster's backup: snapshot ${summary.id} of ${summary.cluster}` +
    `${memberNames.length === 0 ? '' : ` (members ${memberNames.join(', ')})`} shares no member, certificate authority or data with ${isLocal ? 'this host' : 'these hosts'}`;
  if (options.otherCluster === true) return otherClusterWarning;
  throw new RecoverError('recover.other-cluster', otherClusterWarning, {
    advice: `Nothing was changed. Check --cluster, --store and the hosts. If you do mean ${summary.cluster}, add --other-cluster.`,
  });
}
