import {
  canDecryptChunks,
  type Loss,
  describeLoss,
  formatPolicyDuration,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { countKeysByPrefix, type KeyCounts } from '@etcd-kloset/inspect';
import { listEncryptionKeyNotes } from '@etcd-kloset/restore';
import { isStorageError } from '@etcd-kloset/storage';
import { openNamedSnapshot } from '@etcd-kloset/restore-plan';
import { type Action } from '../commands/command.ts';
import { type showOptions } from '../commands/show.ts';
import { toLossDocument, toSnapshotDocument } from '../output/snapshot-json.ts';
import { formatBytes, formatCount, formatCrcAsHex, formatCountWithNoun } from '../output/format.ts';
import {
  listSnapshotMetadataFields,
  listHashFields,
  formatDatabaseSize,
  formatProof,
} from '../output/snapshot-text.ts';
import { formatFields, formatTable } from '../output/table.ts';
import { chooseKeyRole } from '../store/open-keys-from-options.ts';
import { withStore } from '../store/with-store.ts';
import { formatLabels } from './snapshots.ts';

export const showSnapshot: Action<typeof showOptions> = async (invocation) => {
  const { options, sourceOf, report, signal } = invocation;
  const [snapshotReference] = invocation.arguments as [string];
  // If an owner key is given, it is preferred, because only it can count the keys.
  const keyPurpose = chooseKeyRole(options, sourceOf, 'decrypt') === 'owner' ? 'decrypt' : 'read';
  const {
    summary,
    loss,
    counts: keyCounts,
  } = await withStore(invocation, keyPurpose, async (store, ring) => {
    const snapshot = await openNamedSnapshot(
      store,
      ring,
      snapshotReference,
      options.cluster,
      report.warn,
      'show',
    );
    const canCountKeys = canDecryptChunks(ring) && snapshot.summary.encoding === 'rows';
    return {
      summary: snapshot.summary,
      loss: snapshot.loss,
      counts: canCountKeys
        ? await countKeysUnlessInColdStorage(() =>
            countKeysByPrefix(snapshot, { progress: report.progress, signal }),
          )
        : undefined,
    };
  });
  report.answer(toSnapshotDetailsDocument(summary, loss, keyCounts), () =>
    formatSnapshotDetails(summary, loss, keyCounts),
  );
  return 0;
};

/** Counting keys is not worth a retrieval from cold storage. */
async function countKeysUnlessInColdStorage(
  countSnapshotKeys: () => Promise<KeyCounts>,
): Promise<KeyCounts | 'frozen'> {
  try {
    return await countSnapshotKeys();
  } catch (error) {
    if (isStorageError(error) && error.code === 'storage.frozen') return 'frozen';
    throw error;
  }
}

type Counts = KeyCounts | 'frozen' | undefined;

function toSnapshotDetailsDocument(summary: SnapshotSummary, loss: Loss | undefined, keyCounts: Counts) {
  const { keys: keyCount = null, prefixes: countsPerPrefix = null } =
    keyCounts === undefined || keyCounts === 'frozen' ? {} : keyCounts;
  return {
    ...toSnapshotDocument(summary),
    buckets: summary.buckets.map(({ name, rows, bytes }) => ({ name, rows, bytes })),
    stream: summary.stream,
    lost: loss === undefined ? null : toLossDocument(loss),
    keys: keyCount,
    prefixes: countsPerPrefix,
  };
}

function formatSnapshotDetails(summary: SnapshotSummary, loss: Loss | undefined, keyCounts: Counts): string {
  const { id, cluster, rows, bytes, chunks, stream, labels, attachments, warnings, tool, etcd, keepForMs } =
    summary;
  const sections = [
    [
      `snapshot ${id} of ${cluster}`,
      formatFields([
        ...listSnapshotMetadataFields(summary),
        ['rows', `${formatCount(rows.total)}, ${formatCount(rows.new)} of them new`],
        ['size', formatDatabaseSize(summary)],
        ['SHA-256', stream.sha256 || undefined],
        [
          'added',
          `${formatBytes(bytes.added)}, ${formatCountWithNoun(chunks.new, 'new chunk')} of ${formatCount(chunks.total)}`,
        ],
        ...listHashFields(summary),
        ['proof', formatProof(summary)],
        ['permanently lost', loss && describeLoss(loss)],
        ['labels', Object.keys(labels).length === 0 ? undefined : formatLabels(labels)],
        ['requested lifetime', keepForMs === undefined ? undefined : formatPolicyDuration(keepForMs)],
        ['job', summary.request && `${summary.request.job} (trigger: ${summary.request.trigger})`],
        ['requested by', summary.request?.requesters.join(', ') || undefined],
        [
          'alarms',
          etcd.alarms.map(({ memberId, alarm }) => `${alarm} of ${memberId}`).join(', ') || undefined,
        ],
        ['created with', `${tool.name} ${tool.version}`],
      ]),
    ].join('\n'),
    ...(summary.hashKV.length === 0 ? [] : [formatMembersTable(summary)]),
    ...(summary.buckets.length === 0 ? [] : [formatBucketsTable(summary)]),
    ...formatKeyCountSection(summary, keyCounts),
    ...(attachments.length === 0 ? [] : [formatAttachmentsTable(summary)]),
    ...[
      ...listEncryptionKeyNotes(summary),
      ...warnings.map((warning) => `warning during the backup: ${warning}`),
    ],
  ];
  return sections.join('\n\n');
}

function formatMembersTable({ hashKV }: SnapshotSummary): string {
  return formatTable(
    [
      { title: 'MEMBER' },
      { title: 'ID' },
      { title: 'REVISION', right: true },
      { title: 'COMPACTED', right: true },
      { title: 'HASHKV', right: true },
      { title: 'EQUAL' },
    ],
    hashKV.map(({ member, memberId, revision, compactRevision, hash, equal, source: isSourceMember }) => [
      member,
      memberId,
      formatCount(revision),
      formatCount(compactRevision),
      formatCrcAsHex(hash),
      `${equal ? 'yes' : 'NO'}${isSourceMember ? ' (source)' : ''}`,
    ]),
  );
}

function formatBucketsTable({ buckets }: SnapshotSummary): string {
  return formatTable(
    [{ title: 'BUCKET' }, { title: 'ROWS', right: true }, { title: 'BYTES', right: true }],
    buckets.map(({ name, rows, bytes }) => [name, formatCount(rows), formatBytes(bytes)]),
  );
}

function formatKeyCountSection({ encoding }: SnapshotSummary, keyCounts: Counts): string[] {
  if (encoding === 'opaque') return [];
  if (keyCounts === undefined)
    return ['Give the owner key to also see the number of keys under each prefix.'];
  if (keyCounts === 'frozen') {
    return ['The keys cannot be counted, because the snapshot is in cold storage.'];
  }
  return [
    formatTable(
      [
        { title: 'PREFIX' },
        { title: 'KEYS', right: true },
        { title: 'ROWS', right: true },
        { title: 'BYTES', right: true },
      ],
      [
        ...keyCounts.prefixes.map(({ prefix, keys, rows, bytes }) => [
          prefix,
          formatCount(keys),
          formatCount(rows),
          formatBytes(bytes),
        ]),
        ['total', formatCount(keyCounts.keys), formatCount(keyCounts.rows), formatBytes(keyCounts.bytes)],
      ],
    ),
    'KEYS: keys at this revision. ROWS: their versions and deletions that etcd has not compacted. BYTES: size of the rows.',
  ];
}

function formatAttachmentsTable({ attachments }: SnapshotSummary): string {
  return formatTable(
    [{ title: 'ATTACHED' }, { title: 'SIZE', right: true }, { title: 'MODE', right: true }],
    attachments.map(({ name, size, mode }) => [name, formatBytes(size), mode.toString(8).padStart(4, '0')]),
  );
}
