import { type OpenedSnapshot, SnapshotOperationError, tuneGcForStreaming } from '@etcd-kloset/snapshot-io';
import { offerPointBeforeDeletion } from '@etcd-kloset/health';
import { findRestoreToolOnHost } from '@etcd-kloset/recover';
import {
  type AttachedFile,
  listAttachmentNotes,
  listSnapshotChunks,
  type DataDirPlan,
  describeEndedLeases,
  describeSnapshotOrigin,
  planDataDirRestore,
  planThaw,
  readAttachments,
  readSnapshotMembers,
  requireNotOpaqueForBump,
  requireOutputDoesNotExist,
  requireAttachmentPathsFree,
  restoreToDataDir,
  restoreToFile,
  writeAttachments,
} from '@etcd-kloset/restore';
import {
  formatRestorePoint,
  planRestore,
  planRevisionBump,
  type RestorePlan,
  selectRestorePoint,
} from '@etcd-kloset/restore-plan';
import { requireChunkDecryption, withAccessRecord } from '@etcd-kloset/kloset';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { type restoreOptions } from '../commands/restore.ts';
import { formatBytes, formatCrcAsHex } from '../output/format.ts';
import { formatFields } from '../output/table.ts';
import { rejectRevisionWithTime } from '../store/resolve-restore-point.ts';
import { parsePrefixArgument } from '../store/prefix-argument.ts';
import { withStore } from '../store/with-store.ts';
import { thawIfNeeded, type ThawRequest } from '../thaw/thaw-if-needed.ts';
import {
  listNextStepsForFile,
  buildContainerRestoreCommands,
  chooseSnapshotFileBumpOptions,
  listStepsBeforeStart,
  listNextStepsForDataDir,
  buildOtherMemberCommands,
  formatRestoredRevision,
} from './restore-advice.ts';
import { buildPostRetrievalRestoreArgs } from './restore-after-retrieval.ts';
import { offerCommandWithToken, withDataDirChoices } from './restore-data-dir-choices.ts';
import { requireValidDestinationOptions } from './restore-option-conflicts.ts';
import {
  formatAttachmentCount,
  formatPrefixSummary,
  toPrefixDocument,
  toRestorePointDocument,
} from './restore-output.ts';

type RestoreInvocation = Invocation<typeof restoreOptions>;

export const restore: Action<typeof restoreOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  requireValidDestinationOptions(invocation);
  rejectRevisionWithTime(options);
  tuneGcForStreaming();
  return withStore<ExitCode>(invocation, 'decrypt', async (store, ring) => {
    requireChunkDecryption(ring);
    const [snapshotReference = 'latest'] = invocation.arguments;
    const prefix = parsePrefixArgument(invocation, 1);
    const restorePoint = await offerPointBeforeDeletion(
      await selectRestorePoint({ store, ring }, { ...options, reference: snapshotReference }, signal),
      (revision) => `repeat this command with --revision ${revision}`,
    );
    restorePoint.notes.forEach(report.note);
    restorePoint.warnings.forEach(report.warn);
    const snapshot = await restorePoint.openState();

    // Validate the target first, so that a mistake does not surface after hours of waiting for cold storage.
    const withChoices = withDataDirChoices(invocation, restorePoint);
    const { output, dataDir, thawPlan: onlyPrintsThawPlan } = options;
    const fileBumpOptions = output === undefined ? undefined : chooseSnapshotFileBumpOptions(invocation);
    if (output !== undefined && onlyPrintsThawPlan !== true) await requireOutputDoesNotExist(output);
    if (fileBumpOptions?.isInFile === true) requireNotOpaqueForBump(snapshot.summary);
    if (dataDir !== undefined && onlyPrintsThawPlan !== true)
      await planDataDirWithEtcdutlFallback(snapshot, dataDir, withChoices);
    const retrievalExitCode = await thawIfNeeded(buildThawRequest(snapshot, invocation), {
      ...invocation,
      words: buildPostRetrievalRestoreArgs(invocation, snapshot),
    });
    if (retrievalExitCode !== undefined) return retrievalExitCode;

    report.note(
      `snapshot of ${restorePoint.base.summary.cluster}: ${describeSnapshotOrigin(restorePoint.base.summary)}`,
    );
    const { id, revision } = snapshot.summary;
    const runRecorded = (detail: string, work: () => Promise<void>): Promise<void> =>
      withAccessRecord(snapshot.cluster, { action: 'restore', detail, snapshot: id, revision }, report, work);
    if ((output ?? dataDir) === undefined) {
      await runRecorded('attached files', () => restoreAttachmentsOnly(snapshot, invocation));
      return 0;
    }
    const restorePlan = await withDefaultMembers(
      await planRestore(restorePoint, { ...withChoices.options, ...fileBumpOptions, prefix }, signal).catch(
        (error: unknown) => {
          throw offerCommandWithToken(error, invocation, snapshot);
        },
      ),
    );
    report.note(`restore point: ${formatRestorePoint(restorePlan)}`);
    [
      ...restorePlan.notes.slice(restorePoint.notes.length),
      ...describeEndedLeases(restorePlan.leases),
      ...listAttachmentNotes((snapshot.earlier?.attachments ?? snapshot).summary),
    ].forEach(report.note);
    restorePlan.warnings.slice(restorePoint.warnings.length).forEach(report.warn);
    if (output !== undefined)
      await runRecorded('snapshot file', () =>
        restoreSnapshotFile(restorePlan, output, fileBumpOptions!.isInFile, invocation),
      );
    else
      await runRecorded('data directory', () =>
        restoreDataDirectory(restorePlan, dataDir!, store.storage.url, withChoices),
      );
    return 0;
  });
};

