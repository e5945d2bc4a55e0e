import {
  type Cluster,
  listClusterObjects,
  listSnapshots,
  readSnapshotWithRepairs,
  requireKnownClusterName,
  selectClusters,
  recordAccess,
} from '@etcd-kloset/kloset';
import { type Resource, toJson } from '@etcd-kloset/kubernetes';
import {
  listChunksForHistory,
  decryptAndDecodeValue,
  readCustomResourceTypes,
  formatNamespaceSuffix,
  type KeyEvent,
  parseKey,
  readKeyHistory,
  listCandidateKeysForName,
  type ReadValue,
  type Snapshots,
  viewSnapshot,
} from '@etcd-kloset/inspect';
import {
  isKubernetesSnapshot,
  type OpenedSnapshot,
  SnapshotOperationError,
  listKubernetesKeyPrefixes,
} from '@etcd-kloset/snapshot-io';
import { findAmbiguousLatestWarning } from '@etcd-kloset/restore';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { PARTIAL_SUCCESS } from '../commands/exit-codes.ts';
import { type logOptions } from '../commands/key-history.ts';
import {
  diffValueLines,
  chooseDiffLineStyle,
  chooseSecretHider,
  toValueDocument,
} from '../output/value-diff.ts';
import { formatCount, formatTime, formatCountWithNoun } from '../output/format.ts';
import { formatShellCommand } from '../output/shell-command.ts';
import { TextBuffer } from '../output/text-buffer.ts';
import { type LineStyler } from '../output/escaping-writer.ts';
import { loadValueDecryptor } from '../store/decrypt-kubernetes-values.ts';
import { createThawingReader, catchColdStorageExit } from '../store/with-snapshot-view.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import { PROGRAM } from '../version.ts';
import { warnOfUnreadableSnapshots } from './report-unreadable.ts';

type LogInvocation = Invocation<typeof logOptions>;

export const showKeyHistory: Action<typeof logOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const [keyOrObjectName] = invocation.arguments as [string];
  return catchColdStorageExit(() =>
    withStore(invocation, 'decrypt', async (store, ring) => {
      await requireKnownClusterName(store, ring, options.cluster);
      const cluster = requireSingleCluster(await selectClusters(store, ring, options.cluster));
      const { snapshots: listedSnapshots, unreadable } = await listSnapshots([cluster]);
      const summaries = listedSnapshots.map(({ summary }) => summary);
      const newestSnapshot = summaries.at(-1);
      const ambiguousLatestWarning =
        newestSnapshot && (await findAmbiguousLatestWarning({ cluster, summary: newestSnapshot }));
      // A warning is enough here, because each version is listed with its snapshot.
      if (ambiguousLatestWarning !== undefined) report.warn(ambiguousLatestWarning);
      const snapshots = { cluster, summaries, signal };
      const readWithThaw = createThawingReader(invocation, cluster, {
        document: { key: keyOrObjectName },
        subject: `the history of ${keyOrObjectName}`,
      });
      await recordAccess(cluster, { action: 'read', detail: 'log' }, report);
      const exitCode = await readWithThaw(
        () => listChunksForHistory(snapshots),
        () => printHistory(invocation, snapshots, keyOrObjectName),
      );
      return warnOfUnreadableSnapshots(unreadable, report) || exitCode;
    }),
  );
};

function requireSingleCluster([cluster, ...otherClusters]: readonly Cluster[]): Cluster {
  if (cluster !== undefined && otherClusters.length === 0) return cluster;
  throw new UsageError(
    cluster === undefined ? 'There are no clusters in the store.' : 'The store has several clusters.',
    'Give --cluster NAME, or set ETCD_KLOSET_CLUSTER.',
  );
}

/**
 * Returns the snapshots whose attached EncryptionConfigurations may be needed. Kubernetes rotates its
 * encryption keys, so an old version needs the configuration of its own time.
 */
