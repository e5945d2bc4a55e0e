import { addChild, emitOnce, getBackupOrigin } from '@etcd-kloset/jobs/internal';
import {
  clusterByName,
  EXTRA_BASE_FULL_EVERY_MS,
  isExtraBaseSnapshot,
  KlosetStoreError,
} from '@etcd-kloset/kloset';
import { draftSnapshot, type MakeSink, parseJoinedHostFiles, type SnapshotDraft } from '@etcd-kloset/backup';
import {
  getActiveTraceparent,
  hasTunnel,
  resolveAttachments,
  resolveConnection,
  traceFanOutJob,
  runInSpan,
  PlatformError,
  type RegisteredCluster,
  type StoreOpenedForCluster,
} from '@etcd-kloset/platform';
import { type WaitForSlot } from './backup-slots.ts';
import { stageDraft } from './commit-backup.ts';
import { type BackupRun } from './context.ts';
import { createInProcessSink, createStagingChunkSink } from './chunk-sinks.ts';
import { type ProgressReporter, createProgressReporter } from './progress.ts';
import { requireVerifiedWhileWaiting } from './wait-for-join-jobs.ts';
import { getKeepForMs } from '@etcd-kloset/platform';

/**
 * The `read` step: spools the snapshot stream at etcd's full speed, stages the new rows as chunks as space
 * allows, and stages the draft for the `commit` step.
 *
 * @returns the key epoch of the draft
 */
export async function readClusterAndStageChunks(
  run: BackupRun,
  waitForSlot: WaitForSlot,
  signal: AbortSignal,
): Promise<number> {
  const { job, metrics, redis, stores, telemetry } = run;
  const { backup: backupId, attempt: attemptId, cluster, store } = job.data;
  const startedAt = performance.now();
  const eventData = { backup: backupId, attempt: attemptId!, cluster, store, ...getBackupOrigin(job.data) };
  const definition = await readDefinitionFromStore(run);
  await emitOnce(redis, 'backup.started', eventData, { traceparent: getActiveTraceparent() });
  const openedStore = await stores.openForCluster(store, 'backup', { name: cluster });
  const progressReporter = createProgressReporter(run);
  // Stops the listener for stored chunks when this step ends for any reason.
  const readStepController = new AbortController();
  const readStepSignal = AbortSignal.any([signal, readStepController.signal]);
  try {
    await runInSpan(
      telemetry.tracer,
      'read',
      { 'kloset.cluster': cluster, 'kloset.store': store },
      async () => {
        const draft = await readClusterIntoDraft(
          run,
          definition,
          openedStore,
          progressReporter,
          waitForSlot,
          readStepSignal,
        );
        if (hasTunnel(definition)) requireVerifiedWhileWaiting(run, draft);
        progressReporter.setStage('wait');
        await stageDraft(run, clusterByName(openedStore.store, openedStore.ring, cluster), draft, signal);
        metrics.streamBytes.add(draft.summary.bytes.stream);
        metrics.rows.add(draft.summary.rows.new, { kind: 'new' });
        metrics.rows.add(draft.summary.rows.total - draft.summary.rows.new, { kind: 'known' });
      },
    );
  } finally {
    readStepController.abort();
    await progressReporter.flushAndStop();
  }
  metrics.stageDuration.record((performance.now() - startedAt) / 1000, { stage: 'read' });
  return openedStore.ring.epoch;
}

/**
 * Reads the cluster's definition from the store, because a tampered Redis cache could redirect the password.
 * The job must name the cluster's own store, so that a forged job cannot send the data to another one.
 */
async function readDefinitionFromStore({ job, registry }: BackupRun): Promise<RegisteredCluster> {
  const { cluster, store } = job.data;
  const definition = await registry.getFromStore(cluster);
  if (definition === undefined) {
    const unreadableDefinitionProblem = registry
      .listProblems()
      .find(({ kind, cluster: name }) => kind === 'unreadable' && name === cluster);
    if (unreadableDefinitionProblem !== undefined)
      throw unreadableDefinitionProblem.needsNewerKey === true
        ? new KlosetStoreError('key.epoch', unreadableDefinitionProblem.message, {
            context: { needsNewerKey: true },
          })
        : new PlatformError('cluster.unknown', unreadableDefinitionProblem.message);
    throw new PlatformError('cluster.unknown', `There is no cluster ${JSON.stringify(cluster)} any more.`, {
      advice:
        'It was removed after the backup was requested, or this worker still runs with an older configuration because a rollout has not finished.',
    });
  }
  if (definition.store === store) return definition;
  throw new PlatformError(
    'cluster.other-store',
    `The cluster ${JSON.stringify(cluster)} is backed up into the store ${definition.store}, not into ${store}.`,
    {
      advice: 'Request a new backup, and give the API and all workers the same configuration.',
      retryable: true,
    },
  );
}

