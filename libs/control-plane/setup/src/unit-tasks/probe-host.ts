import { probeForBackup, readAttachedFiles, requireUsableSpool } from '@etcd-kloset/backup';
import { isKlosetError, type KlosetError } from '@etcd-kloset/errors';
import { type HostProbe } from '@etcd-kloset/health';
import { type UnitContext } from './unit-context.ts';

interface RankedHostProbe extends HostProbe {
  /**
   * The number of etcd members that answer and whose names sort before this host's. Without the store, this is how the
   * hosts agree on which of them notifies. It is 0 if etcd is unreachable, because a repeated message is better than none.
   */
  readonly rank: number;
}

/** Tests what a backup needs on this host: etcd, the spool folder and the attached files. It makes no request to the store. */
export async function probeHost(context: UnitContext): Promise<RankedHostProbe> {
  const host = context.settings.name;
  const { probe, obstacle } = await probeForBackup(context.readEtcdConnection, context.signal);
  const { members = [], alarms } = probe ?? {};
  const position = members.findIndex(({ name }) => name === host);
  const databaseBytes = Math.max(0, ...members.map(({ status }) => status?.dbSize ?? 0));
  const error = obstacle ?? (await findLocalObstacle(context, databaseBytes));
  return {
    host,
    obstacle: error && {
      code: error.code,
      message: error.message.replaceAll(/\s*\n\s*/g, ' '),
      advice: error.advice,
    },
    alarms: alarms && [...new Set(alarms.map(({ type }) => type))].sort(),
    rank: members.slice(0, Math.max(0, position)).filter(({ status }) => status !== undefined).length,
  };
}

async function findLocalObstacle(
  { backupOptions }: UnitContext,
  databaseBytes: number,
): Promise<KlosetError | undefined> {
  try {
    requireUsableSpool(backupOptions.spoolFolder, databaseBytes);
    await readAttachedFiles(backupOptions, {});
    return undefined;
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return error;
  }
}
