/* Starts the installed units, and shows that each part works. The tests run in the units' own sandbox wherever they can. */
import path from 'node:path';
import { isOngoingCriticalProblem, readStoreStatus, type StoreStatus } from '@etcd-kloset/health';
import { drillSnapshot, findDrillTools, recordTestRestore } from '@etcd-kloset/drill';
import { formatCount, formatNameList, isKlosetError, suggestCommand } from '@etcd-kloset/errors';
import { type Cluster, findNewestSnapshot, type SnapshotSummary, judgeBackup } from '@etcd-kloset/kloset';
import { hasFailed, runOnAll } from '@etcd-kloset/recover';
import { openSnapshot, restoreToFile, withPlaintextFolder } from '@etcd-kloset/restore';
import { pollUntil } from '@etcd-kloset/timing';
import { checkUnits, type SetupCheck, toFailedCheck } from './check-hosts.ts';
import { SetupError } from './errors.ts';
import { type PingPacer } from './ping-pacer.ts';
import { type Plan } from './plan.ts';
import { mayHostsPrune } from './protection.ts';
import { testSecondStore } from './second-store.ts';
import { type Session } from './session.ts';
import { listTasks, serviceName, getUnitNameToEnable } from './units.ts';

/** How long to wait for a follower. This is long enough for a standby host to take over from a lost host. */
const FOLLOWER_TIMEOUT_MS = 300_000;
const POLL_MS = 2000;

/** A check without its name. */
type Outcome = Omit<SetupCheck, 'name'>;

interface StartOptions {
  /** Undefined with `--retention-only`. */
  readonly cluster: Cluster | undefined;
  /**
   * Whether a failed test of the backups ends the run without a commit. Otherwise the units are enabled anyway, so that
   * they begin to work, and to notify, once the cause is corrected.
   */
  readonly stopsAtFailure: boolean;
  readonly commit: () => Promise<void>;
  readonly pace: PingPacer;
}

export async function startAndTestUnits(
  session: Session,
  plan: Plan,
  { cluster, stopsAtFailure, commit, pace }: StartOptions,
): Promise<SetupCheck[]> {
  const { hosts, role, secondStore } = plan;
  const checks: SetupCheck[] = [];
  const runTestStep = async (
    name: SetupCheck['name'],
    activity: string,
    work: () => Promise<Outcome>,
  ): Promise<boolean> => {
    session.report.note(activity);
    const check = await work().then(
      (outcome) => ({ name, ...outcome }),
      (error: unknown) => toFailedCheck(name, error),
    );
    session.signal.throwIfAborted();
    checks.push(check);
    return check.status !== 'failed';
  };
  const mustStop = (): boolean => stopsAtFailure && checks.some(hasFailed);
  const isBackedUp =
    cluster !== undefined &&
    (await runTestStep('backup', 'taking a backup', () => testBackup(plan, cluster)));
  if (mustStop()) return checks;
  const unitsToEnable = listTasks(role)
    .filter((task) => task !== 'status')
    .map(getUnitNameToEnable);
  await runOnAll(session, hosts, ({ operations }) => operations.enableUnits(unitsToEnable));
  if (isBackedUp)
    await runTestStep('restore', 'restoring the backup as a test', () => testRestore(session, cluster));
  if (mustStop()) return checks;
  if (isBackedUp)
    await runTestStep('change log', 'waiting for continuous backup', () =>
      testContinuousBackup(session, plan, cluster),
    );
  if (mustStop()) return checks;
  // The remaining steps follow the commit. Retention cannot be undone, and damage that the store already has must not
  // prevent new credentials.
  await commit();
  const backup = isBackedUp ? await findNewestVerifiedSnapshot(cluster) : undefined;
  if (isBackedUp || role === 'retention')
    await runTestStep('store', 'checking the store', () => testMaintenance(plan));
  if (backup !== undefined && secondStore !== undefined && secondStore.state !== 'kept')
    await runTestStep('copy', 'checking the second store', () =>
      testSecondStore(session, secondStore, cluster!, backup),
    );
  if (isBackedUp)
    await runTestStep('health', 'monitoring the backups', () =>
      runMonitoringAndCheckProblems(session, plan, cluster, pace),
    );
  // The status timer is enabled last. Otherwise it would report that continuous backup has not begun.
  if (role === 'member')
    await runOnAll(session, hosts, ({ operations }) =>
      operations.enableUnits([getUnitNameToEnable('status')]),
    );
  return [...checks, ...(await runOnAll(session, hosts, (host) => checkUnits(host, role)))];
}

function findNewestVerifiedSnapshot(cluster: Cluster): Promise<SnapshotSummary | undefined> {
  return findNewestSnapshot(cluster, (summary) => judgeBackup(summary) === undefined);
}

async function testBackup({ hosts }: Plan, cluster: Cluster): Promise<Outcome> {
  const { name, operations, program } = hosts[0]!;
  const earlierBackup = await findNewestVerifiedSnapshot(cluster);
  // The unit would only repeat the failure of this hour's doubtful snapshot, so it runs after the direct backup.
  const newest = await findNewestSnapshot(cluster, ({ source }) => source === 'cluster');
  const isNewestDoubtful = newest?.id !== earlierBackup?.id;
  if (!isNewestDoubtful) await operations.startUnit(serviceName('backup'));
  // If the unit skipped the backup because this hour already has one, run a backup directly, because new keys and
  // credentials must be tested.
  if ((await findNewestVerifiedSnapshot(cluster))?.id === earlierBackup?.id) {
    const { ok, stderr } = await operations.runProgram({
      program: program.path,
      words: ['backup', '--scheduled', '--quiet'],
    });
    if (!ok) return { status: 'failed', detail: `${name}: ${stderr}` };
  }
  const snapshot = await findNewestVerifiedSnapshot(cluster);
  if (snapshot === undefined || snapshot.id === earlierBackup?.id) {
    throw new SetupError('setup.host-failed', `the backup of ${name} is not in this store`, {
      advice: `Look for another address in the drop-in files of \`systemctl cat ${serviceName('backup')}\`.`,
    });
  }
  // The other hosts reach etcd and the store, and take a snapshot only if they have files that no backup has yet.
  for (const host of hosts.slice(isNewestDoubtful ? 0 : 1))
    await host.operations.startUnit(serviceName('backup'));
  return {
    status: 'passed',
    detail: `snapshot ${snapshot.id} of revision ${formatCount(snapshot.revision)} is ${snapshot.proof === 'proven' ? 'verified' : 'stored'}`,
  };
}

