import { type NewestWrite } from '@etcd-kloset/catalog';
import { toTextOrBase64Field, narrowToPrefix, formatKey, latin1 } from '@etcd-kloset/inspect';
import { type OpenedSnapshot, PipelineError, type Verification } from '@etcd-kloset/pipeline';
import {
  deriveSnapshotAtRevision,
  type AttachedFile,
  chunksOfSnapshot,
  type DataDirPlan,
  findRevisionToExceed,
  listBumpWarnings,
  describeSnapshotOrigin,
  planDataDir,
  planThaw,
  readAttachments,
  requireBumpable,
  requireFreeOutput,
  requireNoConflicts,
  restoreNotices,
  restoreToDataDir,
  restoreToFile,
  readAlarmsAndAuthState,
  type StoredState,
  writeAttachments,
} from '@etcd-kloset/restore';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { type restoreOptions } from '../commands/restore.ts';
import { formatBytes, formatCount, formatHash, plural } from '../output/format.ts';
import { formatFields } from '../output/table.ts';
import { resolveRestorePoint, warnAboutNewerChanges } from '../store/resolve-restore-point.ts';
import { openNamedSnapshot } from '../store/open-snapshot.ts';
import { parsePrefixArgument } from '../store/prefix-argument.ts';
import { withStore } from '../store/with-store.ts';
import { buildLaterRestoreWords } from '../thaw/later-restore.ts';
import { thawIfNeeded, type ThawRequest } from '../thaw/thaw-if-needed.ts';
import {
  nextStepsForFile,
  commandsWithoutEtcdutl,
  resolveSnapshotFileRevisionBump,
  stepsBeforeStart,
  nextSteps,
  buildOtherMemberCommands,
  formatRestoredRevision,
} from './restore-advice.ts';
import { requireValidDestinationOptions } from './restore-option-conflicts.ts';
import { tuneGcForStreaming } from '@etcd-kloset/pipeline';
import { findRestoreToolOnHost } from '@etcd-kloset/recover';

type RestoreInvocation = Invocation<typeof restoreOptions> & {
  /** Set once the store has been asked: see `findRevisionToExceed`. */
  readonly options: { readonly highestRevision?: number };
};

/** The result of the checks that run before anything is written. */
interface Prepared {
  readonly snapshot: OpenedSnapshot;
  readonly state: StoredState;
  readonly attachments: readonly AttachedFile[];
  readonly plan: DataDirPlan | undefined;
  readonly warnings: readonly string[];
  /** The newest stored write, if the restore leaves it out. */
  readonly newer?: NewestWrite | undefined;
}

export const restore: Action<typeof restoreOptions> = async (invocation) => {
  requireValidDestinationOptions(invocation);
  return withStore<ExitCode>(invocation, 'decrypt', async (store, ring) => {
    // Fails early if the key cannot decrypt.
    ring.dataPrivateKey(ring.epoch);
    const [typed] = invocation.arguments as [string];
    const prefix = parsePrefixArgument(invocation, 1);
    const { reference, revision, warnings } = await resolveRestorePoint(
      { store, ring },
      typed,
      invocation.options,
      invocation,
    );
    const named = await openNamedSnapshot(
      store,
      ring,
      reference,
      invocation.options.cluster,
      invocation.report.warn,
      invocation.options.allowIncomplete === true ? 'restore what is left' : 'restore',
    );
    const snapshot =
      revision === undefined ? named : await deriveSnapshotAtRevision(named, revision, invocation.signal);
    const isPointInTime = (invocation.options.time ?? revision) !== undefined;
    const newer = isPointInTime
      ? undefined
      : await warnAboutNewerChanges(snapshot, invocation, typed === 'latest');
    // Validate the target first, so that a mistake does not surface after hours of waiting for cold storage.
    const { output, dataDir, thawPlan: plan } = invocation.options;
    if (output !== undefined && plan !== true) await requireFreeOutput(output);
    if (output !== undefined && resolveSnapshotFileRevisionBump(snapshot, invocation) > 0)
      requireBumpable(snapshot.summary);
    if (dataDir !== undefined && plan !== true) await planDataDirWithFallback(snapshot, dataDir, invocation);
    const words = buildLaterRestoreWords(invocation, typed, snapshot.summary.id);
    const frozen = await thawIfNeeded(buildThawRequest(snapshot, invocation), { ...invocation, words });
    if (frozen !== undefined) return frozen;
    const wanted =
      prefix === undefined ? snapshot : await narrowToPrefix(snapshot, prefix, invocation.signal);
    const highestRevision =
      (output ?? dataDir) === undefined
        ? 0
        : await findRevisionToExceed(wanted, invocation.options, invocation.signal);
    const informed = { ...invocation, options: { ...invocation.options, highestRevision } };
    const ready = await prepareRestore(wanted, informed);
    const prepared = { ...ready, newer, warnings: [...warnings, ...ready.warnings] };
    if (output !== undefined) await restoreSnapshotFile(prepared, output, informed);
    else if (prepared.plan !== undefined)
      await restoreDataDirectory(prepared, prepared.plan, store.storage.url, informed);
    else await restoreAttachmentsOnly(prepared, invocation);
    return 0;
  });
};

