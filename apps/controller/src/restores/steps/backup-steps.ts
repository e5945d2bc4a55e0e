/*
 * The steps that take backups before and after a restore. When they are done, `latest` has the data that etcd serves,
 * and a pinned snapshot has the data from before the restore.
 */
import { describeError } from '@etcd-kloset/errors';
import { isPermanentApiError, type JobView } from '../../api/kloset-api.ts';
import { formatWithAdvice } from '../../errors.ts';
import { type BackupRecord } from '../../resources/restore-run.ts';
import { RestoreFailure } from '../../restore-failure.ts';
import { advanceBackupRun } from '../../runs/advance-run.ts';
import { toFailedStatus } from '../../runs/final-status.ts';
import { getUsersMode, requireUsersModeAccepted, TURN_OFF_ADVICE } from '../choose-users.ts';
import {
  doneResult,
  getStepElapsedMs,
  type Step,
  type StepContext,
  waitingResult,
  warningResult,
} from './step.ts';

const PIN_DAYS = 30;
/**
 * How long a run waits for the backup services to react. The run can continue without them, because the old volumes
 * keep the previous data.
 */
const WAIT_MS = 60_000;
/** The timeout of the pin request while the clients are stopped. It is short, because the pin only needs to be queued. */
const QUEUE_PIN_MS = 2000;

interface Progress {
  readonly backup: BackupRecord;
  /** What the backup is waiting for. It is undefined once the backup has ended. */
  readonly waitsFor?: string;
  /** Set while the backup waits for a worker or for another attempt. */
  readonly isStalled?: boolean;
}

/** Decides which users the restored cluster gets. A backup captures the current users, even from one surviving member. */
export const determineUsersToRestore: Step = async (context) => {
  const { api, run, plan, status } = context;
  const [destinationCluster] = listDestinationClusters(context);
  const usersMode = getUsersMode(run);
  const { backup: usersBackup, waitsFor: waitReason } =
    destinationCluster === undefined || usersMode === 'none' || plan.users?.live === 'disabled'
      ? { backup: undefined, waitsFor: undefined }
      : await requestOrPollBestEffortBackup(context, 'users', status.usersBackup);
  if (waitReason !== undefined) return waitingResult(waitReason, { usersBackup });
  const { cluster, store, snapshot, revision } = plan.point;
  const {
    needsBackup,
    enabled: willAuthBeEnabled,
    live: liveAuthState,
    usersFrom,
    summary: usersSummary,
  } = requireUsersModeAccepted(
    await api.planRestore(snapshot, { cluster, store, revision, into: destinationCluster, users: usersMode }),
  );
  const authenticationFailure = (message: string): RestoreFailure =>
    new RestoreFailure('restore-run.authentication', message);
  if (needsBackup)
    throw authenticationFailure(
      `No backup has etcd's current users, so they cannot be kept. ${describeBackupFailure(usersBackup)}`.trim(),
    );
  const areCurrentUsersUnknown = liveAuthState === 'unknown' && usersBackup?.snapshot === undefined;
  if (
    areCurrentUsersUnknown &&
    willAuthBeEnabled === false &&
    usersMode !== 'none' &&
    plan.destination.expectsAuthentication === true
  )
    throw authenticationFailure(
      `This etcd probably has authentication enabled, but it does not answer, and no backup has its users. ${TURN_OFF_ADVICE}`,
    );
  return doneResult(`Users: ${usersSummary}.`, { usersBackup, usersFrom });
};

/** The BackupTarget reconciler sees that this step has started, and registers the clusters as suspended. */
export const awaitBackupPauseAndCancelJobs: Step = async (context) => {
  const { api } = context;
  const clusters = listDestinationClusters(context);
  let notPausedReason: string | undefined;
  try {
    for (const cluster of clusters) {
      const registeredCluster = await api.getCluster(cluster).catch(ignorePermanentApiError);
      if (registeredCluster === undefined) continue;
      if (
        registeredCluster.suspended !== true &&
        (registeredCluster.schedule?.paused === false || registeredCluster.followSeconds !== undefined)
      )
        notPausedReason = `${cluster} is not paused yet.`;
      // Cancel unfinished jobs, because a retry could read the restored data before it is verified.
      else
        for (const { id } of await api.listUnfinishedJobs(cluster))
          await api.cancelJob(id).catch(ignorePermanentApiError);
    }
  } catch (error) {
    notPausedReason = describeError(error);
  }
  if (notPausedReason === undefined)
    return doneResult(clusters.length === 0 ? NO_TARGET : `Paused the backups of ${clusters.join(', ')}.`);
  return getStepElapsedMs(context) < WAIT_MS
    ? waitingResult(notPausedReason)
    : warningResult(`Backups could not be paused: ${notPausedReason}`);
};

