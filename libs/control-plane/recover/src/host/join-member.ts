/* The steps of `recover --rejoin` that run on a host: on a member of the cluster, and on the host that returns. */
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { type EtcdClient, EtcdError, type Member } from '@etcd-kloset/etcd';
import { type HostFiles, resolveHostPath } from '@etcd-kloset/hosts';
import { chownContents, formatInitialCluster, removeTree } from '@etcd-kloset/restore';
import { pollUntil } from '@etcd-kloset/timing';
import { RecoverError } from '../errors.ts';
import { type HostContext } from '../host-context.ts';
import { STATE_FOLDER } from '../host-folders.ts';
import { connectToMemberOrReturnError, isConnectionSettingsError } from './member-connection.ts';
import { stopEtcdAndControlPlane } from './host-control.ts';
import { writeStateFile } from './journal.ts';
import {
  listDataAndWalFolders,
  withDataInSubfolder,
  moveEtcdFilesIntoSubfolder,
  moveEtcdFilesOutOfSubfolder,
  getRecoveryFolderNames,
  type RecoverableMember,
} from './member-folders.ts';
import { isSameMember } from './members.ts';
import { runEtcdUntilReady } from './run-etcd.ts';

/** The progress of a returning host. Its file exists only while the host is joining. */
export interface JoinState {
  /** The suffix of the folder that keeps the old data. */
  readonly id: string;
  readonly host: RecoverableMember;
  /** The etcd program that fetches the data. */
  readonly etcd: string;
  /** The id of the cluster that the host joins. */
  readonly clusterId: string;
  readonly stage: 'stopping' | 'emptied' | 'fetched';
}

const STATE_FILE = 'rejoin.json';

export function readJoinState({ root }: HostFiles): JoinState | undefined {
  const file = path.join(root, STATE_FOLDER, STATE_FILE);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as JoinState) : undefined;
}

async function writeJoinState(hostFileSystem: HostFiles, state: JoinState): Promise<JoinState> {
  await writeStateFile(hostFileSystem, STATE_FILE, `${JSON.stringify(state, undefined, 2)}\n`);
  return state;
}

export function removeJoinState({ root }: HostFiles): Promise<void> {
  return rm(path.join(root, STATE_FOLDER, STATE_FILE), { force: true });
}

/** Stops the old control plane and moves its data aside, so that not even a reboot can start the old cluster. */
export async function stopOldMemberAndMoveDataAside(
  { hostFileSystem, report, signal }: HostContext,
  state: JoinState,
): Promise<JoinState> {
  if (state.stage !== 'stopping') return state;
  await writeJoinState(hostFileSystem, state);
  await stopEtcdAndControlPlane({ hostFileSystem, member: state.host, report, signal });
  for (const folder of listDataAndWalFolders(hostFileSystem, state.host))
    await moveEtcdFilesIntoSubfolder(folder, getRecoveryFolderNames(state.id).before);
  return writeJoinState(hostFileSystem, { ...state, stage: 'emptied' });
}

/**
 * Runs etcd once as the new learner, until it has the cluster's data. A member with data ignores `--initial-cluster`, so the host's own
 * manifest or unit can then start it unchanged.
 */
export async function syncDataAsLearner(
  { hostFileSystem, report, signal }: HostContext,
  state: JoinState,
  initialCluster: string,
): Promise<JoinState> {
  const { host, id, etcd: etcdPath } = state;
  const { ready: syncSubfolderName } = getRecoveryFolderNames(id);
  const memberInSyncSubfolder = withDataInSubfolder(host, syncSubfolderName);
  const toLocalPath = (file: string): string => resolveHostPath(hostFileSystem, file).here;
  const dataAndWalFolders = listDataAndWalFolders(hostFileSystem, host);
  for (const folder of dataAndWalFolders) {
    await removeTree(path.join(folder, syncSubfolderName));
    await mkdir(path.join(folder, syncSubfolderName), { recursive: true, mode: 0o700 });
  }
  const flags = [
    ...[`--name=${host.name}`, `--data-dir=${toLocalPath(memberInSyncSubfolder.dataDir)}`],
    ...(memberInSyncSubfolder.walDir === undefined
      ? []
      : [`--wal-dir=${toLocalPath(memberInSyncSubfolder.walDir)}`]),
    ...[`--initial-cluster=${initialCluster}`, '--initial-cluster-state=existing'],
    `--initial-advertise-peer-urls=${host.peerUrls.join(',')}`,
    `--advertise-client-urls=${host.clientUrls.at(-1)!}`,
    ...(host.peerFlags ?? []).map((flag) => flag.replace(/(?<=-file=).*/, toLocalPath)),
  ];
  report.waitingFor('the learner is fetching the data');
  const failureLogLine = await runEtcdUntilReady(etcdPath, flags, signal);
  if (failureLogLine !== undefined) {
    throw new RecoverError('recover.host-failed', `etcd could not join the cluster: ${failureLogLine}`, {
      advice: 'Check that the hosts reach each other on their peer URLs, then run the same command again.',
    });
  }
  for (const folder of dataAndWalFolders)
    if (host.owner !== undefined) await chownContents(path.join(folder, syncSubfolderName), host.owner);
  return writeJoinState(hostFileSystem, { ...state, stage: 'fetched' });
}

