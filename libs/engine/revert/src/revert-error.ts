import { KlosetError } from '@etcd-kloset/errors';

export type RevertErrorCode =
  /** The kubeconfig is missing or unreadable, or its credentials cannot be obtained. */
  | 'revert.bad-kubeconfig'
  /** The Kubernetes API server did not respond. */
  | 'revert.unreachable'
  /** The Kubernetes API server responded with an error status. */
  | 'revert.refused'
  /** The kubeconfig does not lead to the cluster that was backed up, or that cannot be confirmed. */
  | 'revert.other-cluster'
  /** The backup does not have the state before the mistake, or the state after it. */
  | 'revert.not-stored'
  /** The mistake changed none of the selected objects. */
  | 'revert.nothing'
  /** An object cannot be written until another one has been restored. */
  | 'revert.waiting'
  /** An object is no longer in the state that the plan showed. */
  | 'revert.changed';

export class RevertError extends KlosetError<RevertErrorCode> {}

/** An error response of the API server. */
export class KubeStatusError extends RevertError {
  readonly status: number;

  constructor(status: number, message: string) {
    super('revert.refused', message);
    this.status = status;
  }
}

export function hasStatus(error: unknown, ...statuses: readonly number[]): error is KubeStatusError {
  return error instanceof KubeStatusError && statuses.includes(error.status);
}
