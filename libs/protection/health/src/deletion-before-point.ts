import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { readStoreStatus } from './cluster-state.ts';

interface Point {
  readonly base: Pick<OpenedSnapshot, 'cluster' | 'summary'>;
  readonly isLatest: boolean;
  readonly revision: number | undefined;
  readonly warnings: readonly string[];
}

/**
 * Offers the state before each open mass deletion that a restore of `latest` includes. The newest data may be what the user wants,
 * because a deletion can be intended, so this is no refusal.
 *
 * @param describeChoice tells the interface's user how to choose a revision
 */
export async function offerPointBeforeDeletion<Selected extends Point>(
  point: Selected,
  describeChoice: (revision: number) => string,
): Promise<Selected> {
  if (!point.isLatest) return point;
  const { cluster, summary } = point.base;
  const { store, ring } = cluster;
  const { revision = summary.revision } = point;
  const warnings = await readStoreStatus(store, ring, {
    cluster: summary.cluster,
    now: store.storage.asOf ?? new Date(),
  }).then(
    ({ problemList }) =>
      problemList.problems.flatMap(({ code, endedAt, cause, restorePoint }) =>
        code === 'etcd.mass-deletion' &&
        endedAt === undefined &&
        restorePoint !== undefined &&
        'revision' in restorePoint &&
        restorePoint.revision < revision
          ? `this restore point is from after a mass deletion that is still open. ${cause} For the state before it, ${describeChoice(restorePoint.revision)}`
          : [],
      ),
    (error: unknown) => {
      if (!isKlosetError(error)) throw error;
      return [`it is unknown whether a mass deletion is open: ${describeError(error)}`];
    },
  );
  return { ...point, warnings: [...point.warnings, ...warnings] };
}
