import { KlosetError } from '@etcd-kloset/errors';

type HostErrorCode =
  /** The host has several etcd members, and none was selected. */
  | 'host.several'
  /** The selected member is not on this host. */
  | 'host.no-such-member'
  /** A file that may configure etcd exists but cannot be read. */
  | 'host.unreadable'
  /** A file that may configure etcd cannot be parsed. */
  | 'host.malformed'
  /** A static pod needs a path that the join job's container does not have. */
  | 'host.not-mounted'
  /** The host runs a distribution that `setup` and `recover` cannot operate. */
  | 'host.unsupported'
  /** Kubernetes runs on this host, but its datastore is not a local etcd. */
  | 'host.no-etcd';

/** A failure to detect the etcd member of a host. */
export class HostError extends KlosetError<HostErrorCode> {}

/**
 * Runs `step`. If it throws a HostError, adds that to `problems` and returns undefined, so that detection can
 * continue.
 */
export async function runAndCollectHostError<T>(
  problems: HostError[],
  step: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await step();
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    problems.push(error);
    return undefined;
  }
}