/**
 * Sets the members from which a restored member takes its name and peer URLs. An imported file has them only in its
 * database. A restore of one prefix gets none, because the original members keep serving the other keys.
 */
async function withDefaultMembers(plan: RestorePlan): Promise<RestorePlan> {
  const { snapshot } = plan;
  const { summary, keySubset } = snapshot;
  if (keySubset === undefined && summary.etcd.members.length > 0) return plan;
  const members = (keySubset === undefined ? await readSnapshotMembers(snapshot) : []).map((member) => ({
    ...member,
    peerUrls: [...member.peerUrls],
  }));
  return { ...plan, snapshot: { ...snapshot, summary: { ...summary, etcd: { ...summary.etcd, members } } } };
}

/** Returns a retrieval request for the chunks that this restore reads. */
function buildThawRequest(
  { cluster, summary, snapshotMap, earlier }: OpenedSnapshot,
  { options, signal }: RestoreInvocation,
): ThawRequest {
  const chunks = listSnapshotChunks(
    { summary, snapshotMap, earlier },
    {
      database:
        options.output !== undefined || options.dataDir !== undefined || options.attachments === undefined,
      attachments: options.attachments !== undefined,
    },
  );
  return {
    storage: cluster.store.storage,
    planRetrieval: () => planThaw(cluster, chunks, { signal }),
    document: { snapshot: summary.id, cluster: summary.cluster },
    subject: `snapshot ${summary.id} of ${summary.cluster}`,
  };
}

/** Reads the attached files before anything is written, and throws if they conflict with files in the target folder. */
async function readAttachmentsAndCheckConflicts(
  snapshot: OpenedSnapshot,
  { options, signal }: RestoreInvocation,
): Promise<readonly AttachedFile[]> {
  if (options.attachments === undefined) return [];
  const attachments = await readAttachments(snapshot, signal);
  await requireAttachmentPathsFree(attachments, options.attachments);
  return attachments;
}

/**
 * Plans the data directory. If etcdutl is not on PATH, the one from an etcd container on this host is used.
 * If there is none either, the error explains how to run it from an image.
 */
