/*
 * Sends notifications directly from a host's systemd units, without the etcd-kloset services.
 *
 * The problems that the store shows are the same for all hosts, so the hosts share one state in the store. A failure that
 * cannot be stored has its notification state in a local file, and each host that has it reports it. PagerDuty merges
 * the hosts' reports of an outage.
 */
import { isDeepStrictEqual } from 'node:util';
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
import { describeError, type KlosetError } from '@etcd-kloset/errors';
import { DRILL_REMINDER_MS } from '@etcd-kloset/hosts';
import { type Cluster } from '@etcd-kloset/kloset';
import { Notifier, type NotifierStateStore } from '@etcd-kloset/notify';
import { isStorageError, redactUrl, toPortableAddress } from '@etcd-kloset/storage';
import { type BackupRequest, findOpenBackupRequest } from '@etcd-kloset/tasks';
import { type HostChannel, toChannelSettings } from '../host-settings.ts';
import { formatChannelFailureCode } from '../ping-pacer.ts';
import { openLocalNotifierState, openSharedNotifierState } from './notifier-state.ts';
import { openStateFile } from './state-files.ts';
import { type UnitContext, withClusterInStore } from './unit-context.ts';
import { createJournalRecorder } from './record-incidents.ts';

export interface MonitoringOutcome {
  /** False if the store could not be read, or a channel is not up to date. An open problem is no such failure. */
  readonly hasSucceeded: boolean;
  /** Requests are found during monitoring, which lists the journal anyway. */
  readonly request?: BackupRequest | undefined;
}

interface MonitoringOptions {
  /** The cluster's name. */
  readonly name: string;
  readonly probe: HostProbe;
  readonly isStandby: boolean;
  /** Returns the newest record of the topic `notified`. */
  readonly pollNotifierState: (cluster: Cluster) => Promise<unknown>;
}

/** Lists the cluster's problems, and notifies the channels. @throws StorageError */
export async function monitorCluster(
  context: UnitContext,
  cluster: Cluster,
  options: MonitoringOptions,
  mayRepeat = true,
): Promise<MonitoringOutcome> {
  const { name, probe, isStandby, pollNotifierState } = options;
  const notifierRecord = await pollNotifierState(cluster);
  const sharedState = openSharedNotifierState(context, cluster, notifierRecord);
  const previous = mergeLists(
    await readLocalProblems(context),
    (await sharedState.load())?.list,
    cluster.store.storage.url,
  );
  const { problemList: list, journal } = await assessCluster(context, cluster, probe, {
    ...toUnitPolicy(context),
    cluster: name,
    previous,
    isStandby,
  });
  // If another host has notified the channels during the reading, this host continues from that state.
  if (
    mayRepeat &&
    list.problems.length > 0 &&
    !isDeepStrictEqual(await pollNotifierState(cluster), notifierRecord)
  )
    return monitorCluster(context, cluster, options, false);
  const request = await findOpenBackupRequest(cluster, journal);
  for (const { cause } of list.problems) context.report.warn(cause);
  const outageIds = new Set(list.problems.filter(isOutage).map(({ id }) => id));
  const outage = list.problems
    .filter(({ id, causedBy }) => outageIds.has(causedBy ?? id))
    .map((problem) =>
      isOutage(problem) && problem.endedAt === undefined
        ? { ...problem, cause: `${probe.host} reports: ${problem.cause}` }
        : problem,
    );
  const isOutageDelivered = await notifyOfOutage(context, { ...list, problems: outage, pending: [] });
  // The consequences of the outage stay in this list. They fail the heartbeat, but are no incidents of their own.
  const problems = list.problems.filter((problem) => !isOutage(problem));
  const channels = context.settings.channels.filter(
    ({ format }) => format !== 'heartbeat' || !hasOngoingOutage(list),
  );
  const isDelivered = await sendNotifications(context, sharedState, { ...list, problems }, channels);
  return { hasSucceeded: isDelivered && isOutageDelivered, request };
}

export async function reportUnusableStore(
  context: UnitContext,
  { code, message, advice }: KlosetError,
): Promise<void> {
  const list = listProblemsOfUnavailableStore(
    redactUrl(context.storeAddress),
    { code, message: `${context.settings.name} cannot use it: ${message}`, advice },
    { ...toUnitPolicy(context), previous: await readLocalProblems(context) },
  );
  await notifyOfOutage(context, list);
}

/** Whether this host has reported a failure of its own, whose end no other host can report. */
export async function hasOpenFailure(context: UnitContext): Promise<boolean> {
  return ((await readLocalProblems(context))?.problems.length ?? 0) > 0;
}

async function readLocalProblems(context: UnitContext): Promise<ProblemList | undefined> {
  return (await openLocalNotifierState(context, 'failure').load())?.list;
}

function notifyOfOutage(context: UnitContext, list: ProblemList): Promise<boolean> {
  const channels = context.settings.channels.filter(
    ({ format }) => format !== 'heartbeat' || hasOngoingOutage(list),
  );
  return sendNotifications(context, openLocalNotifierState(context, 'failure'), list, channels);
}

function toUnitPolicy({ readStatusOptions }: UnitContext): StatusOptions {
  const options = readStatusOptions(new Date());
  return {
    ...options,
    overrides: { ...options.overrides, defaults: { warnDrillAgeMs: DRILL_REMINDER_MS } },
    testsWritesAs: 'backup-host',
  };
}

/** Lists the cluster's problems, and stores what only this host has found. */
async function assessCluster(
  context: UnitContext,
  cluster: Cluster,
  probe: HostProbe,
  options: Parameters<typeof readStatusOnHost>[2],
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

/** Whether a task has failed because of an outage of the store that this host's monitoring sees too, and reports. */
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
  const channels = context.settings.channels.filter(({ format }) => format !== 'heartbeat');
  return sendNotifications(context, stateStore, problemList, channels);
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
      if (failure !== undefined)
        report.warn(
          `${channel} was not notified: ${describeError(failure.error)}${formatChannelFailureCode(failure.error)}`,
        );
    },
  });
  const notificationRound = {
    problemList,
    labels: new Map(clusterName === undefined ? [] : [[clusterName, {}]]),
    channels: channels.map(toChannelSettings),
    recorders: { journal: createJournalRecorder(context, problemList) },
    findAccess: () => ({ store: toPortableAddress(storeAddress) }),
    sharedOutageScope: toPortableAddress(storeAddress),
  };
  return notifier.runDeliveryRound(notificationRound, signal);
}