/** Returns a retrieval request for the chunks that this restore reads. */
function buildThawRequest(
  { cluster, summary, map }: OpenedSnapshot,
  { options, signal }: RestoreInvocation,
): ThawRequest {
  const chunks = chunksOfSnapshot(
    { summary, map },
    {
      database:
        options.output !== undefined || options.dataDir !== undefined || options.attachments === undefined,
      attachments: options.attachments !== undefined,
    },
  );
  return {
    storage: cluster.store.storage,
    plan: () => planThaw(cluster, chunks, { signal }),
    document: { snapshot: summary.id, cluster: summary.cluster },
    subject: `snapshot ${summary.id} of ${summary.cluster}`,
  };
}

async function prepareRestore(snapshot: OpenedSnapshot, invocation: RestoreInvocation): Promise<Prepared> {
  const { options, report, signal } = invocation;
  report.note(`snapshot of ${snapshot.summary.cluster}: ${describeSnapshotOrigin(snapshot.summary)}`);
  const isDatabaseWanted = options.output !== undefined || options.dataDir !== undefined;
  const state: StoredState = isDatabaseWanted
    ? await readAlarmsAndAuthState(snapshot)
    : { alarms: [], authEnabled: false, clusterVersion: undefined };
  const { warnings, notes } = isDatabaseWanted
    ? restoreNotices(snapshot, state)
    : { warnings: [], notes: [] };
  const plan =
    options.dataDir === undefined
      ? undefined
      : await planDataDirWithFallback(snapshot, options.dataDir, invocation, state.clusterVersion);
  const ofBump = isDatabaseWanted
    ? listBumpWarnings(snapshot.summary, options, options.highestRevision ?? 0)
    : [];
  const allWarnings = [...warnings, ...(plan?.warnings ?? []), ...ofBump];
  allWarnings.forEach(report.warn);
  [...notes, ...(plan?.notes ?? [])].forEach(report.note);
  const attachments = options.attachments === undefined ? [] : await readAttachments(snapshot, signal);
  if (options.attachments !== undefined) await requireNoConflicts(attachments, options.attachments);
  return { snapshot, state, attachments, plan, warnings: allWarnings };
}

/**
 * Plans the data directory. If etcdutl is not on PATH, the one from an etcd container on this host is used.
 * If there is none either, the error explains how to run it from an image.
 */
