/*
 * Sends notifications directly from a host's systemd units, without the etcd-kloset services.
 *
 * The problems that the store shows are the same for all hosts, so the hosts take turns and share one state in the
 * store. A failure that cannot be stored has its notification state in a local file. If the store itself has failed,
 * the hosts' ranks decide which of them reports it.
 */
import {
  type Evidence,
  type HostProbe,
  listProblems,
  listProblemsOfUnavailableStore,
  type Problem,
  PROBLEM_KINDS,
  type ProblemList,
  readStoreStatus,
  recordReadiness,
  type StatusOptions,
} from '@etcd-kloset/health';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { DRILL_REMINDER_MS } from '@etcd-kloset/hosts';
import { recordTampering, type Cluster } from '@etcd-kloset/kloset';
import { Notifier, type NotifierStateStore } from '@etcd-kloset/notify';
import { type HostChannel, type HostSettings, toChannelSettings } from '@etcd-kloset/setup';
import { isStorageError, redactUrl, toPortableAddress } from '@etcd-kloset/storage';
import { type ExitCode } from '../commands/command.ts';
import { toStatusPolicy } from '../store/status-policy.ts';
import { openLocalNotifierState, openSharedNotifierState } from './notifier-state.ts';
import { probeHost } from './probe-host.ts';
import { type UnitInvocation, withClusterInStore } from './unit-context.ts';
import { createJournalRecorder } from './record-incidents.ts';

/** For each host before it, a host waits this long before it also reports a failure of the store. Those hosts may not have the failure. */
const RANK_DELAY_MS = 3_600_000;

/** Runs one round of monitoring. It fails if the store cannot be read or a channel is not up to date, but not for an open problem. */
export async function runMonitoringRound(
  invocation: UnitInvocation,
  settings: HostSettings,
  /** Reads more from the cluster, with the listings of this round. */
  alsoRead: (cluster: Cluster) => Promise<void>,
): Promise<ExitCode> {
  const { options, report, signal } = invocation;
  const probe = await probeHost(invocation, settings.name);
  if (probe.obstacle !== undefined) report.warn(`this host cannot take a backup: ${probe.obstacle.message}`);
  const healthPolicy = toUnitPolicy(invocation);
  const outageState = openLocalNotifierState(invocation, 'failure');
  const previousOutage = (await outageState.load())?.list;
  const notifyOfOutage = (list: ProblemList, rank: number): Promise<boolean> => {
    // An outage stays open while the backups catch up, but no further host begins to report it then.
    const isSilent = hasOngoingOutage(list)
      ? defersToOtherHost(rank, list)
      : rank > 0 && list.problems.length > 0;
    const channels = settings.channels.filter(({ format }) =>
      format === 'heartbeat' ? hasOngoingOutage(list) : !isSilent,
    );
    return sendNotifications(invocation, outageState, list, channels);
  };
  const notifyOfProblems = async (cluster: Cluster, name: string): Promise<boolean> => {
    const sharedState = await openSharedNotifierState(invocation, cluster);
    const previous = mergeLists(previousOutage, (await sharedState.load())?.list, cluster.store.storage.url);
    const list = await assessCluster(invocation, cluster, probe, {
      ...healthPolicy,
      cluster: name,
      previous,
    });
    await alsoRead(cluster);
    for (const { cause } of list.problems) report.warn(cause);
    const outageIds = new Set(list.problems.filter(isOutage).map(({ id }) => id));
    const outage = list.problems.filter(({ id, causedBy }) => outageIds.has(causedBy ?? id));
    const isOutageDelivered = await notifyOfOutage({ ...list, problems: outage, pending: [] }, probe.rank);
    // The consequences of the outage stay in this list. They fail the heartbeat, but are no incidents of their own.
    const problems = list.problems.filter((problem) => !isOutage(problem));
    const channels = settings.channels.filter(
      ({ format }) => format !== 'heartbeat' || !hasOngoingOutage(list),
    );
    return (
      (await sendNotifications(invocation, sharedState, { ...list, problems }, channels)) && isOutageDelivered
    );
  };
  try {
    const areChannelsUpToDate = await withClusterInStore(invocation, notifyOfProblems);
    return areChannelsUpToDate ? 0 : 1;
  } catch (error) {
    if (!isKlosetError(error) || signal.aborted) throw error;
    const { code, message, advice } = error;
    const list = listProblemsOfUnavailableStore(
      redactUrl(options.store),
      { code, message: `${settings.name} cannot use it: ${message}`, advice },
      { ...healthPolicy, previous: previousOutage },
    );
    // Any other error, such as a wrong key, may concern only this host.
    await notifyOfOutage(list, isStorageError(error) ? probe.rank : 0);
    throw error;
  }
}