async function readClusterIntoDraft(
  run: BackupRun,
  definition: RegisteredCluster,
  { store, ring, overridesAddressLock }: StoreOpenedForCluster,
  progressReporter: ProgressReporter,
  waitForSlot: WaitForSlot,
  signal: AbortSignal,
): Promise<SnapshotDraft> {
  const { config, job, log, metrics, redis, registry } = run;
  const logFields = { cluster: definition.name, store: definition.store };
  const { limits, secrets: secretsConfig } = config;
  const { credentials, attachments, hostFiles: joinedHostFiles } = await registry.readSecrets(definition);
  const warn = (sentence: string): void => log.warn(sentence);
  const hostFiles = joinedHostFiles === undefined ? [] : parseJoinedHostFiles(joinedHostFiles, warn);
  return await draftSnapshot({
    store,
    ring,
    cluster: definition.name,
    connection: await resolveConnection(definition, secretsConfig.folder, {
      credentials,
      redis,
      onWarning: warn,
    }),
    proof: definition.proof,
    verifyChangeLog: definition.followSeconds !== undefined,
    onGap: (gap) => {
      metrics.changeLogGaps.add(1, logFields);
      return emitOnce(redis, 'cluster.gap', { ...logFields, ...gap });
    },
    fullEveryMs:
      (definition.fullEverySeconds && definition.fullEverySeconds * 1000) ??
      (isExtraBaseSnapshot(job.data) ? EXTRA_BASE_FULL_EVERY_MS : undefined),
    labels: { ...job.data.labels, ...definition.labels },
    keepForMs: getKeepForMs(job.data),
    request: {
      job: job.data.backup,
      trigger: job.data.trigger,
      requesters: getBackupOrigin(job.data).requesters,
      labelKeys: Object.keys(job.data.labels ?? {}).filter((key) => !Object.hasOwn(definition.labels, key)),
    },
    attach: await resolveAttachments(definition, secretsConfig.folder),
    encryptedAttachments: [...attachments, ...hostFiles],
    spoolFolder: limits.spoolFolder,
    spoolBytes: limits.spoolBytes,
    stallTimeoutMs: limits.stallTimeout,
    beforeReading: waitForSlot,
    signal,
    progress: (currentProgress) => progressReporter.recordProgress(currentProgress),
    note: (sentence) => log.debug(sentence),
    warn,
    // A storage writer has no key to read the policy, and must not take a lock period from Redis.
    makeSink:
      job.data.sealsItself === true || overridesAddressLock
        ? (threads, cluster) => createInProcessSink(cluster, threads, progressReporter)
        : createStagingSinkFactory(run, progressReporter, signal),
  });
}

function createStagingSinkFactory(
  { chunks: chunkQueue, job, staging }: BackupRun,
  progressReporter: ProgressReporter,
  signal: AbortSignal,
): MakeSink {
  const { backup: backupId, attempt: attemptId, store } = job.data;
  const parentJob = { id: job.id!, queue: job.queueQualifiedName };
  return (threads, cluster) =>
    createStagingChunkSink({
      staging,
      attempt: { backup: backupId, attempt: attemptId! },
      store,
      cluster,
      threads,
      signal,
      onCut: () => progressReporter.countCutChunk(),
      onStored: (chunk) => progressReporter.countStoredChunk(chunk),
      // The job id is unique per attempt and chunk. The first jobs join this trace, and the rest only link to
      // it.
      addEncryptionJob: (encryptionJob) =>
        traceFanOutJob(encryptionJob.chunk.sequence, () =>
          addChild(parentJob, chunkQueue, encryptionJob, {
            jobId: `${encryptionJob.chunk.attempt}-${encryptionJob.chunk.sequence}`,
          }),
        ),
    });
}