async function planDataDirWithFallback(
  snapshot: OpenedSnapshot,
  dataDir: string,
  { options, signal, report, arguments: [, below] }: RestoreInvocation,
  clusterVersion?: string,
): Promise<DataDirPlan> {
  const wanted = { ...options, dataDir, clusterVersion, signal };
  try {
    return await planDataDir(snapshot, wanted);
  } catch (error) {
    if (!(error instanceof PipelineError) || error.code !== 'restore.no-etcdutl') throw error;
    const { etcd } = snapshot.summary;
    const { tool, inImage } =
      options.etcdutl === undefined
        ? await findRestoreToolOnHost({ root: '/' }, etcd.version ?? etcd.storageVersion)
        : { tool: undefined, inImage: undefined };
    if (tool !== undefined) {
      report.note(`there is no etcdutl on PATH; using ${tool.path}`);
      return planDataDir(snapshot, { ...wanted, etcdutl: tool.path });
    }
    const image =
      inImage === undefined
        ? []
        : [
            `A container image on this host contains etcdutl. If you trust that it is etcd's image, add --etcdutl ${inImage.path}`,
          ];
    const highestRevision = await findRevisionToExceed(snapshot, options, signal);
    const commands = commandsWithoutEtcdutl(snapshot, { ...options, below, highestRevision });
    throw new PipelineError(error.code, error.message, {
      advice: [error.advice, ...image, ...commands].join('\n'),
      context: error.context,
      cause: error.cause,
    });
  }
}

function restorePointDocument({ status, verifiedUpTo }: Verification, newer: NewestWrite | undefined) {
  return {
    verification: status,
    verifiedUpTo: verifiedUpTo ?? null,
    newerChanges: newer === undefined ? null : { revision: newer.revision, time: newer.time.toISOString() },
  };
}

async function restoreSnapshotFile(
  { snapshot, attachments, state: { alarms }, warnings, newer }: Prepared,
  output: string,
  invocation: RestoreInvocation,
): Promise<void> {
  const { options, report, signal } = invocation;
  const { summary } = snapshot;
  tuneGcForStreaming();
  const restored = await restoreToFile(snapshot, output, {
    bumpRevision: resolveSnapshotFileRevisionBump(snapshot, invocation),
    progress: report.progress,
    note: report.note,
    warn: report.warn,
    signal,
  });
  const { file, size, sha256, statusHash, revision, bumpRevision, leasesMade } = restored;
  const attached = await writeAttachmentsIfRequested(attachments, options.attachments);
  const next = nextStepsForFile(snapshot, restored, options);
  // --json: with --output
  report.answer(
    {
      snapshot: summary.id,
      cluster: summary.cluster,
      ...prefixDocument(snapshot),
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
      ...restorePointDocument(restored.verification, newer),
      alarms,
      attachments: attached,
      warnings,
      next: next.steps,
    },
    () =>
      [
        `restored ${file}`,
        formatFields([
          ['snapshot', summary.id],
          ['keys', formatPrefixSummary(snapshot)],
          ['store', snapshot.cluster.store.id],
          ['revision', formatRestoredRevision(snapshot, restored)],
          ['size', `${formatBytes(size)}, SHA-256 ${sha256} (of the whole file)`],
          [
            'status hash',
            summary.encoding === 'rows'
              ? `${formatHash(statusHash)}${bumpRevision === 0 && snapshot.whole === undefined ? ', as backed up' : ''}`
              : undefined,
          ],
          ['attachments', formatAttachments(attached, options.attachments)],
        ]),
        '',
        next.text,
      ].join('\n'),
  );
}

