import { probeCluster } from '@etcd-kloset/backup';
import { describeError } from '@etcd-kloset/errors';
import { buildEtcdConnectionSettings } from '../store/etcd-connection.ts';
import { type UnitInvocation } from './unit-context.ts';

const PROBE_TIMEOUT_MS = 30_000;

/**
 * Counts the etcd members that answer and whose names sort before this host's. Without the store, this is how the hosts
 * agree on which of them notifies.
 *
 * @returns 0 if that is unknown, because a repeated message is better than none
 */
export async function readHostRank(invocation: UnitInvocation, memberName: string): Promise<number> {
  const { report, signal } = invocation;
  try {
    const { members } = await probeCluster(
      await buildEtcdConnectionSettings(invocation),
      AbortSignal.any([signal, AbortSignal.timeout(PROBE_TIMEOUT_MS)]),
    );
    const position = members.findIndex(({ name }) => name === memberName);
    return members.slice(0, Math.max(0, position)).filter(({ status }) => status !== undefined).length;
  } catch (error) {
    signal.throwIfAborted();
    report.warn(`other hosts may send the same notification: ${describeError(error)}`);
    return 0;
  }
}
