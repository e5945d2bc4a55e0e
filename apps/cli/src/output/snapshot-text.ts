import { type SnapshotSummary } from '@etcd-kloset/kloset';
import {
  formatBytes,
  formatCount,
  formatDuration,
  formatCrcAsHex,
  formatTime,
  formatCountWithNoun,
} from './format.ts';
import { formatFields } from './table.ts';

export function formatSnapshotTitle({ id, cluster }: SnapshotSummary): string {
  return `snapshot ${id} of ${cluster}`;
}

/**
 * Formats the result of a backup or an import.
 *
 * @param timeSourceText where the time of an imported file came from
 */
export function formatBackupOrImportResult(summary: SnapshotSummary, timeSourceText?: string): string {
  const { rows, bytes, chunks, durationMs } = summary;
  return [
    formatSnapshotTitle(summary),
    formatFields([
      ...listSnapshotMetadataFields(summary).map(([name, text]): [string, string | undefined] =>
        name === 'time' && timeSourceText !== undefined
          ? [name, `${text!}, ${timeSourceText}`]
          : [name, text],
      ),
      [
        'rows',
        `${formatCount(rows.total)}: ${formatCount(rows.new)} new, ${formatCount(rows.total - rows.new)} unchanged`,
      ],
      ['size', formatDatabaseSize(summary)],
      [
        'added',
        `${formatBytes(bytes.added)}, ${formatCountWithNoun(chunks.new, 'new chunk')} of ${formatCount(chunks.total)}`,
      ],
      ...listHashFields(summary),
      ['took', formatDuration(durationMs)],
      ['proof', formatProof(summary)],
    ]),
  ].join('\n');
}

/** An incremental snapshot holds the whole database, although only the changes were read. */
export function formatDatabaseSize({ stream, bytes }: SnapshotSummary): string {
  const size = formatBytes(stream.bytes);
  return stream.sha256 === '' ? `${size} (incremental: ${formatBytes(bytes.stream)} read)` : size;
}

export function listSnapshotMetadataFields({
  time,
  revision,
  compactRevision,
  etcd,
  encoding,
  opaqueReason,
  parent,
  basis: incrementalBasis,
  lastUnambiguousId,
  copiedFrom,
}: SnapshotSummary): [string, string | undefined][] {
  const compactionSuffix = compactRevision > 0 ? `, compacted up to ${formatCount(compactRevision)}` : '';
  const etcdVersion = etcd.version ?? etcd.storageVersion;
  return [
    ['time', formatTime(time)],
    ['revision', `${formatCount(revision)}${compactionSuffix}`],
    ['etcd', [etcdVersion, etcd.member && `member ${etcd.member}`].filter(Boolean).join(', ') || undefined],
    [
      'encoding',
      encoding === 'rows' ? undefined : `stored as an opaque file: ${opaqueReason ?? 'unknown reason'}`,
    ],
    ['parent', parent],
    ['last full snapshot', incrementalBasis?.full],
    ['replaces', lastUnambiguousId && `${lastUnambiguousId}, which seems to be of a different cluster`],
    ['copied from', copiedFrom && `store ${copiedFrom.store}`],
  ];
}

export function listHashFields({
  statusHash,
  encoding,
  hashKV,
  etcd,
}: SnapshotSummary): [string, string | undefined][] {
  const matchingMemberCount = hashKV.filter((answer) => answer.equal).length;
  const voterCount = Math.max(hashKV.length, etcd.members.filter(({ learner }) => !learner).length);
  const unansweredVoterCount = voterCount - hashKV.length;
  return [
    ['status hash', encoding === 'rows' ? formatCrcAsHex(statusHash) : undefined],
    [
      'members',
      // Behind a grpc-proxy the number of voters is unknown.
      hashKV.length === 0 || etcd.members.length === 0
        ? undefined
        : `${matchingMemberCount} of ${formatCountWithNoun(voterCount, 'voter')} ${matchingMemberCount === 1 ? 'has' : 'have'} the same HashKV${unansweredVoterCount === 0 ? '' : `; ${unansweredVoterCount} did not answer`}`,
    ],
  ];
}

/** The words for the stored values of `proof`. */
export const PROOF_LABELS = { proven: 'verified', unproven: 'unverified', mismatch: 'mismatch' } as const;

export function formatProof({ proof, proofReason }: SnapshotSummary): string {
  return proofReason === undefined ? PROOF_LABELS[proof] : `${PROOF_LABELS[proof]}: ${proofReason}`;
}