export async function moveSyncedDataIntoPlace(
  { hostFileSystem }: HostContext,
  { host, id }: JoinState,
): Promise<void> {
  for (const folder of listDataAndWalFolders(hostFileSystem, host).reverse())
    await moveEtcdFilesOutOfSubfolder(folder, getRecoveryFolderNames(id).ready);
}

/**
 * How long to retry a membership change. etcd refuses changes for some seconds after a member has connected, and
 * refuses a promotion until the learner is in sync.
 */
const MEMBERSHIP_CHANGE_TIMEOUT_MS = 120_000;

/**
 * Adds the returning host as a learner. An existing entry for it is removed first: Raft cannot readmit a member that lost its log.
 *
 * @param healthyMember a healthy member on this host
 * @returns the members in the form of `--initial-cluster`
 */
export function addLearner(
  context: HostContext,
  healthyMember: RecoverableMember,
  joiningMember: RecoverableMember,
): Promise<string> {
  return runMembershipChange(context, healthyMember, async (client) => {
    for (const staleMember of (await client.members()).filter((listedMember) =>
      isSameMember(listedMember, joiningMember),
    ))
      await client.removeMember(staleMember);
    await client.addLearner(joiningMember.peerUrls);
    const members = await client.members();
    const getMemberName = (member: Member): string =>
      isSameMember(member, joiningMember) ? joiningMember.name : member.name || member.id;
    return formatInitialCluster(new Map(members.map((member) => [getMemberName(member), member.peerUrls])));
  });
}

export function promoteLearner(
  context: HostContext,
  healthyMember: RecoverableMember,
  joiningMember: RecoverableMember,
): Promise<void> {
  return runMembershipChange(context, healthyMember, async (client) => {
    const learner = (await client.members()).find((listedMember) =>
      isSameMember(listedMember, joiningMember),
    );
    if (learner === undefined) {
      throw new RecoverError(
        'recover.no-member',
        `${joiningMember.name} was removed from the cluster while it was joining`,
        {
          advice: `Delete ${STATE_FOLDER}/${STATE_FILE} on ${joiningMember.name}, then run the same command again.`,
        },
      );
    }
    if (learner.isLearner) await client.promoteLearner(learner);
  });
}

async function runMembershipChange<T>(
  context: HostContext,
  healthyMember: RecoverableMember,
  change: (client: EtcdClient) => Promise<T>,
): Promise<T> {
  const client = await connectToMemberOrReturnError(
    context,
    { host: healthyMember },
    { retryTimeoutMs: MEMBERSHIP_CHANGE_TIMEOUT_MS },
  );
  if (client instanceof EtcdError) throw client;
  try {
    let lastEtcdError: EtcdError | undefined;
    const tryChange = async (): Promise<{ result: T } | undefined> => {
      try {
        return { result: await change(client) };
      } catch (error) {
        if (!(error instanceof EtcdError) || isConnectionSettingsError(error)) throw error;
        lastEtcdError = error;
        context.report.waitingFor('etcd does not accept the membership change yet');
        return undefined;
      }
    };
    const onTimeout = (): Promise<never> => Promise.reject(lastEtcdError!);
    return (
      await pollUntil(tryChange, {
        intervalMs: 500,
        timeoutMs: MEMBERSHIP_CHANGE_TIMEOUT_MS,
        onTimeout,
        signal: context.signal,
      })
    ).result;
  } finally {
    client.close();
  }
}
