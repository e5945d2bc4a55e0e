import { type Loss, type SnapshotSummary } from '@etcd-kloset/kloset';

/**
 * Returns a snapshot for `--json`. Fields may be added but never removed. Missing values are null, so that
 * every field is always present. Hashes are numbers, as in etcdutl's JSON output.
 */
export function toSnapshotDocument(summary: SnapshotSummary) {
  const { id, cluster, time, source, etcd } = summary;
  return {
    snapshot: id,
    cluster,
    time,
    source,
    revision: summary.revision,
    compactRevision: summary.compactRevision,
    member: etcd.member ?? null,
    parent: summary.parent ?? null,
    full: summary.basis?.full ?? null,
    insteadOf: summary.lastUnambiguousId ?? null,
    afterDataLoss: summary.lastUnambiguousId !== undefined,
    copiedFrom: summary.copiedFrom ?? null,
    encoding: summary.encoding,
    rows: summary.rows,
    bytes: { ...summary.bytes, database: summary.stream.bytes },
    chunks: summary.chunks,
    statusHash: summary.statusHash,
    hashKV: summary.hashKV.map(({ member, memberId, source: isSource, ...memberHashFields }) => ({
      member: member === '' ? memberId : member,
      memberId,
      source: isSource,
      ...memberHashFields,
    })),
    proof: summary.proof,
    proofReason: summary.proofReason ?? null,
    durationMs: summary.durationMs,
    labels: summary.labels,
    keepForMs: summary.keepForMs ?? null,
    request: summary.request ?? null,
    etcd: {
      version: etcd.version ?? null,
      storageVersion: etcd.storageVersion ?? null,
      clusterId: etcd.clusterId ?? null,
      memberId: etcd.memberId ?? null,
      endpoint: etcd.endpoint ?? null,
      members: etcd.members,
      alarms: etcd.alarms,
    },
    kubernetes: summary.kubernetes ?? null,
    attachments: summary.attachments.map(({ name, size, mode, sha256 }) => ({ name, size, mode, sha256 })),
    warnings: summary.warnings,
    opaqueReason: summary.opaqueReason ?? null,
    tool: summary.tool,
  };
}

/**
 * Describes the data that a snapshot has permanently lost. Key names are left out, because only the owner may
 * read them.
 */
export function toLossDocument({
  rows: lostRowCount,
  ofRows: totalRowCount,
  buckets,
  files,
  keys,
}: Omit<Loss, 'objects' | 'names'>) {
  return { rows: lostRowCount, ofRows: totalRowCount, buckets, files, keys };
}

export type SnapshotDocument = ReturnType<typeof toSnapshotDocument>;