/** Backs etcd up after its clients have stopped. A tenant's rollback needs this snapshot; other runs have the old volumes. */
export const takeSafetyBackup: Step = async (context) => {
  const { plan, status } = context;
  const isTenantRestore = plan.destination.tenant !== undefined;
  if (listDestinationClusters(context).length === 0)
    return warningResult(`${NO_TARGET} Only the old volumes keep its data.`);
  const { backup: safetyBackup, waitsFor: waitReason } = (await isStillWithoutQuorum(context))
    ? { backup: status.usersBackup!, waitsFor: undefined }
    : await (isTenantRestore ? requestOrPollBackup : requestOrPollBestEffortBackup)(
        context,
        'safety',
        status.safetyBackup,
      );
  if (waitReason !== undefined) return waitingResult(waitReason, { safetyBackup });
  // A doubtful snapshot is accepted, because the etcd that needs a restore may be unable to give a better one.
  const { snapshot, proof } = safetyBackup;
  if (isTenantRestore && snapshot === undefined)
    throw new RestoreFailure(
      'restore-run.no-backup',
      `There is no backup to roll back to. ${describeBackupFailure(safetyBackup)}`,
    );
  if (snapshot === undefined)
    return warningResult(`Only the old volumes keep etcd's data. ${describeBackupFailure(safetyBackup)}`, {
      safetyBackup,
    });
  await pinBackup(context, snapshot, QUEUE_PIN_MS).catch(() => undefined);
  const snapshotNoun = proof === 'proven' ? 'snapshot' : 'unverified snapshot';
  return doneResult(`The ${snapshotNoun} ${snapshot} has the state before the restore.`, { safetyBackup });
};

/**
 * A cluster that still has no quorum has accepted no write since the backup in the ReadUsers step, so a second backup
 * would only prolong the outage.
 */
async function isStillWithoutQuorum(context: StepContext): Promise<boolean> {
  const {
    api,
    plan,
    status: { usersBackup, safetyBackup },
  } = context;
  if (plan.users?.live !== 'unknown' || usersBackup === undefined || safetyBackup !== undefined) return false;
  if (usersBackup.proof === 'proven') return false;
  return (
    (await api.probeCluster(listDestinationClusters(context)[0]!).catch(() => undefined))?.quorum !== true
  );
}

/** Confirms the pin that {@link takeSafetyBackup} has queued. */
export const pinSafetyBackup: Step = async (context) => {
  const { safetyBackup } = context.status;
  if (safetyBackup?.snapshot === undefined) return doneResult('There is no safety backup.');
  const pinExpiryOrFailure = await pinBackup(context, safetyBackup.snapshot).catch((error: unknown) => ({
    failure: describeError(error),
  }));
  if ('pinnedUntil' in pinExpiryOrFailure)
    return doneResult(`Retention keeps it until ${pinExpiryOrFailure.pinnedUntil}.`, {
      safetyBackup: { ...safetyBackup, ...pinExpiryOrFailure },
    });
  return warningResult(
    `Pin the safety backup ${safetyBackup.snapshot} yourself, or retention may forget it: ${pinExpiryOrFailure.failure}`,
  );
};

/** Starts the backup of the data that is now served, without waiting for it. It also ends the pause of the backups. */
export const requestPostRestoreBackup: Step = async (context) => {
  const { api, run, plan, status } = context;
  const [cluster, ...otherClusters] = listDestinationClusters(context);
  if (cluster === undefined) return doneResult(NO_TARGET);
  try {
    // After a rollback the members are only starting. A cluster that had no quorum before is not waited for.
    const isEtcdRestarting = status.phase === 'RollingBack' && plan.users?.live !== 'unknown';
    if (
      isEtcdRestarting &&
      getStepElapsedMs(context) < WAIT_MS &&
      (await api.probeCluster(cluster)).quorum !== true
    )
      return waitingResult('Waiting until etcd has a quorum again.');
    const { backup: finalBackup } = await requestOrPollBackup(context, 'final', status.finalBackup);
    for (const otherCluster of otherClusters)
      await api
        .requestBackup(otherCluster, `${run.metadata.uid!}-${otherCluster}`)
        .catch(ignorePermanentApiError);
    return doneResult('Requested a backup.', { finalBackup });
  } catch (error) {
    return doneResult(`The backup will be requested again: ${describeError(error)}`);
  }
};

