import { type Cluster } from '@etcd-kloset/kloset';
import { scanInSlices, type ScratchFolder } from '@etcd-kloset/snapshot-io/testing';
import { type SnapshotFacts } from '../5-commit/record-inputs.ts';
import { storeChunksAndDraftRecord, type MakeDraftOptions } from '../stream-to-draft.ts';
import { type MadeDraft } from '../4-store/snapshot-draft.ts';
import { buildUnverifiedVerdict } from '../3-prove/compare-hashes.ts';
import { type ChunkSink } from '../4-store/chunk-sink.ts';

export const STARTED_AT = new Date('2026-11-24T19:31:00.000Z');
export const TAKEN_AT = new Date('2026-11-24T19:31:45.123Z');
export const FACTS: SnapshotFacts = {
  clusterName: 'prod',
  time: TAKEN_AT,
  source: 'cluster',
  etcd: { clusterId: 'c1', members: [], alarms: [] },
  revisionAtLeast: 0,
  labels: { env: 'test' },
};

/**
 * Drafts a snapshot of a database as if a cluster had streamed it. The scan runs in this thread, because
 * starting a worker thread takes longer than scanning a small file.
 */
export function draftFile(
  cluster: Cluster,
  scratch: ScratchFolder,
  file: Uint8Array,
  sink: ChunkSink,
  options: Partial<MakeDraftOptions> = {},
): Promise<MadeDraft> {
  const idKey = cluster.ring.rowHashKey(cluster.id, cluster.ring.epoch);
  const spool = scratch.openUnlinkedFile(file);
  return storeChunksAndDraftRecord({
    cluster,
    intake: {
      ...scanInSlices(scratch, file, undefined, { idKey, spool }),
      spool,
      close: () => Promise.resolve(),
    },
    sink,
    facts: FACTS,
    verifyRows: () => Promise.resolve(buildUnverifiedVerdict('there is no cluster', [])),
    buildOpaqueVerdict: (reason) => buildUnverifiedVerdict(reason, []),
    warnings: [],
    attachments: [],
    spoolFolder: scratch.folder,
    startedAt: STARTED_AT,
    signal: undefined,
    ...options,
  });
}
