import { type NamedPoint, offerPoint } from '@etcd-kloset/errors';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';

/**
 * Refuses a request for the newest or the correct data, and offers the point that the user can name instead.
 *
 * @param description of the offered point, such as `the last state before the damage`
 */
export function refuseLatest(message: string, offered: NamedPoint, description: string): Error {
  const { snapshot, revision } = offered;
  return new SnapshotOperationError('moment.doubtful', message, {
    advice: `To use ${description}, name snapshot ${snapshot}${revision === undefined ? '' : ` with revision ${revision}`}.`,
    context: offerPoint(offered),
  });
}
