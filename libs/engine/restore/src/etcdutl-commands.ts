import { type OpenedSnapshot, formatShellCommand } from '@etcd-kloset/snapshot-io';
import { type InitialCluster } from './data-dir/initial-cluster.ts';
import { buildEtcdutlRestoreArguments } from './data-dir/restore-to-data-dir.ts';
import { resolveRevisionBump } from './data-dir/plan-data-dir.ts';

interface FileCommandOptions {
  /** The path of the snapshot file in the command. */
  readonly file: string;
  /** Shared by all members of the new cluster: see `newClusterToken`. */
  readonly token: string;
  /** The revision bump in the command. By default only Kubernetes gets one. */
  readonly bumpRevision?: number | undefined;
}

/** The command that creates the data directory of one member. */
interface MemberCommand {
  /** Undefined if the command has placeholders and applies to any member. */
  readonly name: string | undefined;
  readonly command: string;
}

/** Placeholders for a member's name and peer URL. */
const PLACEHOLDER_MEMBER = { name: 'NAME', url: 'https://HOST:2380' };
/**
 * The data directory in the printed commands. It is not that of a running etcd, because `etcdutl` rejects a folder that
 * is not empty.
 */
const DATA_DIR = '/var/lib/etcd-restored';

/**
 * Builds the complete `etcdutl snapshot restore` command for each member that the cluster had. All members
 * use the same file, token and bump, with their own name and URLs. If the record does not fully describe the
 * members, it returns one command with placeholders, which etcdutl rejects until they are filled in.
 */
export function buildEtcdutlCommands(
  snapshot: Pick<OpenedSnapshot, 'summary' | 'keySubset'>,
  options: FileCommandOptions,
): MemberCommand[] {
  const members = findInitialClusterOfSnapshot(snapshot);
  if (members === undefined) return [buildGenericEtcdutlCommand(snapshot, options)];
  return [...members].map(([name, peerUrls]) => ({
    name,
    command: formatMemberCommand(snapshot, options, { name, peerUrls, initialCluster: members }),
  }));
}

/**
 * Like {@link buildEtcdutlCommands}, but returns one command. With several members it has placeholders for the name
 * and URL.
 */
export function buildGenericEtcdutlCommand(
  snapshot: Pick<OpenedSnapshot, 'summary' | 'keySubset'>,
  options: FileCommandOptions,
): MemberCommand {
  const members = findInitialClusterOfSnapshot(snapshot);
  if (members?.size === 1) return buildEtcdutlCommands(snapshot, options)[0]!;
  const initialCluster = members ?? new Map([[PLACEHOLDER_MEMBER.name, [PLACEHOLDER_MEMBER.url]]]);
  return {
    name: undefined,
    command: formatMemberCommand(snapshot, options, {
      name: PLACEHOLDER_MEMBER.name,
      peerUrls: [PLACEHOLDER_MEMBER.url],
      initialCluster,
    }),
  };
}

function formatMemberCommand(
  snapshot: Pick<OpenedSnapshot, 'summary' | 'keySubset'>,
  { file, token: clusterToken, bumpRevision = resolveRevisionBump(snapshot.summary, {}) }: FileCommandOptions,
  member: { name: string; peerUrls: readonly string[]; initialCluster: InitialCluster },
): string {
  // etcd 3.4 has no etcdutl, and restores with etcdctl.
  const tool = /^3\.[0-4]\./.test(snapshot.summary.etcd.version ?? '') ? 'etcdctl' : 'etcdutl';
  const etcdutlSettings = { ...member, initialClusterToken: clusterToken, bumpRevision };
  return formatShellCommand([tool, ...buildEtcdutlRestoreArguments(etcdutlSettings, file, DATA_DIR)]);
}

/** Returns the peer URLs of the voters by name, or undefined if any voter's name or URLs are unknown. */
function findInitialClusterOfSnapshot({
  summary,
  keySubset,
}: Pick<OpenedSnapshot, 'summary' | 'keySubset'>): InitialCluster | undefined {
  // A restore of one prefix goes to a new cluster, because the original members keep serving the other keys.
  if (keySubset !== undefined) return undefined;
  const voters = summary.etcd.members
    .filter(({ learner }) => !learner)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const members = new Map(voters.map(({ name, peerUrls }) => [name, peerUrls]));
  const areVoterNamesAndUrlsKnown =
    members.size === voters.length &&
    voters.every(({ name, peerUrls }) => name !== '' && peerUrls.length > 0);
  return voters.length > 0 && areVoterNamesAndUrlsKnown ? members : undefined;
}
