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
  type MonitoredStatus,
  listProblems,
  listProblemsOfUnavailableStore,
  type Problem,
  PROBLEM_KINDS,
  type ProblemList,
  readStatusOnHost,
  readStoreStatus,
  recordReadiness,
  type StatusOptions,
} from '@etcd-kloset/health';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { DRILL_REMINDER_MS } from '@etcd-kloset/hosts';
import { type Cluster, type JournalObject } from '@etcd-kloset/kloset';
import { Notifier, type NotifierStateStore } from '@etcd-kloset/notify';
import { isStorageError, redactUrl, toPortableAddress } from '@etcd-kloset/storage';
import { type HostChannel, toChannelSettings } from '../host-settings.ts';
import { openLocalNotifierState, openSharedNotifierState } from './notifier-state.ts';
import { probeHost } from './probe-host.ts';
import { openStateFile } from './state-files.ts';
import { type UnitContext, withClusterInStore } from './unit-context.ts';
import { createJournalRecorder } from './record-incidents.ts';

/** For each host before it, a host waits this long before it also reports a failure of the store. Those hosts may not have the failure. */
const RANK_DELAY_MS = 3_600_000;

/** Runs one round of monitoring. It fails if the store cannot be read or a channel is not up to date, but not for an open problem. */
export async function runMonitoringRound(
  context: UnitContext,
  /** Reads more from the cluster, with this round's listing of the journal. */
  alsoRead: (cluster: Cluster, journal: readonly JournalObject[]) => Promise<void>,
): Promise<boolean> {
  const { settings, storeAddress, report, signal } = context;
  const probe = await probeHost(context);
  if (probe.obstacle !== undefined) report.warn(`this host cannot take a backup: ${probe.obstacle.message}`);
  const healthPolicy = toUnitPolicy(context);
  const outageState = openLocalNotifierState(context, 'failure');
  const previousOutage = (await outageState.load())?.list;
  const notifyOfOutage = (list: ProblemList, rank: number): Promise<boolean> => {
    // An outage stays open while the backups catch up, but no further host begins to report it then.
    const isSilent = hasOngoingOutage(list)
      ? defersToOtherHost(rank, list)
      : rank > 0 && list.problems.length > 0;
    const channels = settings.channels.filter(({ format }) =>
      format === 'heartbeat' ? hasOngoingOutage(list) : !isSilent,
    );
    return sendNotifications(context, outageState, list, channels);
  };
  const notifyOfProblems = async (cluster: Cluster, name: string): Promise<boolean> => {
    const sharedState = await openSharedNotifierState(context, cluster);
    const previous = mergeLists(previousOutage, (await sharedState.load())?.list, cluster.store.storage.url);
    const { problemList: list, journal } = await assessCluster(context, cluster, probe, {
      ...healthPolicy,
      cluster: name,
      previous,
    });
    await alsoRead(cluster, journal);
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
      (await sendNotifications(context, sharedState, { ...list, problems }, channels)) && isOutageDelivered
    );
  };
  try {
    return await withClusterInStore(context, notifyOfProblems);
  } catch (error) {
    if (!isKlosetError(error) || signal.aborted) throw error;
    const { code, message, advice } = error;
    const list = listProblemsOfUnavailableStore(
      redactUrl(storeAddress),
      { code, message: `${settings.name} cannot use it: ${message}`, advice },
      { ...healthPolicy, previous: previousOutage },
    );
    // Any other error, such as a wrong key, may concern only this host.
    await notifyOfOutage(list, isStorageError(error) ? probe.rank : 0);
    throw error;
  }
}

function toUnitPolicy({ readStatusOptions }: UnitContext): StatusOptions {
  return {
    ...readStatusOptions(new Date()),
    withoutPolicy: { warnDrillAgeMs: DRILL_REMINDER_MS },
    testsWritesAs: 'backup-host',
  };
}

/** Lists the cluster's problems, and stores what only this host has found. */
async function assessCluster(
  context: UnitContext,
  cluster: Cluster,
  probe: HostProbe,
  options: StatusOptions & { readonly cluster: string },
): Promise<MonitoredStatus> {
  const file = openStateFile(context, `reading-${cluster.id}`);
  const status = await readStatusOnHost(cluster, file, options);
  try {
    if (!(await recordReadiness(cluster, status.clusters[0]!, probe, options.now))) return status;
  } catch (error) {
    if (!isStorageError(error)) throw error;
    context.report.warn(`the findings of this host are not in the store yet: ${error.message}`);
    return status;
  }
  return readStatusOnHost(cluster, file, options);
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
export async function isReportedAsOutage(context: UnitContext, errorCode: string): Promise<boolean> {
  if (errorCode === 'storage.unreachable') return true;
  if (!errorCode.startsWith('storage.')) return false;
  return withClusterInStore(context, ({ store, ring }) =>
    readStoreStatus(store, ring, toUnitPolicy(context)),
  ).then(({ problemList }) => hasOngoingOutage(problemList), isStorageError);
}

/**
 * Notifies the channels that this unit has failed, or that it works again. Heartbeats report only the cluster's health.
 *
 * @param failure undefined after a success
 * @returns whether every channel is up to date
 */
export async function notifyChannelsOfUnitOutcome(
  context: UnitContext,
  failure: Evidence | undefined,
): Promise<boolean> {
  const stateStore = openLocalNotifierState(context, 'failure');
  const previousProblems = failure && (await stateStore.load())?.list;
  const problemList = listProblems(failure ?? { clusters: [], stores: [] }, {
    now: new Date(),
    previous: previousProblems,
  });
  const isSilent =
    failure?.clusters[0]?.lastFailure?.code.startsWith('storage.') === true &&
    defersToOtherHost((await probeHost(context)).rank, problemList);
  const channels = context.settings.channels.filter(({ format }) => !isSilent && format !== 'heartbeat');
  return sendNotifications(context, stateStore, problemList, channels);
}

function defersToOtherHost(rank: number, { problems, time }: ProblemList): boolean {
  const isYoung = ({ since, causedBy }: Problem): boolean =>
    causedBy !== undefined || Date.parse(time) - Date.parse(since) < rank * RANK_DELAY_MS;
  return rank > 0 && problems.every(isYoung);
}

function sendNotifications(
  context: UnitContext,
  state: NotifierStateStore,
  problemList: ProblemList,
  channels: readonly HostChannel[],
): Promise<boolean> {
  const { storeAddress, clusterName, report, signal } = context;
  const notifier = new Notifier(state, {
    onAttempt: (channel, failure) => {
      if (failure !== undefined) report.warn(`${channel} was not notified: ${describeError(failure.error)}`);
    },
  });
  const notificationRound = {
    problemList,
    labels: new Map(clusterName === undefined ? [] : [[clusterName, {}]]),
    channels: channels.map(toChannelSettings),
    recorders: { journal: createJournalRecorder(context, problemList) },
    findStoreAddress: () => toPortableAddress(storeAddress),
  };
  return notifier.runDeliveryRound(notificationRound, signal);
}