async function openSnapshotsWithAttachments(
  { cluster, summaries }: Snapshots,
  events: readonly KeyEvent[],
): Promise<readonly OpenedSnapshot[]> {
  const newestWithAttachments = summaries.findLast(({ attachments }) => attachments.length > 0);
  const snapshotsWithAttachments = [
    newestWithAttachments,
    ...events.map(({ until: snapshotShowingChange }) => snapshotShowingChange),
  ].flatMap((summary) => (summary === undefined || summary.attachments.length === 0 ? [] : [summary]));
  const snapshotByAttachmentDigests = new Map(
    snapshotsWithAttachments.map((summary) => [
      summary.attachments.map(({ sha256 }) => sha256).join(),
      summary,
    ]),
  );
  return Promise.all(
    Array.from(snapshotByAttachmentDigests.values(), async ({ id }) => ({
      cluster,
      ...(await readSnapshotWithRepairs({ cluster, id }, true)),
    })),
  );
}

/** Buffers the output until all versions are read, because a chunk may turn out to be in cold storage. */
async function printHistory(
  invocation: LogInvocation,
  snapshots: Snapshots,
  keyOrObjectName: string,
): Promise<ExitCode> {
  const { options, report } = invocation;
  const { includeNoise = false, showSecrets = false } = options;
  const hideSecrets = chooseSecretHider(showSecrets);
  const {
    key,
    events,
    omissions,
    readValues: readEntryValues,
  } = await findKeyHistory(snapshots, keyOrObjectName, options.namespace);
  for (const omission of omissions) report.warn(`versions may be missing, because ${omission}`);
  const decryptor = await loadValueDecryptor(
    await openSnapshotsWithAttachments(snapshots, events),
    options.encryptionConfig,
    invocation.signal,
  );
  const outputBuffer = new TextBuffer(options.spoolDir);
  let previousValue: ReadValue | undefined;
  let lastEvent: KeyEvent | undefined;
  let shownCount = 0;
  let omittedNoiseVersionCount = 0;
  try {
    for (const eventBatch of batchBySize(events)) {
      const entries = eventBatch.flatMap(({ entry }) =>
        entry === undefined || entry.isDeleted ? [] : [entry],
      );
      const valuesByEntry = new Map<unknown, ReadValue>();
      await readEntryValues(entries, (at, value) => {
        const bytes = new Uint8Array(value);
        valuesByEntry.set(entries[at], { bytes, content: decryptAndDecodeValue(key, bytes, decryptor) });
      });
      for (const event of eventBatch) {
        const deletedValueSource = findSnapshotWithDeletedValue(event, lastEvent);
        lastEvent = event;
        const currentValue = valuesByEntry.get(event.entry);
        const diffLines = diffValueLines(previousValue, currentValue, {
          withNoise: includeNoise,
          hideSecrets,
        });
        const isNoise =
          previousValue !== undefined &&
          currentValue !== undefined &&
          diffLines.length === 0 &&
          !event.isBack;
        if (isNoise && !includeNoise) {
          omittedNoiseVersionCount++;
          continue;
        }
        const restoreCommand =
          deletedValueSource &&
          buildKeyRestoreCommand(
            deletedValueSource,
            keyOrObjectName,
            options.namespace,
            previousValue?.content.is === 'object',
          );
        if (report.json) {
          const versionJson = toJson(
            toVersionDocument(event, toValueDocument(currentValue, hideSecrets), restoreCommand),
          );
          outputBuffer.add(`${shownCount === 0 ? '' : ',\n'}${versionJson}`);
        } else {
          const titleLines = [
            formatVersionTitle(event, deletedValueSource),
            ...(restoreCommand === undefined ? [] : [`to restore it: ${restoreCommand}`]),
          ];
          outputBuffer.add(`${shownCount === 0 ? '' : '\n'}${[...titleLines, ...diffLines].join('\n')}\n`);
        }
        shownCount++;
        previousValue = currentValue;
      }
    }
    if (report.json) await report.printFormattedPieces(streamJsonArray(outputBuffer));
    else await report.printFormattedPieces(outputBuffer.readPieces(), chooseLineStyle);
  } finally {
    outputBuffer.close();
  }
  if (omittedNoiseVersionCount > 0)
    report.note(
      `omitted: ${formatCountWithNoun(omittedNoiseVersionCount, 'version')} in which only heartbeats or similar fields changed (--include-noise shows them)`,
    );
  return omissions.length === 0 ? 0 : PARTIAL_SUCCESS;
}

function* streamJsonArray(outputBuffer: TextBuffer): Generator<string> {
  yield '[';
  yield* outputBuffer.readPieces();
  yield ']\n';
}

const MAX_BATCH_BYTES = 64 * 1024 * 1024;

