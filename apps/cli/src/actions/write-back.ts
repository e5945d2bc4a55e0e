import { hash } from 'node:crypto';
import { collectLeaseTtls } from '@etcd-kloset/change-log';
import { offerPoint } from '@etcd-kloset/errors';
import { connectEtcd, type EtcdConnection } from '@etcd-kloset/etcd';
import {
  clusterByName,
  resolveClusterName,
  KlosetStoreError,
  type SnapshotSummary,
  readSegmentsAfterSnapshot,
  recordAccess,
  DEFAULT_KEEP_FOR_MS,
  judgeBackup,
} from '@etcd-kloset/kloset';
import { backupCluster } from '@etcd-kloset/backup';
import {
  type ClusterView,
  listChunksForEntries,
  findEntry,
  findFirstKeyWithPrefix,
  findRevisionBeforeDeletion,
  type KeyChoice,
  type KeyEntry,
  parseKey,
  type KeyPair,
  type KeyView,
  decodeLatin1,
  findSelectedKeysInBothViews,
  planWriteBack,
  viewCluster,
  viewSnapshot,
  skipChangedKeys,
  writeBack as writeKeys,
  type WriteBackPlan,
  type WriteOutcome,
  withShortTtlsForMissingLeases,
} from '@etcd-kloset/inspect';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { readStoredLeaseTtls, getRevisionRange } from '@etcd-kloset/restore';
import { CliError } from '../cli-error.ts';
import { type Action, type Invocation } from '../commands/command.ts';
import { PARTIAL_SUCCESS } from '../commands/exit-codes.ts';
import { type writeBackOptions } from '../commands/write-back.ts';
import { limitYoungGeneration } from '../gc-tuning.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { findNewestSnapshot } from '@etcd-kloset/kloset';
import { openNamedSnapshot } from '@etcd-kloset/restore-plan';
import { requireUserConfirmation } from '../output/confirmation.ts';
import { buildEtcdConnectionSettings } from '../store/etcd-connection.ts';
import { withSnapshotView } from '../store/with-snapshot-view.ts';
import { UsageError } from '../usage-error.ts';
import { closeRestoredDeletions } from '../write-back/close-restored-deletions.ts';
import { findKeysWithLiveLeases } from '../write-back/find-keys-with-live-leases.ts';
import { requireReadableSecrets } from '../write-back/require-readable-secrets.ts';
import { requireSameCluster } from '../write-back/require-same-cluster.ts';
import {
  buildResumeCommand,
  buildUndoCommand,
  formatApiServerAdvice,
} from '../write-back/suggested-commands.ts';
import {
  type WriteBackContext,
  formatInterruption,
  type Outcomes,
  formatOutcome,
  formatPreview,
  buildJsonResult,
} from '../write-back/format-result.ts';
import { requestBackupOfLiveCluster } from '../write-back/request-backup-of-live-cluster.ts';

type WriteBackInvocation = Invocation<typeof writeBackOptions>;

/** The labels of the backup that is taken before a write-back, with which `--resume` validates it. */
interface BackupLabels {
  /** The id of the source snapshot. */
  readonly of?: string | undefined;
  /** The revision to which the keys were being restored. */
  readonly to?: string | undefined;
  /** A digest of the selected keys. */
  readonly keys?: string | undefined;
  /** The cluster's revision when the write-back was planned. */
  readonly at?: string | undefined;
}

/** A backup request cannot set the reserved labels, so a write-back through the API has others, which only it trusts. */
function getLabelPrefix({ api }: WriteBackInvocation['options']): string {
  return api === undefined ? 'before-write-back-' : 'requested-before-write-back-';
}

function readBackupLabels(
  { labels }: SnapshotSummary,
  options: WriteBackInvocation['options'],
): BackupLabels {
  const read = (name: keyof BackupLabels): string | undefined => labels[getLabelPrefix(options) + name];
  return { of: read('of'), to: read('to'), keys: read('keys'), at: read('at') };
}

