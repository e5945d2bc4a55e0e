import { EtcdError } from '@etcd-kloset/etcd';

/**
 * Tells a failure of the tunnels from one of etcd. It counts only if the members behind those tunnels could form a quorum.
 *
 * @returns an error with the code `etcd.relay-unreachable` or `etcd.job-disconnected`, or undefined for any other failure
 */
export function findTunnelFailure(error: unknown): EtcdError | undefined {
  if (!(error instanceof EtcdError)) return undefined;
  const failures = error.failures.length > 0 ? error.failures : [error];
  const ofRelay = failures.filter(({ code }) => code === 'etcd.relay-unreachable');
  const ofTunnels = [...ofRelay, ...failures.filter(({ code }) => code === 'etcd.job-disconnected')];
  if (ofTunnels.length <= failures.length / 2) return undefined;
  const { code, advice } = ofTunnels[0]!;
  return new EtcdError(code, error.message, { advice, retryable: true, failures: error.failures });
}