async function planDataDirWithEtcdutlFallback(
  snapshot: OpenedSnapshot,
  dataDir: string,
  { options, signal, report, arguments: [, prefixArgument] }: RestoreInvocation,
  plan?: RestorePlan,
): Promise<DataDirPlan> {
  const { clusterVersion } = plan?.baseState ?? {};
  const dataDirRequest = {
    ...options,
    dataDir,
    highestRevision: plan?.highestRevision,
    clusterVersion,
    signal,
  };
  try {
    return await planDataDirRestore(snapshot, dataDirRequest);
  } catch (error) {
    if (!(error instanceof SnapshotOperationError) || error.code !== 'restore.no-etcdutl') throw error;
    const { etcd } = snapshot.summary;
    const { tool, inImage: toolInContainerImage } =
      options.etcdutl === undefined
        ? await findRestoreToolOnHost({ root: '/' }, etcd.version ?? etcd.storageVersion)
        : { tool: undefined, inImage: undefined };
    if (tool !== undefined) {
      report.note(`there is no etcdutl on PATH; using ${tool.path}`);
      return planDataDirRestore(snapshot, { ...dataDirRequest, etcdutl: tool.path });
    }
    const imageAdvice =
      toolInContainerImage === undefined
        ? []
        : [
            `A container image on this host contains etcdutl. If you trust that it is etcd's image, add --etcdutl ${toolInContainerImage.path}`,
          ];
    const { highestRevision } = await planRevisionBump(snapshot, options, signal);
    const containerRestoreCommands = buildContainerRestoreCommands(snapshot, {
      ...options,
      below: prefixArgument,
      highestRevision,
    });
    throw new SnapshotOperationError(error.code, error.message, {
      advice: [error.advice, ...imageAdvice, ...containerRestoreCommands].join('\n'),
      context: error.context,
      cause: error.cause,
    });
  }
}

async function restoreSnapshotFile(
  plan: RestorePlan,
  output: string,
  isBumpInFile: boolean,
  invocation: RestoreInvocation,
): Promise<void> {
  const { snapshot, baseState, warnings } = plan;
  const { options, report, signal } = invocation;
  const { summary } = snapshot;
  const attachments = await readAttachmentsAndCheckConflicts(snapshot, invocation);
  const restoredFile = await restoreToFile(snapshot, output, {
    bumpRevision: isBumpInFile ? plan.bumpRevision : 0,
    progress: report.progress,
    note: report.note,
    warn: report.warn,
    signal,
  });
  const { file, size, sha256, statusHash, revision, bumpRevision, leasesMade } = restoredFile;
  const writtenAttachmentPaths = await writeAttachmentsIfRequested(attachments, options.attachments);
  const followUpSteps = listNextStepsForFile(plan, restoredFile, options);
  const isAsBackedUp =
    bumpRevision === 0 && snapshot.baseSnapshot === undefined && snapshot.loss === undefined;
  // --json: with --output
  report.answer(
    {
      snapshot: summary.id,
      cluster: summary.cluster,
      ...toPrefixDocument(snapshot),
      storeId: snapshot.cluster.store.id,
      file,
      size,
      sha256,
      statusHash,
      revision: summary.revision,
      bumpRevision,
      markCompacted: bumpRevision > 0,
      restoredRevision: revision,
      leasesMade,
      ...toRestorePointDocument(plan),
      alarms: baseState.alarms,
      attachments: writtenAttachmentPaths,
      warnings,
      next: followUpSteps.steps,
    },
    () =>
      [
        `restored ${file}`,
        formatFields([
          ['snapshot', summary.id],
          ['keys', formatPrefixSummary(snapshot)],
          ['store', snapshot.cluster.store.id],
          ['revision', formatRestoredRevision(snapshot, restoredFile)],
          ['size', `${formatBytes(size)}, SHA-256 ${sha256} (of the whole file)`],
          [
            'status hash',
            summary.encoding === 'rows'
              ? `${formatCrcAsHex(statusHash)}${isAsBackedUp ? ', as backed up' : ''}`
              : undefined,
          ],
          ['attachments', formatAttachmentCount(writtenAttachmentPaths, options.attachments)],
        ]),
        '',
        followUpSteps.text,
      ].join('\n'),
  );
}