/** Splits the events into batches whose values fit in memory. */
function* batchBySize(events: readonly KeyEvent[]): Generator<readonly KeyEvent[]> {
  let eventBatch: KeyEvent[] = [];
  let batchByteCount = 0;
  for (const event of events) {
    const size = event.entry?.valueSize ?? 0;
    if (eventBatch.length > 0 && batchByteCount + size > MAX_BATCH_BYTES) {
      yield eventBatch;
      eventBatch = [];
      batchByteCount = 0;
    }
    eventBatch.push(event);
    batchByteCount += size;
  }
  yield eventBatch;
}

/** @throws SnapshotOperationError `look.no-such-key` if no snapshot has the key */
async function findKeyHistory(
  snapshots: Snapshots,
  keyOrObjectName: string,
  namespace: string | undefined,
): Promise<Awaited<ReturnType<typeof readKeyHistory>> & { readonly key: Uint8Array }> {
  const kubernetesPrefixes = [
    ...new Set(snapshots.summaries.filter(isKubernetesSnapshot).flatMap(listKubernetesKeyPrefixes)),
  ];
  const listCandidateKeys = (
    listCustomResources: () => Promise<readonly Resource[]>,
  ): Promise<readonly string[]> =>
    listCandidateKeysForName(keyOrObjectName, {
      namespace,
      prefixes: kubernetesPrefixes,
      loadCustomResources: listCustomResources,
    });
  const findFirstKeyWithHistory = async (keys: readonly Uint8Array[]) => {
    for (const key of keys) {
      const history = await readKeyHistory(snapshots, key);
      if (history.events.length > 0) return { ...history, key };
    }
    return undefined;
  };
  let candidateKeys = await listCandidateKeys(() => Promise.resolve([]));
  let foundHistory = await findFirstKeyWithHistory([
    ...listSingleObjectKeys(candidateKeys),
    parseKey(keyOrObjectName),
  ]);
  if (foundHistory === undefined && candidateKeys.length === 0) {
    candidateKeys = await listCandidateKeys(() => readLatestCustomResources(snapshots));
    foundHistory = await findFirstKeyWithHistory(listSingleObjectKeys(candidateKeys));
  }
  if (foundHistory !== undefined) return foundHistory;
  throw new SnapshotOperationError(
    'look.no-such-key',
    `no snapshot has ${keyOrObjectName}${formatNamespaceSuffix(candidateKeys, kubernetesPrefixes)}`,
    {
      advice:
        candidateKeys.length === 0
          ? '`etcd-kloset ls` lists the keys. For a custom resource that the cluster no longer defines, add its group: widgets.example.com/one.'
          : 'Give a single object, and its namespace with --namespace. `etcd-kloset find` searches by name.',
    },
  );
}

/** Keeps the keys of single objects. A candidate that ends with a slash is a prefix. */
function listSingleObjectKeys(candidateKeys: readonly string[]): readonly Uint8Array[] {
  return candidateKeys.filter((place) => !place.endsWith('/')).map((place) => Buffer.from(place));
}

async function readLatestCustomResources({
  cluster,
  summaries,
  signal,
}: Snapshots): Promise<readonly Resource[]> {
  const newestKubernetesSnapshot = summaries.findLast(
    (summary) => isKubernetesSnapshot(summary) && summary.encoding === 'rows',
  );
  if (newestKubernetesSnapshot === undefined) return [];
  const { markers } = await listClusterObjects(cluster, signal);
  const view = await viewSnapshot(
    {
      cluster,
      ...(await readSnapshotWithRepairs({ cluster, id: newestKubernetesSnapshot.id, markers }, true)),
    },
    { signal },
  );
  return readCustomResourceTypes(view);
}

/**
 * A snapshot that contains a deleted key. `revision` is set if the key exists only at an earlier revision of
 * that snapshot.
 */
interface DeletedValueSource {
  readonly id: string;
  readonly revision?: number;
}

/**
 * For a deletion, returns the snapshot from which the deleted value can be read.
 *
 * @param previousEvent the deleted version. If it was created and deleted between two snapshots, only the later
 * snapshot has it.
 */
