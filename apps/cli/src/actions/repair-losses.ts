import {
  formatRevisionSpan,
  isIndexId,
  parseObjectName,
  type RecordedLoss,
  type RepairStep,
} from '@etcd-kloset/kloset';
import { formatCount } from '../output/format.ts';

const MAX_LOSSES_LISTED = 10;

interface LossDocument {
  readonly cluster: string;
  readonly clusterName: string | null;
  readonly text: string;
}

/** Lists the data that the store still lacks after a repair. */
export function listLosses(
  recordedLosses: readonly RecordedLoss[],
  completedSteps: readonly RepairStep[],
  clusterNamesById: ReadonlyMap<string, string>,
): LossDocument[] {
  const toDocument = (cluster: string, text: string): LossDocument => ({
    cluster,
    clusterName: clusterNamesById.get(cluster) ?? null,
    text,
  });
  return [
    ...recordedLosses.map((loss) =>
      toDocument(
        loss.cluster,
        'snapshot' in loss
          ? `snapshot ${loss.snapshot} is incomplete`
          : `the change log has lost ${formatRevisionSpan(loss.revisions)}`,
      ),
    ),
    // A segment at either end of the change log leaves no hole that could be recorded.
    ...completedSteps
      .filter(deletesSegments)
      .map(({ cluster, object }) =>
        toDocument(
          cluster.id,
          `the change log has lost any revisions that only the corrupt part of ${parseObjectName(object).id} had`,
        ),
      ),
  ];
}

function deletesSegments(step: RepairStep): boolean {
  const { kind, id } = parseObjectName(step.object);
  return step.do === 'remove' && kind === 'followed' && !isIndexId(id);
}

export function formatLossWarning(losses: readonly LossDocument[]): string {
  const omittedCount = losses.length - MAX_LOSSES_LISTED;
  return [
    'this data is PERMANENTLY LOST, unless a copy of the store has it (--from COPY):',
    ...losses
      .slice(0, MAX_LOSSES_LISTED)
      .map(({ cluster, clusterName, text }) => `${clusterName ?? cluster}: ${text}`),
    ...(omittedCount > 0 ? [`and ${formatCount(omittedCount)} more, which --json lists`] : []),
    '`etcd-kloset restore-points` lists what can still be restored.',
  ].join('\n');
}