/** Runs a drill if this machine has a suitable etcd. Otherwise it restores a snapshot file, which also verifies every row. */
async function testRestore({ report, signal }: Session, cluster: Cluster): Promise<Outcome> {
  if (cluster.ring.role !== 'owner')
    return {
      status: 'skipped',
      detail: "a test restore needs the owner key; the services or the store's owner can run a drill",
    };
  const { id, cluster: name } = (await findNewestVerifiedSnapshot(cluster))!;
  const observer = { progress: report.progress, warn: report.warn, signal };
  try {
    const tools = await findDrillTools({}, signal);
    const { failure, keys: restoredKeyCount } = await drillSnapshot(cluster, id, { ...observer, tools });
    if (failure !== undefined) return toFailedCheck('restore', failure);
    return {
      status: 'passed',
      detail: `etcd ${tools.etcd.version} started on the backup, with ${formatCount(restoredKeyCount!)} keys`,
    };
  } catch (error) {
    if (
      !isKlosetError(error) ||
      !['drill.no-etcd', 'drill.unfit-etcd', 'restore.no-etcdutl'].includes(error.code)
    )
      throw error;
  }
  const snapshot = await openSnapshot(cluster.store, cluster.ring, id, name);
  await withPlaintextFolder((folder) => restoreToFile(snapshot, path.join(folder, 'snapshot.db'), observer));
  await recordTestRestore(cluster, { method: 'file', snapshot: id, passed: true }, report.warn);
  return {
    status: 'passed',
    detail:
      'the restored file has the hash of the backup; starting it needs a suitable etcd and etcdutl on this machine',
  };
}

async function testMaintenance({ hosts, protection }: Plan): Promise<Outcome> {
  await hosts[0]!.operations.startUnit(serviceName('maintenance'));
  const succeededStepNames = [
    ...(protection.lock === undefined ? [] : ['lock extension']),
    ...(mayHostsPrune(protection) ? ['retention'] : []),
    'the check of the store',
  ];
  return { status: 'passed', detail: `${formatNameList(succeededStepNames)} succeeded` };
}

/** Reads the status with the limits that the first host has. */
function readStatus(
  session: Session,
  { cluster, hosts, policies }: Plan,
  { store, ring }: Cluster,
): Promise<StoreStatus> {
  const limits = session.parseStatusPolicy(hosts[0]!.variables);
  // An installation that may still be rolled back has not recorded its policy yet.
  const { rpoMs, maxLagMs } = policies[0]!.policy;
  return readStoreStatus(store, ring, {
    ...limits,
    overrides: { ...limits.overrides, option: { rpoMs, maxLagMs } },
    cluster,
  });
}

function testContinuousBackup(session: Session, plan: Plan, cluster: Cluster): Promise<Outcome> {
  const probeFollower = async (): Promise<Outcome | undefined> => {
    const { clusters, problemList } = await readStatus(session, plan, cluster);
    const { follower, revision } = clusters[0]?.changeLog ?? {};
    // A follower that was stopped records no due time for its next segment.
    const isAlive = follower?.nextRecordBy !== undefined && follower.nextRecordBy > new Date();
    if (!isAlive || problemList.problems.some(({ code }) => code === 'change-log.lagging')) return undefined;
    return { status: 'passed', detail: `all changes up to revision ${formatCount(revision!)} are stored` };
  };
  const buildTimeoutFailure = (): Outcome => ({
    status: 'failed',
    detail: 'continuous backup has stored nothing new',
    remedy: `See \`journalctl -u ${serviceName('follow')}\` on the hosts.`,
  });
  return pollUntil(probeFollower, {
    intervalMs: POLL_MS,
    timeoutMs: FOLLOWER_TIMEOUT_MS,
    onTimeout: buildTimeoutFailure,
    signal: session.signal,
  });
}

async function runMonitoringAndCheckProblems(
  session: Session,
  plan: Plan,
  cluster: Cluster,
  pace: PingPacer,
): Promise<Outcome> {
  // Only one host runs a round, because each round pings the heartbeat.
  await pace(() => plan.hosts[0]!.operations.startUnit(serviceName('status')));
  const { problems } = (await readStatus(session, plan, cluster)).problemList;
  if (problems.length === 0) return { status: 'passed', detail: 'no problem is open' };
  const { remedy, action, acknowledgement } = problems[0]!;
  const confirmation =
    action === 'acknowledge' &&
    suggestCommand('confirm', [acknowledgement!], {
      store: cluster.store.storage.url,
      cluster: plan.cluster,
    });
  return {
    status: problems.some(isOngoingCriticalProblem) ? 'failed' : 'warning',
    detail: problems.map(({ cause }) => cause).join('\n'),
    remedy: confirmation ? `${remedy} The command is \`${confirmation}\`.` : remedy,
  };
}
