import { isKubernetesSnapshot, type OpenedSnapshot, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import {
  badMemberError,
  type InitialCluster,
  newClusterToken,
  parseInitialCluster,
  parsePeerUrls,
} from './initial-cluster.ts';
import { computeSafeBump } from '../compute-revision-bump.ts';
import { resolveTargetFolder, type TargetFolder, resolveWalFolder, type WalFolder } from './target-folder.ts';
import {
  compareMinors,
  type EtcdMinor,
  findRestoreTool,
  parseMinorVersion,
  formatMinorVersion,
  type RestoreTool,
} from './find-and-run-etcdutl.ts';
import { findReleasePrograms } from './release-programs.ts';

export interface DataDirOptions {
  readonly dataDir: string;
  /** The folder for the write-ahead log, if it has its own disk. Default: inside the data directory. */
  readonly walDir?: string | undefined;
  /** Path or name of etcdutl, or of an etcdctl of 3.4 or 3.5. Default: the one on PATH. */
  readonly etcdutl?: string | undefined;
  /** The member's name. Default: that of the member from which the snapshot was read. */
  readonly name?: string | undefined;
  /** `m1=http://…:2380,m2=…`. Default: only this member. */
  readonly initialCluster?: string | undefined;
  /** Must be the same for all members. Default: `generatedToken`, or else a new one from `newClusterToken`. */
  readonly initialClusterToken?: string | undefined;
  readonly generatedToken?: string | undefined;
  /** Default: the URLs of `name` in `initialCluster`, or else in the snapshot. */
  readonly initialAdvertisePeerUrls?: string | undefined;
  /** 0 disables the bump. Default: `computeSafeBump` for a Kubernetes snapshot, and no bump otherwise. */
  readonly bumpRevision?: number | undefined;
  /** The default bump raises the revision above this one: see `findRevisionToExceed`. */
  readonly highestRevision?: number | undefined;
  /** Default: true whenever the revision is bumped, because etcdutl requires both together. */
  readonly markCompacted?: boolean | undefined;
  /** The cluster version that the snapshot records, if the caller has read it with `readAlarmsAndAuthState`. */
  readonly clusterVersion?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A validated restore that has not written anything yet. */
export interface DataDirPlan {
  readonly dataDir: TargetFolder;
  readonly walDir: WalFolder | undefined;
  readonly tool: RestoreTool;
  readonly name: string;
  readonly initialCluster: InitialCluster;
  readonly initialClusterToken: string;
  readonly peerUrls: readonly string[];
  /** If 0, the revision is unchanged and nothing is marked as compacted. */
  readonly bumpRevision: number;
  readonly warnings: readonly string[];
  readonly notes: readonly string[];
}

/** The largest allowed revision bump. A revision is an int64, but JavaScript numbers are exact only up to this value. */
const MAX_BUMP = Number.MAX_SAFE_INTEGER;
const ETCD_DEFAULT_PEER_URL = 'http://localhost:2380';

/**
 * Validates the options on their own, before a snapshot is opened.
 *
 * @throws SnapshotOperationError `restore.bad-member`, `restore.bad-bump`
 */
export function checkDataDirOptions(options: Omit<DataDirOptions, 'dataDir'>): void {
  resolveMemberAndInitialCluster(options);
  resolveBump(options, false, 0);
}

/**
 * Checks that a snapshot can be restored into a data directory, and decides how.
 *
 * @throws SnapshotOperationError `restore.bad-member`, `restore.bad-bump` (invalid options),
 * `restore.data-dir-not-empty`, `restore.data-dir-failed`, `restore.no-etcdutl`, `restore.etcdutl-failed`,
 * `restore.etcdutl-too-old`
 */
export async function planDataDirRestore(
  { summary }: Pick<OpenedSnapshot, 'summary'>,
  options: DataDirOptions,
): Promise<DataDirPlan> {
  const etcdutlSettings = resolveRestoreOptions({ summary }, options);
  const version = options.clusterVersion ?? summary.etcd.version ?? summary.etcd.storageVersion;
  const etcdutl = options.etcdutl ?? (await findReleasePrograms(version)).etcdutl;
  const { dataDir, walDir, tool } = await findFoldersAndTool({ ...options, etcdutl });
  requireCompatibleTool(summary, options.clusterVersion, tool);
  return {
    dataDir,
    walDir,
    tool,
    ...etcdutlSettings,
    ...collectDataDirNotices(summary, options, etcdutlSettings, tool),
  };
}

/** What `etcdutl` needs to make a data directory from a file. */
export type FileRestorePlan = Omit<DataDirPlan, 'warnings' | 'notes'>;

/** As {@link planDataDirRestore}, for a database file that does not come from a store. The caller decides the token and the bump. */
export async function planFileRestore(
  options: DataDirOptions & Pick<RestoreChoices, 'initialClusterToken' | 'bumpRevision'>,
): Promise<FileRestorePlan> {
  const { initialClusterToken, bumpRevision } = options;
  const foldersAndTool = await findFoldersAndTool(options);
  return { ...foldersAndTool, ...resolveMemberAndInitialCluster(options), initialClusterToken, bumpRevision };
}

async function findFoldersAndTool(
  options: DataDirOptions,
): Promise<Pick<DataDirPlan, 'dataDir' | 'walDir' | 'tool'>> {
  const dataDir = await resolveTargetFolder(options.dataDir, 'data directory', options.walDir);
  const walDir = options.walDir === undefined ? undefined : await resolveWalFolder(options.walDir, dataDir);
  return { dataDir, walDir, tool: await findRestoreTool(options.etcdutl, options.signal) };
}

/**
 * From this release on, etcd refuses to start if the cluster version in the database is newer than its own.
 */
const READS_CLUSTER_VERSION: EtcdMinor = { major: 3, minor: 6 };

/** @throws SnapshotOperationError `restore.etcdutl-too-old` */
export function requireCompatibleTool(
  { etcd }: Summary,
  clusterVersion: string | undefined,
  { program, version, path: toolPath }: RestoreTool,
): void {
  const snapshotEtcdVersion =
    parseMinorVersion(clusterVersion) ??
    parseMinorVersion(etcd.version) ??
    parseMinorVersion(etcd.storageVersion);
  const toolVersion = parseMinorVersion(version)!;
  if (snapshotEtcdVersion === undefined || compareMinors(snapshotEtcdVersion, toolVersion) <= 0) return;
  if (compareMinors(toolVersion, READS_CLUSTER_VERSION) < 0) return;
  throw new SnapshotOperationError(
    'restore.etcdutl-too-old',
    `the snapshot is from etcd ${formatMinorVersion(snapshotEtcdVersion)}, but ${program} ${version} (${toolPath}) is older: etcd ${formatMinorVersion(toolVersion)} ` +
      'does not start on the data of a newer release',
    {
      advice: `Use etcdutl and etcd ${formatMinorVersion(snapshotEtcdVersion)}, and specify that etcdutl with --etcdutl.`,
    },
  );
}

/**
 * The settings that are passed to etcdutl. Its defaults are made explicit wherever they would contradict an
 * option.
 */
export type RestoreChoices = Pick<
  DataDirPlan,
  'name' | 'initialCluster' | 'initialClusterToken' | 'peerUrls' | 'bumpRevision'
>;

/** @throws SnapshotOperationError `restore.bad-member`, `restore.bad-bump` */
export function resolveRestoreOptions(
  { summary }: Pick<OpenedSnapshot, 'summary'>,
  options: Omit<DataDirOptions, 'dataDir'>,
): RestoreChoices {
  return {
    ...resolveMemberAndInitialCluster(options, findRecordedMember(summary, options)),
    initialClusterToken: options.initialClusterToken ?? options.generatedToken ?? newClusterToken(summary.id),
    bumpRevision: resolveRevisionBump(summary, options),
  };
}

/** @throws SnapshotOperationError `restore.bad-bump` */
export function resolveRevisionBump(summary: Summary, options: Omit<DataDirOptions, 'dataDir'>): number {
  return resolveBump(options, isKubernetesSnapshot(summary), summary.revision);
}

type RecordedMember = Summary['etcd']['members'][number];

/** Finds the member of the snapshot that the options name. Without a name or URLs, that is the one that was backed up. */
function findRecordedMember(
  { etcd }: Pick<Summary, 'etcd'>,
  { name, initialAdvertisePeerUrls }: Pick<DataDirOptions, 'name' | 'initialAdvertisePeerUrls'>,
): RecordedMember | undefined {
  const members = etcd.members.filter((member) => member.name !== '' && member.peerUrls.length > 0);
  if (name !== undefined) return members.find((member) => member.name === name);
  if (initialAdvertisePeerUrls !== undefined)
    return members.find(({ peerUrls }) => peerUrls.includes(parsePeerUrls(initialAdvertisePeerUrls)[0]!));
  return members.find(({ id }) => id === etcd.memberId) ?? members.find(({ learner }) => !learner);
}

function resolveMemberAndInitialCluster(
  options: Omit<DataDirOptions, 'dataDir'>,
  recordedMember?: RecordedMember,
): Pick<RestoreChoices, 'name' | 'initialCluster' | 'peerUrls'> {
  const { name } = options;
  const peerUrls =
    options.initialAdvertisePeerUrls === undefined
      ? undefined
      : parsePeerUrls(options.initialAdvertisePeerUrls);
  if (options.initialCluster === undefined) {
    const onlyName = name ?? recordedMember?.name ?? 'default';
    const urls = peerUrls ?? recordedMember?.peerUrls ?? [ETCD_DEFAULT_PEER_URL];
    return { name: onlyName, initialCluster: new Map([[onlyName, urls]]), peerUrls: urls };
  }
  const initialCluster = parseInitialCluster(options.initialCluster);
  if (name === undefined && initialCluster.size > 1) {
    const memberNamesText = [...initialCluster.keys()].join(', ');
    throw badMemberError(
      `--initial-cluster has several members: use --name to say which one this is (${memberNamesText})`,
    );
  }
  const memberName = name ?? [...initialCluster.keys()][0]!;
  const urls = initialCluster.get(memberName);
  if (urls === undefined)
    throw badMemberError(`there is no ${JSON.stringify(memberName)} in --initial-cluster`);
  if (peerUrls !== undefined && [...peerUrls].sort().join() !== [...urls].sort().join()) {
    throw badMemberError(
      `--initial-advertise-peer-urls is ${peerUrls.join(',')}, but --initial-cluster has ${urls.join(',')} for ${memberName}`,
    );
  }
  return { name: memberName, initialCluster, peerUrls: urls };
}

function resolveBump(
  { bumpRevision, markCompacted, highestRevision = 0 }: Omit<DataDirOptions, 'dataDir'>,
  isKubernetes: boolean,
  revision: number,
): number {
  if (bumpRevision !== undefined && (!Number.isSafeInteger(bumpRevision) || bumpRevision < 0)) {
    throw badBumpError(`--bump-revision must be a whole number from 0 to ${MAX_BUMP}`);
  }
  if (bumpRevision !== undefined && bumpRevision > 0 && markCompacted === false) {
    throw badBumpError(
      'the revision cannot be bumped without marking it compacted: etcdutl requires both together',
    );
  }
  if (bumpRevision === 0 && markCompacted === true) {
    throw badBumpError(
      'the revision cannot be marked compacted without bumping it: etcdutl requires both together',
    );
  }
  if (bumpRevision !== undefined) return bumpRevision;
  return (markCompacted ?? isKubernetes) ? computeSafeBump(revision, highestRevision) : 0;
}

function badBumpError(message: string): SnapshotOperationError {
  return new SnapshotOperationError('restore.bad-bump', message, {
    advice: 'Pass --bump-revision N for both, or --bump-revision 0 for neither.',
  });
}

type Summary = OpenedSnapshot['summary'];

/** Collects the warnings and notes that the user should see before the data directory is created. */
export function collectDataDirNotices(
  summary: Summary,
  options: Omit<DataDirOptions, 'dataDir'>,
  choices: RestoreChoices,
  tool: RestoreTool,
): Pick<DataDirPlan, 'warnings' | 'notes'> {
  return {
    warnings: [
      ...listSingleMemberWarnings(summary, options),
      ...listUnknownPeerUrlWarnings(summary, options),
      ...listGeneratedTokenWarnings(options, choices),
      ...listToolTooOldWarnings(summary, tool),
    ],
    notes: [
      ...listBumpNotes(options, choices.bumpRevision),
      ...listToolNewerThanSnapshotNotes(summary, tool),
      ...listEtcdctl34StaleMemberNotes(tool),
    ],
  };
}

/**
 * Warns if the token of a multi-member cluster was generated, because members that are restored with different tokens
 * form separate clusters that reject each other.
 */
function listGeneratedTokenWarnings(
  { initialClusterToken }: Omit<DataDirOptions, 'dataDir'>,
  choices: RestoreChoices,
): string[] {
  if (initialClusterToken !== undefined || choices.initialCluster.size < 2) return [];
  return [
    `this restore starts a new cluster with the token ${choices.initialClusterToken}: all other members need the same token. If another ` +
      'member was restored before this one, use the command that its restore printed, or pass its --initial-cluster-token (shown in the ' +
      'output of that restore). Members with different tokens reject each other',
  ];
}

function listBumpNotes(options: Omit<DataDirOptions, 'dataDir'>, bump: number): string[] {
  if (bump === 0)
    return [
      'the revision is not bumped, as requested: restart every client that watches, or it will keep using its stale cache',
    ];
  if (options.bumpRevision !== undefined) return [];
  return [
    `the revision goes up by ${bump.toLocaleString('en')} and all earlier revisions are marked compacted, ` +
      'so that clients that watch read everything again (--bump-revision 0 disables this)',
    'a restore creates a new cluster. To replace one member of a running cluster, use `etcdctl member remove`, ' +
      '`etcdctl member add` and an empty data directory instead',
  ];
}

/**
 * Warns if a snapshot of a multi-member cluster is restored without --initial-cluster, because each restored member
 * would form a separate cluster.
 */
export function listSingleMemberWarnings(
  { etcd }: Pick<Summary, 'etcd'>,
  { initialCluster }: Pick<DataDirOptions, 'initialCluster'>,
): string[] {
  const voterCount = etcd.members.filter(({ learner }) => !learner).length;
  if (voterCount < 2 || initialCluster !== undefined) return [];
  return [
    `the cluster had ${voterCount} voting members, but this restore creates a cluster of one. For more members, list all of them in ` +
      '--initial-cluster and restore each from this snapshot, or add them later with `etcdctl member add`',
  ];
}

/** Warns if the peer URL is etcd's default, because a cluster stops when a second member cannot reach the first. */
function listUnknownPeerUrlWarnings(summary: Summary, options: Omit<DataDirOptions, 'dataDir'>): string[] {
  const isKnown =
    options.initialCluster ?? options.initialAdvertisePeerUrls ?? findRecordedMember(summary, options);
  if (isKnown !== undefined) return [];
  const member = options.name === undefined ? 'for the new cluster' : JSON.stringify(options.name);
  return [
    `the snapshot has no member ${member}, so its peer URL is ${ETCD_DEFAULT_PEER_URL}, which no other host can reach. ` +
      'Before you add a member, correct the URL with `etcdctl member update`, or restore with --initial-advertise-peer-urls',
  ];
}

/** The etcd release that wrote the snapshot. It may be unknown for an imported file. */
function getSourceEtcdVersion({ etcd }: Summary) {
  return parseMinorVersion(etcd.version) ?? parseMinorVersion(etcd.storageVersion);
}

function listToolTooOldWarnings(summary: Summary, { program, version }: RestoreTool): string[] {
  const snapshotEtcdVersion = getSourceEtcdVersion(summary);
  const toolVersion = parseMinorVersion(version)!;
  if (snapshotEtcdVersion === undefined || compareMinors(snapshotEtcdVersion, toolVersion) <= 0) return [];
  return [
    `the snapshot is from etcd ${formatMinorVersion(snapshotEtcdVersion)}, newer than this ${program} (${version}), which may not fully ` +
      `support it: use etcdutl ${formatMinorVersion(snapshotEtcdVersion)}`,
  ];
}

function listToolNewerThanSnapshotNotes(summary: Summary, { program, version }: RestoreTool): string[] {
  const snapshotEtcdVersion = getSourceEtcdVersion(summary);
  const toolVersion = parseMinorVersion(version)!;
  if (snapshotEtcdVersion === undefined || compareMinors(snapshotEtcdVersion, toolVersion) >= 0) return [];
  return [
    `the snapshot is from etcd ${formatMinorVersion(snapshotEtcdVersion)}, but this ${program} is ${version}: start etcd ${formatMinorVersion(toolVersion)} on the result, ` +
      `or restore with ${snapshotEtcdVersion.minor <= 4 ? 'etcdctl' : 'etcdutl'} ${formatMinorVersion(snapshotEtcdVersion)} for etcd ${formatMinorVersion(snapshotEtcdVersion)}`,
  ];
}

/**
 * Returns an upgrade note if the restore uses etcdctl 3.4, which leaves old members in the database. etcd 3.6 reads its
 * membership from the database. Running etcd 3.5.26 or a later 3.5 release first fixes the problem.
 */
function listEtcdctl34StaleMemberNotes({ program, version }: RestoreTool): string[] {
  if (program !== 'etcdctl' || parseMinorVersion(version)?.minor !== 4) return [];
  return [
    `etcdctl ${version} leaves the members of the old cluster in the database. Before you upgrade to etcd 3.6, run 3.5.26 or later of the 3.5 ` +
      'series, or the old members will reappear',
  ];
}
