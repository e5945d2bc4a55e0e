/* Tests whether etcd can be backed up, for the API's connection test and for the hosts' monitoring. */
import { isKlosetError, type KlosetError } from '@etcd-kloset/errors';
import { type EtcdConnection, EtcdError } from '@etcd-kloset/etcd';
import { type ClusterProbe, probeCluster } from './probe-cluster.ts';

/** The timeout is short, because a user or the next round of monitoring is waiting. */
const TIMEOUT_MS = 20_000;

/** `obstacle` says why no verified backup can be taken. `probe` is absent if etcd cannot be reached. */
type BackupProbe = (
  | { readonly probe: ClusterProbe; readonly obstacle: KlosetError | undefined }
  | { readonly probe?: undefined; readonly obstacle: KlosetError }
) & { readonly quorumLoss?: QuorumLoss | undefined };

/** The names of the voters. Both lists are empty if etcd did not list its members. */
interface QuorumLoss {
  readonly answering: readonly string[];
  readonly silent: readonly string[];
}

/** Unusable connection settings and an unreachable cluster are results, and are not thrown. */
export async function probeForBackup(
  loadConnection: () => Promise<EtcdConnection>,
  signal = new AbortController().signal,
): Promise<BackupProbe> {
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const probeSignal = AbortSignal.any([signal, timeout]);
  try {
    const probe = await probeCluster(await loadConnection(), probeSignal);
    return {
      probe,
      obstacle: probe.accessError ?? (probe.quorum ? undefined : noQuorumError()),
      quorumLoss: findQuorumLoss(probe),
    };
  } catch (error) {
    signal.throwIfAborted();
    if (
      error instanceof EtcdError &&
      [error, ...error.failures].some(({ code }) => code === 'etcd.no-leader')
    )
      return { obstacle: error, quorumLoss: await findQuorumLossWithoutLogin(loadConnection, probeSignal) };
    if (isKlosetError(error)) return { obstacle: error };
    if (timeout.aborted) return { obstacle: timeoutError() };
    throw error;
  }
}

/** If any member has a leader, only the member behind the endpoint is slow or cut off. */
function findQuorumLoss({ quorum, leader, members }: ClusterProbe): QuorumLoss | undefined {
  if (quorum || leader !== undefined || members.every(({ status }) => status === undefined)) return undefined;
  const listNames = (isAnswering: boolean): string[] =>
    members.flatMap(({ id, name, learner, status }) =>
      !learner && (status !== undefined) === isAnswering ? name || id : [],
    );
  return { answering: listNames(true), silent: listNames(false) };
}

/** A login with a password needs a quorum, but most versions of etcd list their members without one. */
async function findQuorumLossWithoutLogin(
  loadConnection: () => Promise<EtcdConnection>,
  signal: AbortSignal,
): Promise<QuorumLoss | undefined> {
  const probe = await probeCluster({ ...(await loadConnection()), auth: undefined }, signal).catch(
    () => undefined,
  );
  return probe?.members.some(({ status }) => status !== undefined) === true
    ? findQuorumLoss(probe)
    : { answering: [], silent: [] };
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