async function restoreDataDirectory(
  restorePlan: RestorePlan,
  target: string,
  storeUrl: string,
  invocation: RestoreInvocation,
): Promise<void> {
  const { options, report, signal } = invocation;
  const [, prefixArgument] = invocation.arguments;
  const { snapshot } = restorePlan;
  const { summary } = snapshot;
  const { alarms } = restorePlan.baseState;
  const dataDirPlan = await planDataDirWithEtcdutlFallback(snapshot, target, invocation, restorePlan);
  dataDirPlan.warnings.forEach(report.warn);
  dataDirPlan.notes.forEach(report.note);
  const attachments = await readAttachmentsAndCheckConflicts(snapshot, invocation);
  const { dataDir, walDir, snapshotFile } = await restoreToDataDir(snapshot, dataDirPlan, {
    progress: report.progress,
    note: report.note,
    warn: report.warn,
    signal,
  });
  const writtenAttachmentPaths = await writeAttachmentsIfRequested(attachments, options.attachments);
  // A remote URL is passed on as given, because its canonical form lacks the login parameters. A folder
  // becomes absolute.
  const storeAddress = storeUrl.startsWith('file:') ? storeUrl : options.store;
  const otherMemberCommands = buildOtherMemberCommands(snapshot, dataDirPlan, {
    ...options,
    below: prefixArgument,
    store: storeAddress,
  });
  const followUpSteps = [
    ...listStepsBeforeStart(snapshot, dataDirPlan),
    ...listNextStepsForDataDir(snapshot, dataDirPlan, alarms),
  ];
  const { tool, name, peerUrls, bumpRevision } = dataDirPlan;
  // --json: with --data-dir
  report.answer(
    {
      snapshot: summary.id,
      cluster: summary.cluster,
      ...toPrefixDocument(snapshot),
      storeId: snapshot.cluster.store.id,
      dataDir,
      walDir: walDir ?? null,
      name,
      peerUrls,
      initialClusterToken: dataDirPlan.initialClusterToken,
      bumpRevision,
      markCompacted: bumpRevision > 0,
      restoredRevision: summary.revision + bumpRevision,
      etcdutl: { path: tool.path, program: tool.program, version: tool.version },
      size: snapshotFile.size,
      sha256: snapshotFile.sha256,
      statusHash: snapshotFile.statusHash,
      revision: summary.revision,
      leasesMade: snapshotFile.leasesMade,
      ...toRestorePointDocument(restorePlan),
      alarms,
      attachments: writtenAttachmentPaths,
      warnings: [...restorePlan.warnings, ...dataDirPlan.warnings],
      otherMembers: otherMemberCommands,
      next: followUpSteps,
    },
    () =>
      [
        `restored ${dataDir}`,
        formatFields([
          ['snapshot', summary.id],
          ['keys', formatPrefixSummary(snapshot)],
          ['store', snapshot.cluster.store.id],
          ['member', name],
          ['peer URLs', peerUrls.join(', ')],
          ['cluster token', dataDirPlan.initialClusterToken],
          [
            'revision',
            formatRestoredRevision(snapshot, { revision: summary.revision + bumpRevision, bumpRevision }),
          ],
          ['created with', `${tool.program} ${tool.version}`],
          ['attachments', formatAttachmentCount(writtenAttachmentPaths, options.attachments)],
        ]),
        ...(otherMemberCommands.length === 0
          ? []
          : [
              '',
              'On the other members, from the same snapshot:',
              ...otherMemberCommands.map(
                ({ name: memberName, command }) => `\n  # ${memberName}\n  ${command}`,
              ),
            ]),
        '',
        'Next:',
        ...followUpSteps.map((step, at) => `  ${at + 1}. ${step}`),
      ].join('\n'),
  );
}

async function restoreAttachmentsOnly(
  snapshot: OpenedSnapshot,
  invocation: RestoreInvocation,
): Promise<void> {
  const { options, report } = invocation;
  const { summary } = snapshot;
  const attachments = await readAttachmentsAndCheckConflicts(snapshot, invocation);
  if (attachments.length === 0) report.warn(`snapshot ${summary.id} has no attachments`);
  const writtenAttachmentPaths = await writeAttachmentsIfRequested(attachments, options.attachments);
  // --json: with only --attachments
  report.answer(
    { snapshot: summary.id, cluster: summary.cluster, attachments: writtenAttachmentPaths },
    () =>
      writtenAttachmentPaths.length === 0
        ? ''
        : `restored ${formatAttachmentCount(writtenAttachmentPaths, options.attachments)!}`,
  );
}

async function writeAttachmentsIfRequested(
  files: readonly AttachedFile[],
  folder: string | undefined,
): Promise<string[]> {
  return folder === undefined || files.length === 0 ? [] : writeAttachments(files, folder);
}
