/* Runs in the sandbox: creates the data directory, starts etcd on it, and compares it with the backup. */
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { disableAuthAndReadRows, isDrillFailure } from '@etcd-kloset/drill';
import { describeError, formatCount, formatNameList } from '@etcd-kloset/errors';
import { connectEtcd, type EtcdClient } from '@etcd-kloset/etcd';
import { planFileRestore, restoreFileToDataDir } from '@etcd-kloset/restore';
import { hasFailed } from '../../check-result.ts';
import { type HostContext } from '../../host-context.ts';
import { fetchHashAtRevision } from '../check-member.ts';
import { disarmRestoredAlarms } from '../disarm-restored-alarms.ts';
import { ETCD_PEER_URL, ETCD_URL, MEMBER_NAME, type RehearsalCheck, type RehearsalJob } from './job.ts';
import { startServer } from './programs.ts';

/** @returns a client too, unless the check has failed */
export async function restoreAndCheckEtcd(
  context: HostContext,
  job: RehearsalJob,
): Promise<{ check: RehearsalCheck; client?: EtcdClient }> {
  const { report, signal } = context;
  const connect = (): Promise<EtcdClient> => connectEtcd({ endpoints: [ETCD_URL], signal });
  try {
    const flags = [
      `--name=${MEMBER_NAME}`,
      `--data-dir=${await createDataDirectory(context, job)}`,
      `--listen-client-urls=${ETCD_URL}`,
      `--advertise-client-urls=${ETCD_URL}`,
      `--listen-peer-urls=${ETCD_PEER_URL}`,
      '--quota-backend-bytes=-1',
    ];
    report.note('starting etcd');
    report.waitingFor('etcd does not serve yet');
    const problem = await startServer(job.tools.etcd, flags, {
      findProblem: () =>
        connect().then((client) => {
          client.close();
          return undefined;
        }, describeError),
      timeoutMs: job.timeoutMs,
      signal,
    });
    if (problem !== undefined)
      return { check: failedCheck(`etcd does not serve the restored data\n${problem}`) };
    const client = await connect();
    const check = await compareWithBackup(context, job, client);
    return hasFailed(check) ? { check } : { check, client };
  } catch (error) {
    if (!isDrillFailure(error)) throw error;
    return { check: failedCheck(error.message) };
  }
}

async function createDataDirectory({ report, signal }: HostContext, job: RehearsalJob): Promise<string> {
  const dataDir = path.join(job.folder, 'etcd');
  report.waitingFor('etcdutl is creating the data directory');
  const plan = await planFileRestore({
    dataDir,
    name: MEMBER_NAME,
    initialCluster: `${MEMBER_NAME}=${ETCD_PEER_URL}`,
    initialClusterToken: path.basename(job.folder),
    bumpRevision: job.bumpRevision,
    etcdutl: job.tools.restore,
    signal,
  });
  await restoreFileToDataDir({ file: job.snapshotFile, hasChecksum: true }, plan, { signal });
  await rm(job.snapshotFile);
  // A rehearsal has no etcd password, so it disables authentication. Only the sandbox can reach this etcd.
  if (job.hasAuthentication)
    (await disableAuthAndReadRows(path.join(dataDir, 'member/snap/db'), job.folder, signal))?.close();
  return dataDir;
}

async function compareWithBackup(
  { report }: HostContext,
  { expected, alarms = [] }: RehearsalJob,
  client: EtcdClient,
): Promise<RehearsalCheck> {
  const members = await client.members();
  const actual = expected && (await fetchHashAtRevision(client, members[0]!, expected));
  const remainingAlarms = await disarmRestoredAlarms(client, members, alarms, report);
  if (remainingAlarms.length > 0) return failedCheck(`etcd has the alarm ${formatNameList(remainingAlarms)}`);
  if (expected === undefined || actual === undefined) {
    const reason = expected === undefined ? 'the snapshot is opaque' : 'a lease expired first';
    return {
      name: 'etcd',
      status: 'warning',
      detail: `etcd serves, but was not compared with the backup, because ${reason}`,
    };
  }
  if (actual.hash !== expected.hash)
    return failedCheck(`etcd has the HashKV ${actual.hash} instead of ${expected.hash}`);
  return {
    name: 'etcd',
    status: 'passed',
    detail: `the data matches the backup: HashKV ${actual.hash} at revision ${formatCount(expected.revision)}`,
  };
}

function failedCheck(detail: string): RehearsalCheck {
  return {
    name: 'etcd',
    status: 'failed',
    detail,
    remedy: 'Try another restore point, and run `etcd-kloset check --read-data`.',
  };
}