export const writeBack: Action<typeof writeBackOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const [snapshotReference, ...keyArguments] = invocation.arguments as [string, ...string[]];
  if (options.withLeases === true && options.makePermanent === true)
    throw new UsageError('--with-leases and --make-permanent cannot be combined.');
  const connectionSettings = await buildEtcdConnectionSettings(invocation);
  return withSnapshotView(invocation, snapshotReference, async (snapshotView, readWithThaw, snapshot) => {
    requireCompleteSnapshot(snapshot);
    limitYoungGeneration();
    const liveView = await viewCluster(connectionSettings, { signal });
    try {
      const { summary } = snapshot;
      await requireSameCluster(
        { snapshot, snapshotView, liveView, connection: connectionSettings },
        invocation,
      );
      const keySelectors = await resolveKeyArguments(
        keyArguments,
        options.prefix === true,
        [snapshotView, liveView],
        summary.id,
        report.note,
      );
      refuseRepetitionFromLatest(summary, keySelectors, invocation);
      const backupAndLiveEntryPairs = await findSelectedKeysInBothViews(
        snapshotView,
        liveView,
        keySelectors,
        signal,
      );
      const listNeededChunks = () =>
        listChunksForEntries(backupAndLiveEntryPairs.flatMap((pair) => pair.backupEntry ?? []));
      const kubernetesPrefixes = [...snapshotView.kubernetesPrefixes, ...liveView.kubernetesPrefixes];
      const isKubernetesKey = (key: string): boolean =>
        kubernetesPrefixes.some((each) => key.startsWith(each));
      const shouldRestoreLeasedKey = (key: string): boolean =>
        options.withLeases === true || options.makePermanent === true || isKubernetesKey(key);
      const fullWritePlan = await readWithThaw(listNeededChunks, () =>
        planWriteBack(snapshotView, liveView, backupAndLiveEntryPairs, {
          ...options,
          restoresLeased: shouldRestoreLeasedKey,
          signal,
        }),
      );
      const writeBackIdentity = {
        summary,
        revision: snapshotView.revision,
        keys: digestKeySelection(keySelectors),
      };
      const interruptedRunBackup =
        options.resume === undefined
          ? undefined
          : await openBackupOfInterruptedWriteBack(snapshot, writeBackIdentity, options.resume, invocation);
      const remainingWritePlan =
        interruptedRunBackup === undefined
          ? fullWritePlan
          : await planRemainingWrites(interruptedRunBackup, fullWritePlan, keySelectors, invocation);
      if (interruptedRunBackup === undefined)
        await suggestResume(snapshot, writeBackIdentity, remainingWritePlan, invocation);

      const kubernetesObjectWrites = remainingWritePlan.writes.filter((pair) =>
        isKubernetesKey(pair.latin1Key),
      );
      const attachesLeases =
        options.makePermanent !== true &&
        remainingWritePlan.writes.some(({ backupEntry }) => (backupEntry?.lease ?? 0n) !== 0n);
      const ttlsByLeaseId = attachesLeases
        ? withShortTtlsForMissingLeases(
            await readLeaseTtls(snapshot, snapshotView.revision, signal),
            kubernetesObjectWrites,
          )
        : undefined;
      const writeBackContext = {
        snapshotView,
        liveView,
        summary,
        plan: remainingWritePlan,
        leases: ttlsByLeaseId,
        kubernetesObjectWrites,
        endpoints: options.endpoints,
      };
      const liveLeasePairs = await findKeysWithLiveLeases(
        connectionSettings,
        remainingWritePlan.skippedLeased,
        signal,
      );
      if (liveLeasePairs.length > 0)
        report.warn(
          `the lease of ${formatCountWithNoun(liveLeasePairs.length, 'skipped key')} still exists, so its client may not know of the deletion. To restore such keys, add --with-leases`,
        );
      const closeDeletions = async (outcomes?: ReadonlyMap<KeyPair, string>): Promise<void> => {
        if (options.dryRun === true || (options.targetCluster ?? summary.cluster) !== summary.cluster) return;
        const { revision } = snapshotView;
        const selectedPairs = backupAndLiveEntryPairs;
        await closeRestoredDeletions(
          snapshot,
          { revision, selectedPairs, plan: remainingWritePlan, liveLeasePairs, outcomes },
          report,
        );
      };
      const previewText = formatPreview(writeBackContext);
      refuseKubernetesObjects(writeBackContext, invocation);
      if (options.bypassApiServer === true)
        await readWithThaw(listNeededChunks, () =>
          requireReadableSecrets(writeBackContext, options.encryptionConfig),
        );
      const isPlanComplete =
        remainingWritePlan.changed.length + liveLeasePairs.length === 0 &&
        !hasSelectorOfOnlySkippedKeys(keySelectors, backupAndLiveEntryPairs, remainingWritePlan);
      if (options.dryRun === true || remainingWritePlan.writes.length === 0) {
        await closeDeletions();
        report.answer(buildJsonResult(writeBackContext), () => previewText);
        if (isNewestWrite(invocation) && fullWritePlan.same === backupAndLiveEntryPairs.length)
          report.note(
            '`latest` is the newest stored write, so it may include the mistake. `etcd-kloset restore-points PREFIX` finds the revision before it, for --revision',
          );
        return options.dryRun === true || isPlanComplete ? 0 : PARTIAL_SUCCESS;
      }
      await requireUserConfirmation(invocation, previewText, 'write-back.not-agreed');

      // A resumed write-back needs no new backup: the keys that it writes are unchanged since the backup that the
      // interrupted run took.
      const preWriteBackupSummary =
        interruptedRunBackup?.summary ??
        (await backUpBeforeWriting(snapshot, writeBackIdentity, liveView, connectionSettings, invocation));
      const undoCommand = buildUndoCommand(
        invocation,
        interruptedRunBackup === undefined ? remainingWritePlan.writes : undefined,
        preWriteBackupSummary,
      );
      const commandToResume = buildResumeCommand(
        invocation,
        snapshotView.revision,
        summary,
        preWriteBackupSummary,
      );
      const writeRequest: Work = {
        snapshotView,
        connection: connectionSettings,
        writes: remainingWritePlan.writes,
        leases: ttlsByLeaseId,
        commandToResume,
        undo: undoCommand,
      };
      await recordAccess(
        snapshot.cluster,
        { action: 'restore', detail: 'write-back', snapshot: summary.id, revision: snapshotView.revision },
        report,
      );
      const outcomesByKeyPair = await applyWrites(writeRequest, invocation);
      await closeDeletions(outcomesByKeyPair);
      report.answer(
        buildJsonResult(writeBackContext, {
          outcomes: outcomesByKeyPair,
          backup: preWriteBackupSummary,
          undoCommand,
        }),
        () =>
          formatOutcome(writeBackContext, {
            outcomes: outcomesByKeyPair,
            backup: preWriteBackupSummary,
            undoCommand,
          }),
      );
      const areAllKeysWritten = [...outcomesByKeyPair.values()].every((outcome) => outcome === 'written');
      return areAllKeysWritten && isPlanComplete ? 0 : PARTIAL_SUCCESS;
    } finally {
      await liveView.close();
    }
  });
};

