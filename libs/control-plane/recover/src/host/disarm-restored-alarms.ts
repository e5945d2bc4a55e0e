import { type Alarm, type EtcdClient, EtcdError, type Member } from '@etcd-kloset/etcd';
import { type HostReport } from '../host-context.ts';

/**
 * Disarms restored NOSPACE alarms, under which etcd would reject all writes. That is safe: the restored
 * database has no free pages, and etcd raises the alarm again if it is still too large. A CORRUPT alarm is
 * left to the operator.
 *
 * @param members the members of the restored cluster. Their own alarms are new, and are not touched
 * @returns the restored alarms that remain active
 */
export async function disarmRestoredAlarms(
  client: Pick<EtcdClient, 'alarms' | 'disarmAlarm'>,
  members: readonly Pick<Member, 'id'>[],
  restoredAlarms: readonly string[],
  report: Pick<HostReport, 'warn' | 'note'>,
): Promise<readonly string[]> {
  if (restoredAlarms.length === 0) return [];
  const isFromRemovedMember = ({ memberId }: Alarm): boolean => !members.some(({ id }) => id === memberId);
  try {
    const staleAlarms = (await client.alarms()).filter(isFromRemovedMember);
    const noSpaceAlarms = staleAlarms.filter(({ type }) => type === 'NOSPACE');
    for (const alarm of noSpaceAlarms) await client.disarmAlarm(alarm);
    if (noSpaceAlarms.length > 0) {
      report.note(
        'the restored NOSPACE alarm is disarmed, so etcd accepts writes. Unless the old database was only fragmented, raise --quota-backend-bytes',
      );
    }
    const remainingAlarmTypes = staleAlarms.filter(({ type }) => type !== 'NOSPACE').map(({ type }) => type);
    if (remainingAlarmTypes.includes('CORRUPT')) {
      report.warn(
        'the CORRUPT alarm was restored with the data, so etcd rejects almost every request. All members now have the same data. ' +
          'If the restore point was verified, or you trust it, run `etcdctl alarm disarm`. Otherwise run `recover --undo` and recover from an older snapshot',
      );
    }
    return remainingAlarmTypes;
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    report.warn(`the restored alarms could not be disarmed: ${error.message}`);
    return restoredAlarms;
  }
}
