import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { sampleSummary as whole } from '@etcd-kloset/kloset/testing';

/** A snapshot summary with defaults, for tests that depend on only a few fields. */
export function sampleSummary(changes: Partial<SnapshotSummary> = {}): SnapshotSummary {
  return whole({ buckets: [], statusHash: 1, ...changes });
}