async function restoreDataDirectory(
  { snapshot, attachments, state: { alarms }, warnings, newer }: Prepared,
  plan: DataDirPlan,
  storeUrl: string,
  { options, report, signal, arguments: [, below] }: RestoreInvocation,
): Promise<void> {
  const { summary } = snapshot;
  const { dataDir, walDir, snapshotFile } = await restoreToDataDir(snapshot, plan, {
    progress: report.progress,
    note: report.note,
    warn: report.warn,
    signal,
  });
  const attached = await writeAttachmentsIfRequested(attachments, options.attachments);
  // A remote URL is passed on as given, because its canonical form lacks the login parameters. A folder
  // becomes absolute.
  const store = storeUrl.startsWith('file:') ? storeUrl : options.store;
  const others = buildOtherMemberCommands(snapshot, plan, { ...options, below, store });
  const next = [...stepsBeforeStart(snapshot, plan), ...nextSteps(snapshot, plan, alarms)];
  const { tool, name, bumpRevision } = plan;
  // --json: with --data-dir
  report.answer(
    {
      snapshot: summary.id,
      cluster: summary.cluster,
      ...prefixDocument(snapshot),
      storeId: snapshot.cluster.store.id,
      dataDir,
      walDir: walDir ?? null,
      name: name ?? 'default',
      initialClusterToken: plan.initialClusterToken,
      bumpRevision,
      markCompacted: bumpRevision > 0,
      restoredRevision: summary.revision + bumpRevision,
      etcdutl: { path: tool.path, program: tool.program, version: tool.version },
      size: snapshotFile.size,
      sha256: snapshotFile.sha256,
      statusHash: snapshotFile.statusHash,
      revision: summary.revision,
      leasesMade: snapshotFile.leasesMade,
      ...restorePointDocument(snapshotFile.verification, newer),
      alarms,
      attachments: attached,
      warnings,
      otherMembers: others,
      next,
    },
    () =>
      [
        `restored ${dataDir}`,
        formatFields([
          ['snapshot', summary.id],
          ['keys', formatPrefixSummary(snapshot)],
          ['store', snapshot.cluster.store.id],
          ['member', name],
          ['cluster token', plan.initialClusterToken],
          [
            'revision',
            formatRestoredRevision(snapshot, { revision: summary.revision + bumpRevision, bumpRevision }),
          ],
          ['created with', `${tool.program} ${tool.version}`],
          ['attachments', formatAttachments(attached, options.attachments)],
        ]),
        ...(others.length === 0
          ? []
          : [
              '',
              'On the other members, from the same snapshot:',
              ...others.map(({ name: other, command }) => `\n  # ${other}\n  ${command}`),
            ]),
        '',
        'Next:',
        ...next.map((step, at) => `  ${at + 1}. ${step}`),
      ].join('\n'),
  );
}

/** Returns the extra `--json` fields of a restore that was limited to a prefix. */
function prefixDocument({ below }: OpenedSnapshot) {
  return below === undefined ? {} : { ...toTextOrBase64Field('prefix', below.prefix), keys: below.keys };
}

/**
 * Describes a restore that was limited to a prefix. The members' hash covers all keys, so a subset is
 * verified only by its row checksums.
 */
function formatPrefixSummary({ below, summary }: OpenedSnapshot): string | undefined {
  if (below === undefined) return undefined;
  const what = `${formatCount(below.keys)} under ${formatKey(latin1(below.prefix))}`;
  return `${what}; all ${formatCount(summary.rows.total)} rows match their backed-up checksums`;
}

async function restoreAttachmentsOnly(
  { snapshot: { summary }, attachments }: Prepared,
  { options, report }: RestoreInvocation,
): Promise<void> {
  if (attachments.length === 0) report.warn(`snapshot ${summary.id} has no attachments`);
  const attached = await writeAttachmentsIfRequested(attachments, options.attachments);
  // --json: with only --attachments
  report.answer({ snapshot: summary.id, cluster: summary.cluster, attachments: attached }, () =>
    attached.length === 0 ? '' : `restored ${formatAttachments(attached, options.attachments)!}`,
  );
}

async function writeAttachmentsIfRequested(
  files: readonly AttachedFile[],
  folder: string | undefined,
): Promise<string[]> {
  return folder === undefined || files.length === 0 ? [] : writeAttachments(files, folder);
}

function formatAttachments(files: readonly string[], folder: string | undefined): string | undefined {
  return folder === undefined ? undefined : `${plural(files.length, 'file')} in ${folder}`;
}