/** The change log has the TTLs of the leases that were granted after the snapshot. */
async function readLeaseTtls(
  snapshot: OpenedSnapshot,
  revision: number,
  signal: AbortSignal,
): Promise<ReadonlyMap<bigint, number>> {
  const { cluster, summary } = snapshot;
  const segments =
    revision > summary.revision ? await readSegmentsAfterSnapshot(cluster, summary, signal) : [];
  return new Map([...collectLeaseTtls(segments, revision), ...(await readStoredLeaseTtls(snapshot))]);
}

/**
 * Whether a KEY argument selects only keys that are skipped because of their leases. The user then meant these keys,
 * unlike the locks among the other keys of a folder.
 */
function hasSelectorOfOnlySkippedKeys(
  keySelectors: readonly KeyChoice[],
  selectedPairs: readonly KeyPair[],
  { skippedLeased }: WriteBackPlan,
): boolean {
  const skippedPairs = new Set(skippedLeased);
  return keySelectors.some(({ key, isPrefix }) => {
    const selectedKey = decodeLatin1(key);
    const isSelected = ({ latin1Key }: KeyPair): boolean =>
      isPrefix ? latin1Key.startsWith(selectedKey) : latin1Key === selectedKey;
    return (
      skippedLeased.some(isSelected) &&
      selectedPairs.every((pair) => !isSelected(pair) || skippedPairs.has(pair))
    );
  });
}

function isNewestWrite({ arguments: [reference], options }: WriteBackInvocation): boolean {
  return reference === 'latest' && options.revision === undefined && options.time === undefined;
}