function findSnapshotWithDeletedValue(
  { entry, after: snapshotBeforeChange, until: snapshotShowingChange }: KeyEvent,
  previousEvent: KeyEvent | undefined,
): DeletedValueSource | undefined {
  if (entry?.isDeleted === false) return undefined;
  if (entry !== undefined && previousEvent?.from !== undefined)
    return { id: previousEvent.from.id, revision: entry.modRevision - 1 };
  return entry !== undefined && previousEvent?.until.id === snapshotShowingChange.id
    ? { id: snapshotShowingChange.id, revision: entry.modRevision - 1 }
    : snapshotBeforeChange && { id: snapshotBeforeChange.id };
}

function buildKeyRestoreCommand(
  { id, revision }: DeletedValueSource,
  keyOrObjectName: string,
  namespace: string | undefined,
  isKubernetesObject: boolean,
): string {
  const [, namespaceToExport] = /^(?:namespaces?|ns)\/(.+)$/.exec(keyOrObjectName) ?? [];
  // For a namespace, `export` finds the revision itself, because the namespace's objects are deleted before the namespace itself.
  return formatShellCommand(
    namespaceToExport === undefined
      ? [
          ...[PROGRAM, 'get', id, keyOrObjectName, ...(namespace === undefined ? [] : ['-n', namespace])],
          ...(revision === undefined ? [] : ['--revision', String(revision)]),
          ...(isKubernetesObject ? ['--manifest'] : []),
        ]
      : [PROGRAM, 'export', id, '-n', namespaceToExport, '--output', namespaceToExport],
  );
}

function formatVersionTitle(event: KeyEvent, deletedValueSource: DeletedValueSource | undefined): string {
  const {
    entry,
    after: snapshotBefore,
    until: snapshotShowingChange,
    written: writtenAt,
    from: changeLogBaseSnapshot,
    isBack: wasReinstatedByRestore,
  } = event;
  const timePhrase =
    writtenAt !== undefined
      ? `at ${formatTime(writtenAt.toISOString())}`
      : snapshotBefore === undefined
        ? `before ${formatTime(snapshotShowingChange.time)}`
        : snapshotBefore === snapshotShowingChange
          ? `after ${formatTime(snapshotBefore.time)}`
          : `between ${formatTime(snapshotBefore.time)} and ${formatTime(snapshotShowingChange.time)}`;
  const revisionText = entry === undefined ? '' : ` ${formatCount(entry.modRevision)}`;
  const eventText =
    entry === undefined
      ? 'deleted at a compacted revision'
      : wasReinstatedByRestore
        ? `back to revision${revisionText} after a restore`
        : `${entry.isDeleted ? 'deleted at ' : ''}revision${revisionText}`;
  // For a deletion, name the snapshot that still has the value.
  const revisionSuffix =
    deletedValueSource?.revision === undefined
      ? ''
      : `, at revision ${formatCount(deletedValueSource.revision)}`;
  const firstSeenPhrase =
    changeLogBaseSnapshot === undefined
      ? `first in snapshot ${snapshotShowingChange.id}`
      : `in the change log after snapshot ${changeLogBaseSnapshot.id}`;
  const locationPhrase =
    deletedValueSource === undefined
      ? firstSeenPhrase
      : `last in snapshot ${deletedValueSource.id}${revisionSuffix}`;
  return `${eventText}, ${timePhrase}, ${locationPhrase}`;
}

const chooseLineStyle: LineStyler = (line) =>
  /^(revision|deleted|back)\b/.test(line) ? 'bold' : chooseDiffLineStyle(line);

/** One version in the `--json` result. @json [] */
function toVersionDocument(
  {
    entry,
    after: snapshotBeforeChange,
    until: snapshotShowingChange,
    written: writtenAt,
    from: changeLogBaseSnapshot,
    isBack: wasReinstatedByRestore,
  }: KeyEvent,
  value: ReturnType<typeof toValueDocument>,
  restoreCommand: string | undefined,
) {
  return {
    revision: entry?.modRevision ?? null,
    createRevision: entry?.createRevision ?? null,
    version: entry?.version ?? null,
    deleted: entry?.isDeleted !== false,
    restored: wasReinstatedByRestore,
    after: snapshotBeforeChange?.time ?? null,
    until: snapshotBeforeChange === snapshotShowingChange ? null : snapshotShowingChange.time,
    written: writtenAt?.toISOString() ?? null,
    // The snapshot with which `get --revision` returns this version.
    snapshot: (changeLogBaseSnapshot ?? snapshotShowingChange).id,
    snapshotBefore: snapshotBeforeChange?.id ?? null,
    command: restoreCommand ?? null,
    value,
  };
}