function toUnitPolicy({ options }: UnitInvocation): StatusOptions {
  return {
    ...toStatusPolicy(options, new Date()),
    withoutPolicy: { warnDrillAgeMs: DRILL_REMINDER_MS },
    testsWritesAs: 'backup-host',
  };
}

/** Lists the cluster's problems, and stores what only this host has found. */
async function assessCluster(
  { report }: UnitInvocation,
  cluster: Cluster,
  probe: HostProbe,
  options: StatusOptions,
): Promise<ProblemList> {
  const { clusters, problemList } = await readStoreStatus(cluster.store, cluster.ring, options);
  try {
    await recordTampering(cluster, clusters[0]!.operations?.tampering?.object, options.now);
    if (!(await recordReadiness(cluster, clusters[0]!, probe, options.now))) return problemList;
  } catch (error) {
    if (!isStorageError(error)) throw error;
    report.warn(`the findings of this host are not in the store yet: ${error.message}`);
    return problemList;
  }
  return (await readStoreStatus(cluster.store, cluster.ring, options)).problemList;
}

/** Joins this host's outage of the store with the shared problems. @param store the address that the opened store has */
function mergeLists(
  outage: ProblemList | undefined,
  shared: ProblemList | undefined,
  store: string,
): ProblemList | undefined {
  const list = shared ?? outage;
  const outages = outage?.problems.filter(isOutage).map((problem) => ({ ...problem, store })) ?? [];
  return list && { ...list, problems: [...outages, ...(shared?.problems ?? [])] };
}

function isOutage({ code }: Problem): boolean {
  return PROBLEM_KINDS[code].isOutage === true;
}

function hasOngoingOutage({ problems }: ProblemList): boolean {
  return problems.some((problem) => isOutage(problem) && problem.endedAt === undefined);
}

/** Whether a task has failed because of an outage of the store that this host's status unit sees too, and reports. */
export async function isReportedAsOutage(invocation: UnitInvocation, errorCode: string): Promise<boolean> {
  if (errorCode === 'storage.unreachable') return true;
  if (!errorCode.startsWith('storage.')) return false;
  return withClusterInStore(invocation, ({ store, ring }) =>
    readStoreStatus(store, ring, toUnitPolicy(invocation)),
  ).then(({ problemList }) => hasOngoingOutage(problemList), isStorageError);
}

/**
 * Notifies the channels that this unit has failed, or that it works again. Heartbeats report only the cluster's health.
 *
 * @param failure undefined after a success
 * @returns whether every channel is up to date
 */
export async function notifyChannelsOfUnitOutcome(
  invocation: UnitInvocation,
  settings: HostSettings,
  failure: Evidence | undefined,
): Promise<boolean> {
  const stateStore = openLocalNotifierState(invocation, 'failure');
  const previousProblems = failure && (await stateStore.load())?.list;
  const problemList = listProblems(failure ?? { clusters: [], stores: [] }, {
    now: new Date(),
    previous: previousProblems,
  });
  const isSilent =
    failure?.clusters[0]?.lastFailure?.code.startsWith('storage.') === true &&
    defersToOtherHost((await probeHost(invocation, settings.name)).rank, problemList);
  const channels = settings.channels.filter(({ format }) => !isSilent && format !== 'heartbeat');
  return sendNotifications(invocation, stateStore, problemList, channels);
}

function defersToOtherHost(rank: number, { problems, time }: ProblemList): boolean {
  const isYoung = ({ since, causedBy }: Problem): boolean =>
    causedBy !== undefined || Date.parse(time) - Date.parse(since) < rank * RANK_DELAY_MS;
  return rank > 0 && problems.every(isYoung);
}

function sendNotifications(
  invocation: UnitInvocation,
  state: NotifierStateStore,
  problemList: ProblemList,
  channels: readonly HostChannel[],
): Promise<boolean> {
  const { options, report, signal } = invocation;
  const notifier = new Notifier(state, {
    onAttempt: (channel, failure) => {
      if (failure !== undefined) report.warn(`${channel} was not notified: ${describeError(failure.error)}`);
    },
  });
  const notificationRound = {
    problemList,
    labels: new Map(options.cluster === undefined ? [] : [[options.cluster, {}]]),
    channels: channels.map(toChannelSettings),
    recorders: { journal: createJournalRecorder(invocation, problemList) },
    findStoreAddress: () => toPortableAddress(options.store),
  };
  return notifier.runDeliveryRound(notificationRound, signal);
}