/**
 * A write-back's own backup becomes the latest snapshot, so the same command would undo the write-back the second time.
 *
 * @throws CliError `write-back.latest`
 */
function refuseRepetitionFromLatest(
  latest: SnapshotSummary,
  keySelectors: readonly KeyChoice[],
  invocation: WriteBackInvocation,
): void {
  const { of: snapshot, to, keys } = readBackupLabels(latest, invocation.options);
  if (!isNewestWrite(invocation) || snapshot === undefined || keys !== digestKeySelection(keySelectors))
    return;
  throw new CliError(
    'write-back.latest',
    `the latest snapshot, ${latest.id}, has the state before an earlier write-back of these keys, so it could undo that write-back`,
    {
      advice: `To undo it, name snapshot ${latest.id}. To repeat it, name snapshot ${snapshot} with revision ${to}.`,
      context: { snapshot: latest.id, ...offerPoint({ snapshot, revision: Number(to) }) },
    },
  );
}

/** An incomplete snapshot may be read, but must not be written back. */
function requireCompleteSnapshot(snapshot: OpenedSnapshot): void {
  const { id } = snapshot.summary;
  if (snapshot.loss === undefined) return;
  throw new KlosetStoreError(
    'snapshot.incomplete',
    `snapshot ${id} has lost rows, so its keys may be missing or outdated`,
    {
      advice: 'Use another snapshot. `etcd-kloset get` shows what this one still contains.',
      context: { snapshot: id },
    },
  );
}

/** Identifies a write-back by its source snapshot, revision and keys. */
interface WriteBackIdentity {
  readonly summary: SnapshotSummary;
  readonly revision: number;
  /** See {@link digestKeySelection}. */
  readonly keys: string;
}

function digestKeySelection(keySelectors: readonly KeyChoice[]): string {
  const serializedSelectors = keySelectors
    .map(({ key, isPrefix }) => JSON.stringify([decodeLatin1(key), isPrefix]))
    .sort();
  return hash('sha256', serializedSelectors.join()).slice(0, 16);
}

/**
 * Whether a snapshot is the backup taken before the same write-back. The source may match by revision alone, because the
 * same revision can later resolve to another snapshot, even to this backup.
 */
function isBackupTakenBeforeWriteBack(
  backup: SnapshotSummary,
  { summary: { id }, revision, keys: keySelectionDigest }: WriteBackIdentity,
  options: WriteBackInvocation['options'],
): boolean {
  const labels = readBackupLabels(backup, options);
  const hasSameSourceOrRevision = labels.of === id || labels.to === String(revision);
  return hasSameSourceOrRevision && labels.keys === keySelectionDigest;
}

/** Opens the backup that the interrupted write-back took. @throws CliError `write-back.not-begun` */
async function openBackupOfInterruptedWriteBack(
  { cluster: { store, ring }, summary }: OpenedSnapshot,
  writeBackIdentity: WriteBackIdentity,
  snapshotReference: string,
  { options, report }: WriteBackInvocation,
): Promise<OpenedSnapshot> {
  const preWriteBackup = await openNamedSnapshot(
    store,
    ring,
    snapshotReference,
    options.targetCluster ?? summary.cluster,
    report.warn,
    'look',
  );
  const { id } = preWriteBackup.summary;
  if (
    isBackupTakenBeforeWriteBack(preWriteBackup.summary, writeBackIdentity, options) &&
    readBackupLabels(preWriteBackup.summary, options).to === String(writeBackIdentity.revision)
  )
    return preWriteBackup;
  throw new CliError(
    'write-back.not-begun',
    `snapshot ${id} is not the verified backup of a write-back of these keys from ${summary.id} at revision ${writeBackIdentity.revision}`,
    { advice: 'Run the command that the interrupted write-back printed, or omit --resume.' },
  );
}

async function planRemainingWrites(
  preWriteBackup: OpenedSnapshot,
  plan: WriteBackPlan,
  keySelectors: readonly KeyChoice[],
  { options, signal }: WriteBackInvocation,
): Promise<WriteBackPlan> {
  const { from, to } = getRevisionRange(preWriteBackup.summary);
  const plannedAtRevision = Math.min(to, Number(readBackupLabels(preWriteBackup.summary, options).at ?? to));
  // etcd may have compacted the planned revision while the user was reading the preview.
  const backupView = await viewSnapshot(preWriteBackup, {
    revision: Math.max(from, plannedAtRevision),
    signal,
  });
  try {
    return await skipChangedKeys(plan, plannedAtRevision, backupView, keySelectors, signal);
  } finally {
    await backupView.close();
  }
}

