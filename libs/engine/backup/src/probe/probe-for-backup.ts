/* Tests whether etcd can be backed up, for the API's connection test and for the hosts' monitoring. */
import { isKlosetError, type KlosetError } from '@etcd-kloset/errors';
import { type EtcdConnection, EtcdError } from '@etcd-kloset/etcd';
import { type ClusterProbe, probeCluster } from './probe-cluster.ts';

/** The timeout is short, because a user or the next round of monitoring is waiting. */
const TIMEOUT_MS = 20_000;

/** `obstacle` says why no verified backup can be taken. `probe` is absent if etcd cannot be reached. */
type BackupProbe =
  | { readonly probe: ClusterProbe; readonly obstacle: KlosetError | undefined }
  | { readonly probe?: undefined; readonly obstacle: KlosetError };

/** Unusable connection settings and an unreachable cluster are results, and are not thrown. */
export async function probeForBackup(
  loadConnection: () => Promise<EtcdConnection>,
  signal = new AbortController().signal,
): Promise<BackupProbe> {
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  try {
    const probe = await probeCluster(await loadConnection(), AbortSignal.any([signal, timeout]));
    return { probe, obstacle: probe.accessError ?? (probe.quorum ? undefined : noQuorumError()) };
  } catch (error) {
    signal.throwIfAborted();
    if (isKlosetError(error)) return { obstacle: error };
    if (timeout.aborted) return { obstacle: timeoutError() };
    throw error;
  }
}

function noQuorumError(): EtcdError {
  return new EtcdError('etcd.no-leader', 'The cluster has no quorum, so its backups cannot be verified.', {
    advice: 'Check that a majority of the members is running.',
  });
}

function timeoutError(): EtcdError {
  return new EtcdError('etcd.timeout', `The cluster did not answer within ${TIMEOUT_MS / 1000} s.`, {
    advice: 'Check the endpoints of the cluster, and that no firewall blocks them.',
  });
}
