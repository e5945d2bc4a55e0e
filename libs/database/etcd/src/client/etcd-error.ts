import { KlosetError, type KlosetErrorOptions } from '@etcd-kloset/errors';

export type EtcdErrorCode =
  /** The endpoint is not valid. */
  | 'etcd.bad-endpoint'
  /** An address that `allowedEndpoints` does not include. */
  | 'etcd.endpoint-not-allowed'
  /** A certificate or key file that cannot be read or used. */
  | 'etcd.file'
  /** The endpoint cannot be reached, or does not respond like etcd. */
  | 'etcd.unreachable'
  /** The connection or the call timed out. */
  | 'etcd.timeout'
  /** The join job of a member's host is not connected, so the state of that member is unknown. */
  | 'etcd.job-disconnected'
  /** A service cannot reach Redis, or the replica of the API that holds the tunnel of a join job. */
  | 'etcd.relay-unreachable'
  /** The TLS connection failed. `context.reason` names the cause. */
  | 'etcd.tls'
  /** Authentication failed. `context.reason` names the cause. */
  | 'etcd.auth'
  /** The etcd user lacks a permission. A backup needs the root role. */
  | 'etcd.permission-denied'
  /** The cluster, or the part of it that can be reached, has no quorum. */
  | 'etcd.no-leader'
  /** A learner received a request that only voters serve. */
  | 'etcd.learner'
  /** The requested revision is already compacted. */
  | 'etcd.compacted'
  /** The member has not reached the requested revision yet. */
  | 'etcd.future-revision'
  /** The cluster was restored during a watch and is now on another timeline. */
  | 'etcd.restored'
  /** The response exceeds this client's size limit. */
  | 'etcd.too-much'
  /** One revision changes more keys than the services accept from a watch. They continue with a full snapshot. */
  | 'etcd.revision-too-large'
  /** A watch is so far behind that catching up would burden etcd. The backup or the follower takes a full snapshot instead. */
  | 'etcd.too-far-behind'
  /** The request has more bytes or operations than the member accepts. */
  | 'etcd.request-too-large'
  /** The database has reached its quota and rejects writes. */
  | 'etcd.no-space'
  /** The given endpoints belong to different clusters. */
  | 'etcd.different-clusters'
  /** A snapshot or watch stream stopped making progress. */
  | 'etcd.stalled'
  /** The snapshot stream ended early. */
  | 'etcd.snapshot-failed'
  /** The request to etcd was cancelled. */
  | 'etcd.cancelled'
  /** The member does not support the method. */
  | 'etcd.unsupported'
  /** The response violates etcd's protocol. */
  | 'etcd.bad-response'
  /** Any other failure that the member reports. */
  | 'etcd.failed';

/** The codes that mean that no connection to a member could be opened or kept. */
export const UNREACHABLE_CODES: readonly EtcdErrorCode[] = [
  'etcd.unreachable',
  'etcd.job-disconnected',
  'etcd.relay-unreachable',
];

export type TlsFailure =
  | 'unknown-ca'
  | 'wrong-name'
  | 'not-valid-now'
  | 'client-certificate-required'
  | 'client-certificate-rejected'
  | 'plain-port'
  | 'tls-port'
  | 'handshake';

export type AuthFailure = 'wrong-password' | 'user-missing' | 'token-invalid' | 'not-enabled';

interface EtcdErrorOptions extends KlosetErrorOptions {
  readonly failures?: readonly EtcdError[];
}

export class EtcdError extends KlosetError<EtcdErrorCode> {
  /** The error from each endpoint, if several were tried and all failed. */
  readonly failures: readonly EtcdError[];

  constructor(code: EtcdErrorCode, message: string, options: EtcdErrorOptions = {}) {
    super(code, message, options);
    this.failures = options.failures ?? [];
  }
}

/** Combines the errors of all endpoints into one. An error that they all have is returned unchanged. */
export function combineFailures(action: string, failures: readonly EtcdError[]): EtcdError {
  const [firstFailure] = failures;
  if (firstFailure !== undefined && failures.every(({ message }) => message === firstFailure.message))
    return firstFailure;
  const cancellation = failures.find(({ code }) => code === 'etcd.cancelled');
  if (cancellation !== undefined) return cancellation;
  const haveSameCode =
    firstFailure !== undefined && failures.every((failure) => failure.code === firstFailure.code);
  const failureListText = failures.map((failure) => `\n  ${failure.message}`).join('');
  return new EtcdError(
    haveSameCode ? firstFailure.code : 'etcd.unreachable',
    `None of the ${failures.length} endpoints could be used to ${action}:${failureListText}`,
    {
      advice:
        findSharedAdvice(failures) ??
        'Check the endpoints, and whether a majority of the members is running.',
      retryable: failures.some((failure) => failure.retryable),
      context: { reason: haveSameCode ? firstFailure.context['reason'] : undefined },
      cause: firstFailure,
      failures,
    },
  );
}

function findSharedAdvice(failures: readonly EtcdError[]): string | undefined {
  const distinctAdviceTexts = new Set(failures.map((failure) => failure.advice));
  return distinctAdviceTexts.size === 1 ? failures[0]?.advice : undefined;
}