/**
 * Suggests `--resume` if the same write-back was started before. A killed write-back could not print that
 * advice itself.
 */
async function suggestResume(
  { cluster, summary }: OpenedSnapshot,
  writeBackIdentity: WriteBackIdentity,
  { writes }: WriteBackPlan,
  { options, report }: WriteBackInvocation,
): Promise<void> {
  const changesExistingKeys = writes.some(({ liveEntry }) => liveEntry !== undefined);
  if (!changesExistingKeys || (options.targetCluster ?? summary.cluster) !== summary.cluster) return;
  const preWriteBackup = await findNewestSnapshot(cluster, (each) =>
    isBackupTakenBeforeWriteBack(each, writeBackIdentity, options),
  );
  if (preWriteBackup === undefined) return;
  const revision = readBackupLabels(preWriteBackup, options).to;
  const revisionOption = revision === String(writeBackIdentity.revision) ? '' : `--revision ${revision} and `;
  report.note(
    `a write-back of these keys was started before, after backup ${preWriteBackup.id}. If that was interrupted, add ${revisionOption}--resume ${preWriteBackup.id} to keep what other clients have written since`,
  );
}

/**
 * Resolves the KEY arguments. `app/config` means that key if it exists, and otherwise the folder
 * `app/config/`.
 */
async function resolveKeyArguments(
  words: readonly string[],
  isPrefix: boolean,
  views: readonly [then: KeyView, now: KeyView],
  snapshotId: string,
  note: (sentence: string) => void,
): Promise<KeyChoice[]> {
  const keySelectors: KeyChoice[] = [];
  for (const keyArgument of words) {
    const key = parseKey(keyArgument);
    const isFolder = isPrefix || keyArgument.endsWith('/');
    const folderPrefix = isFolder ? key : Buffer.concat([key, Buffer.from('/')]);
    if (!isFolder && (await existsInAnyView(views, (view) => findEntry(view, key)))) {
      keySelectors.push({ key, isPrefix: false });
      if (await existsInAnyView(views, (view) => findFirstKeyWithPrefix(view, folderPrefix)))
        note(`${keyArgument} selects only that key: use ${keyArgument}/ for the keys under it`);
    } else if (
      (isFolder || keyArgument !== '') &&
      (await existsInAnyView(views, (view) => findFirstKeyWithPrefix(view, folderPrefix)))
    ) {
      keySelectors.push({ key: folderPrefix, isPrefix: true });
    } else {
      const [requestedKey, requestedFolder] = [decodeLatin1(key), decodeLatin1(folderPrefix)];
      const beforeDeletion = await findRevisionBeforeDeletion(
        views[0],
        (each) => each === requestedKey || each.startsWith(requestedFolder),
      );
      throw beforeDeletion === undefined
        ? noSuchKeyError(keyArgument, views)
        : deletedKeyError(keyArgument, snapshotId, beforeDeletion.revision);
    }
  }
  return keySelectors;
}

async function existsInAnyView(
  views: readonly KeyView[],
  find: (view: KeyView) => Promise<KeyEntry | undefined>,
): Promise<boolean> {
  for (const view of views) if ((await find(view)) !== undefined) return true;
  return false;
}

function deletedKeyError(keyArgument: string, snapshot: string, revision: number): CliError {
  return new CliError(
    'write-back.no-such-key',
    `the restore point includes the deletion of ${JSON.stringify(keyArgument)}, which began at revision ${revision + 1}`,
    {
      advice: `To restore the state before the deletion, name revision ${revision}.`,
      context: offerPoint({ snapshot, revision }),
    },
  );
}

function noSuchKeyError(keyArgument: string, [snapshotView]: readonly [KeyView, KeyView]): CliError {
  return new CliError(
    'write-back.no-such-key',
    `neither ${snapshotView.title} nor the live cluster has a key ${JSON.stringify(keyArgument)}, or any key under it`,
    {
      advice:
        '`etcd-kloset ls` lists the keys. Add --prefix to match the start of keys.' +
        (snapshotView.kubernetesPrefixes.length === 0
          ? ''
          : ' Restore Kubernetes objects, such as deployment/web, with `etcd-kloset revert`.'),
    },
  );
}