export const awaitPostRestoreBackup: Step = async (context) => {
  const { status } = context;
  if (listDestinationClusters(context).length === 0) return warningResult(`${NO_TARGET} Create one.`);
  const {
    backup: finalBackup,
    waitsFor: waitReason,
    isStalled,
  } = await requestOrPollBackup(context, 'final', status.finalBackup);
  // A rollback stops waiting for a stalled backup, because the old cluster may have been broken before the restore. The
  // backup job keeps retrying after the run ends.
  const shouldGiveUp =
    status.phase === 'RollingBack' && isStalled === true && getStepElapsedMs(context) > WAIT_MS;
  if (waitReason !== undefined && !shouldGiveUp) return waitingResult(waitReason, { finalBackup });
  if (finalBackup.phase === 'Complete')
    return doneResult(`The snapshot ${finalBackup.snapshot!} has the data that etcd now serves.`, {
      finalBackup,
    });
  const message = `No verified backup has the data that etcd now serves. ${waitReason ?? describeBackupFailure(finalBackup)}`;
  return warningResult(message, {
    finalBackup,
    error: status.error ?? { code: 'restore-run.no-backup', message },
  });
};

const NO_TARGET = 'No BackupTarget backs this etcd up.';

/** Lists the destination's clusters in the API. The first one gets the run's own backups. */
function listDestinationClusters({ plan: { destination } }: StepContext): readonly string[] {
  return destination.tenant === undefined ? (destination.clusters ?? []) : [destination.tenant.cluster];
}

/** Requests a backup or reads its progress, exactly as for a BackupRun. */
async function requestOrPollBackup(
  context: StepContext,
  purpose: string,
  knownBackup: BackupRecord | undefined,
): Promise<Progress> {
  if (knownBackup?.finishedAt !== undefined) return { backup: knownBackup };
  const { api, run } = context;
  const now = new Date();
  let job: JobView | undefined;
  const { waitsFor: waitReason = 'The backup is starting.', ...backup } = await advanceBackupRun({
    api: { ...api, getJob: async (id) => (job = await api.getJob(id)) },
    cluster: listDestinationClusters(context)[0]!,
    now,
    run: {
      metadata: { ...run.metadata, uid: `${run.metadata.uid!}-${purpose}` },
      spec: {},
      status: knownBackup,
    },
  }).catch((error: unknown) => {
    if (!isPermanentApiError(error)) throw error;
    return toFailedStatus({ phase: 'Failed' }, { code: error.code, message: formatWithAdvice(error) }, now);
  });
  if (backup.finishedAt !== undefined) return { backup };
  return {
    backup: { ...backup, error: job?.error },
    waitsFor: `${waitReason} ${job?.error?.message ?? ''}`.trim(),
    isStalled: job?.state !== 'running' || job.error !== undefined,
  };
}

/** Like {@link requestOrPollBackup}, but it ends at the first failed attempt, because a broken etcd must not delay its restore. */
async function requestOrPollBestEffortBackup(
  context: StepContext,
  purpose: string,
  knownBackup: BackupRecord | undefined,
): Promise<Progress> {
  const progress = await requestOrPollBackup(context, purpose, knownBackup).catch(
    (error: unknown): Progress => ({
      backup: knownBackup ?? { phase: 'Pending' },
      waitsFor: describeError(error),
      isStalled: true,
    }),
  );
  const { backup, waitsFor: waitReason, isStalled } = progress;
  // A backup that is running gets half of the step's time, so that it never causes a rollback.
  const halfStepTimeoutMs = context.run.spec.stepTimeoutSeconds * 500;
  const maxBackupWaitMs = isStalled === true ? Math.min(WAIT_MS, halfStepTimeoutMs) : halfStepTimeoutMs;
  if (waitReason === undefined || (backup.error === undefined && getStepElapsedMs(context) < maxBackupWaitMs))
    return progress;
  if (backup.job !== undefined) await context.api.cancelJob(backup.job).catch(() => undefined);
  return {
    backup: toFailedStatus(backup, backup.error ?? { code: 'run.too-late', message: waitReason }, new Date()),
  };
}

/** The pin's expiry is computed from the approval time, so that a repeated request changes nothing. */
async function pinBackup(
  context: StepContext,
  snapshot: string,
  timeoutMs?: number,
): Promise<{ readonly pinnedUntil: string }> {
  const pinnedUntil = new Date(Date.parse(context.status.approval!.at) + PIN_DAYS * 86_400_000).toISOString();
  const { state: pinRequestState } = await context.api.pinSnapshot(snapshot, {
    cluster: listDestinationClusters(context)[0]!,
    until: pinnedUntil,
    timeoutMs,
  });
  if (pinRequestState === 'done') return { pinnedUntil };
  throw new Error('The maintenance worker has not applied the pin.');
}

function describeBackupFailure(backup: BackupRecord | undefined): string {
  return backup?.error === undefined ? '' : `The backup failed: ${formatWithAdvice(backup.error)}`;
}

function ignorePermanentApiError(error: unknown): undefined {
  if (!isPermanentApiError(error)) throw error;
  return undefined;
}
