/*
 * Sends notifications directly from a host's systemd units, without the etcd-kloset services.
 *
 * The problems that the store shows are the same for all hosts, so the hosts take turns and share one state in the
 * store. A failure that cannot be stored has its notification state in a local file. If the store itself has failed,
 * the hosts' ranks decide which of them reports it.
 */
import { rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  type Evidence,
  listProblems,
  listProblemsOfUnavailableStore,
  type ProblemList,
  readStoreStatus,
} from '@etcd-kloset/health';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { DRILL_REMINDER_MS, readOptionalFile } from '@etcd-kloset/hosts';
import {
  recordTampering,
  type Cluster,
  monitorCluster,
  readMonitoringRecord,
  writeMonitoringRecord,
} from '@etcd-kloset/kloset';
import { Notifier, type NotifierState, type NotifierStateStore } from '@etcd-kloset/notify';
import { type HostChannel, type HostSettings, toChannelSettings } from '@etcd-kloset/setup';
import { redactUrl, toPortableAddress } from '@etcd-kloset/storage';
import { type ExitCode } from '../commands/command.ts';
import { toStatusPolicy } from '../store/status-policy.ts';
import { UsageError } from '../usage-error.ts';
import { readHostRank } from './host-rank.ts';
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
  const healthPolicy = {
    ...toStatusPolicy(options, new Date()),
    withoutPolicy: { warnDrillAgeMs: DRILL_REMINDER_MS },
  };
  const notifyOfProblems = async (cluster: Cluster, name: string): Promise<boolean> => {
    const stateStore = await openSharedNotifierState(invocation, cluster);
    const previousProblems = (await stateStore.load())?.list;
    const { clusters, problemList } = await readStoreStatus(cluster.store, cluster.ring, {
      ...healthPolicy,
      cluster: name,
      previous: previousProblems,
    });
    await recordTampering(cluster, clusters[0]?.operations?.tampering?.object, healthPolicy.now);
    await alsoRead(cluster);
    for (const { cause } of problemList.problems) report.warn(cause);
    return sendNotifications(invocation, stateStore, problemList, settings.channels);
  };
  let areChannelsUpToDate: boolean;
  try {
    areChannelsUpToDate = await withClusterInStore(invocation, (opened, name) =>
      monitorCluster(opened, (cluster) => notifyOfProblems(cluster, name)),
    );
  } catch (error) {
    if (!isKlosetError(error) || signal.aborted) throw error;
    const storeAccessFailure = {
      code: error.code,
      message: `${settings.name} cannot use it: ${error.message}`,
      advice: error.advice,
    };
    const stateStore = openLocalNotifierState(invocation, 'failure');
    const previousProblems = (await stateStore.load())?.list;
    const problemList = listProblemsOfUnavailableStore(redactUrl(options.store), storeAccessFailure, {
      ...healthPolicy,
      previous: previousProblems,
    });
    const isSilent = await defersToOtherHost(invocation, settings, error.code, problemList);
    await sendNotifications(
      invocation,
      stateStore,
      problemList,
      settings.channels.filter(({ format }) => !isSilent || format === 'heartbeat'),
    );
    throw error;
  }
  return (await notifyChannelsOfUnitOutcome(invocation, settings, undefined)) && areChannelsUpToDate ? 0 : 1;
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
  const code = failure?.clusters[0]?.lastFailure?.code ?? '';
  const channels = (await defersToOtherHost(invocation, settings, code, problemList))
    ? []
    : settings.channels;
  return sendNotifications(
    invocation,
    stateStore,
    problemList,
    channels.filter(({ format }) => format !== 'heartbeat'),
  );
}

async function defersToOtherHost(
  invocation: UnitInvocation,
  { name }: HostSettings,
  errorCode: string,
  { problems, time }: ProblemList,
): Promise<boolean> {
  if (!errorCode.startsWith('storage.')) return false;
  const delayMs = RANK_DELAY_MS * (await readHostRank(invocation, name));
  return delayMs > 0 && problems.every(({ since }) => Date.parse(time) - Date.parse(since) < delayMs);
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

/**
 * Opens the notification state that the hosts share in the store. A local copy prevents repeated notifications while
 * the store rejects writes. Of the two, the state with the higher `revision` is used.
 */
async function openSharedNotifierState(
  invocation: UnitInvocation,
  cluster: Cluster,
): Promise<NotifierStateStore> {
  const localStateStore = openLocalNotifierState(invocation, `cluster-${cluster.id}`);
  const sharedState = parseNotifierState(await readMonitoringRecord(cluster, 'notified'));
  let sharedStateVersion = sharedState?.revision ?? 0;
  return {
    async load() {
      const localCopy = await localStateStore.load();
      return localCopy !== undefined && localCopy.revision >= sharedStateVersion ? localCopy : sharedState;
    },
    async save(state) {
      await localStateStore.save(state);
      if (state.revision <= sharedStateVersion) return;
      try {
        await writeMonitoringRecord(cluster, 'notified', state);
        sharedStateVersion = state.revision;
      } catch (error) {
        if (!isKlosetError(error)) throw error;
        invocation.report.warn(`other hosts may repeat a notification: ${error.message}`);
        // Stop writing the state to the store, because further attempts would only delay the notifications of this round.
        sharedStateVersion = Infinity;
      }
    },
  };
}

/**
 * Read and write errors are only logged, so a full disk or a damaged state file may cause a duplicate notification, but
 * never prevents one.
 */
function openLocalNotifierState({ environment, report }: UnitInvocation, name: string): NotifierStateStore {
  const folder = environment['STATE_DIRECTORY'];
  if (folder === undefined)
    throw new UsageError('STATE_DIRECTORY is not set.', 'Start the systemd unit instead of this command.');
  const file = path.join(folder, `${name}.json`);
  const warnOfStateFileError = (error: unknown): undefined => {
    report.warn(`${file}: ${describeError(error)}`);
    return undefined;
  };
  return {
    load: () =>
      readOptionalFile(file)
        .then((text) => parseNotifierState(JSON.parse(text ?? 'null')))
        .catch(warnOfStateFileError),
    save: (state) =>
      writeFile(`${file}.new`, JSON.stringify(state))
        .then(() => rename(`${file}.new`, file))
        .catch(warnOfStateFileError),
  };
}

function parseNotifierState(value: unknown): NotifierState | undefined {
  const { revision, channels } = (value ?? {}) as Partial<NotifierState>;
  return typeof revision === 'number' && typeof channels === 'object' ? (value as NotifierState) : undefined;
}