/**
 * @throws CliError `write-back.kubernetes` if Kubernetes objects would be written without
 * `--bypass-api-server`
 */
function refuseKubernetesObjects(writeBackContext: WriteBackContext, invocation: WriteBackInvocation): void {
  const { kubernetesObjectWrites, summary } = writeBackContext;
  const { options, report } = invocation;
  if (kubernetesObjectWrites.length === 0 || options.bypassApiServer === true) return;
  const refusalMessage = `${formatCountWithNoun(kubernetesObjectWrites.length, 'key is a Kubernetes object', 'keys are Kubernetes objects')}, which should be written through the API server`;
  const advice = formatApiServerAdvice(invocation, writeBackContext);
  if (options.dryRun === true) {
    report.warn(`${refusalMessage}\n${advice}`);
    return;
  }
  throw new CliError('write-back.kubernetes', refusalMessage, { advice, context: { snapshot: summary.id } });
}

/** @throws CliError `write-back.no-backup`, or any error of the backup */
async function backUpBeforeWriting(
  { cluster: { store, ring }, summary }: OpenedSnapshot,
  { revision, keys }: WriteBackIdentity,
  liveView: Pick<ClusterView, 'revision' | 'clusterId'>,
  connectionSettings: EtcdConnection,
  invocation: WriteBackInvocation,
): Promise<SnapshotSummary> {
  const { options, report, signal } = invocation;
  report.note('backing the cluster up before the first write');
  const cluster = await resolveClusterName(store, ring, options.targetCluster ?? summary.cluster);
  const backupLabels: BackupLabels = {
    of: summary.id,
    to: String(revision),
    keys,
    at: String(liveView.revision),
  };
  const labels = Object.fromEntries(
    Object.entries(backupLabels).map(([name, value]) => [getLabelPrefix(options) + name, value as string]),
  );
  const backup =
    options.api === undefined
      ? await backupCluster({
          keepForMs: DEFAULT_KEEP_FOR_MS,
          // Corrupt objects are stored again instead of being read from older versions.
          store: { ...store, onRecovered: undefined },
          ring,
          cluster,
          connection: connectionSettings,
          labels,
          spoolFolder: options.spoolDir,
          stallTimeoutMs: options.stallTimeout,
          signal,
          progress: report.progress,
          note: report.note,
          warn: report.warn,
        })
      : await requestBackupOfLiveCluster(
          options.api,
          clusterByName(store, ring, cluster),
          liveView,
          labels,
          invocation,
        );
  // A doubtful backup does not stop the write-back, because the etcd that needs it may be unable to give a better one.
  const doubt = judgeBackup(backup);
  if (doubt !== undefined) report.warn(doubt.message);
  return backup;
}

interface Work {
  readonly snapshotView: KeyView;
  readonly connection: EtcdConnection;
  readonly writes: readonly KeyPair[];
  readonly leases: ReadonlyMap<bigint, number> | undefined;
  readonly commandToResume: string;
  readonly undo: string;
}

/** Writes the keys. On an error or interruption, it reports what was written and how to resume or undo. */
async function applyWrites(
  { snapshotView, connection: connectionSettings, writes, leases, commandToResume, undo: undoCommand }: Work,
  { report, signal }: WriteBackInvocation,
): Promise<Outcomes> {
  const outcomesByKeyPair = new Map<KeyPair, WriteOutcome>();
  const recordWriteOutcome = (pairs: readonly KeyPair[], outcome: WriteOutcome): void => {
    for (const pair of pairs) outcomesByKeyPair.set(pair, outcome);
  };
  try {
    // The client gets no abort signal, so that a started transaction completes and its outcome is known.
    const client = await connectEtcd(connectionSettings);
    try {
      await writeKeys(client, snapshotView, writes, {
        leases,
        onOutcome: recordWriteOutcome,
        signal,
      });
    } finally {
      client.close();
    }
  } catch (error) {
    report.warn(formatInterruption(writes, outcomesByKeyPair, { goOn: commandToResume, undo: undoCommand }));
    throw error;
  }
  return outcomesByKeyPair;
}
