import { newTimestampedId } from '../format/object-names.ts';
import { sampleSummary } from '../spec-support/sample-summary.ts';
import { findAnomaly, type SummarizedCandidate } from './anomalies.ts';

function buildCandidate(hour: number, keys: number, compactRevision: number): SummarizedCandidate {
  const time = new Date(Date.UTC(2026, 5, 1, hour));
  const id = newTimestampedId(time);
  const summary = sampleSummary({ id, kubernetes: { keys, encrypted: [] }, revision: 9000, compactRevision });
  return { id, time, arrived: time, retentionRank: 2, summary };
}

it('retention stops for a nearly empty cluster, even if a compaction could explain the loss of its keys', () => {
  const findCode = (keys: number): string | undefined =>
    findAnomaly([buildCandidate(0, 2500, 6550), buildCandidate(1, keys, 9000)], {})?.code;
  expect(findCode(100)).toBeUndefined();
  expect(findCode(99)).toBe('retention.collapse');
});
