import { type MaintenanceEvidence } from './evidence.ts';
import { asSentence, type Finding } from './problem.ts';

/** An unconfirmed change of the cluster is reported as a data loss or an ambiguous name instead. */
export function* findHoldProblems(holds: NonNullable<MaintenanceEvidence['holds']>): Generator<Finding> {
  const firstOpenId = holds.find(({ kind, isSilenced }) => !isSilenced && kind !== 'new-cluster')?.id;
  for (const { id, kind, message, isSilenced, needsOwner } of holds) {
    const cause = `Retention holds the restore points from before an incident: ${asSentence(message)}`;
    if (isSilenced)
      yield {
        code: 'retention.held',
        subject: id,
        cause,
        remedy: needsOwner
          ? 'The incident was confirmed without the owner key. To release the space, run `etcd-kloset confirm` with that key.'
          : 'The incident was confirmed without a maintenance key. To release the space, confirm it again with such a key.',
        action: needsOwner ? undefined : 'accept-retention',
        incident: id,
      };
    else if (kind !== 'new-cluster')
      yield {
        code: 'retention.stopped',
        subject: id === firstOpenId ? undefined : id,
        cause,
        remedy: 'Review the snapshots. If they are legitimate, confirm the incident.',
        action: 'accept-retention',
        acknowledgement: id,
      };
  }
}
