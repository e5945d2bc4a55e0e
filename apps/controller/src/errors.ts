import { KlosetError } from '@etcd-kloset/errors';

type ControllerErrorCode =
  /** The command-line arguments are invalid. */
  | 'controller.usage'
  /** A required setting is missing. */
  | 'controller.not-configured'
  /** The kubeconfig is unreadable or incomplete, or its credentials cannot be obtained. */
  | 'controller.bad-kubeconfig'
  /** The controller no longer holds the Lease of a restore. */
  | 'controller.lease-expired'
  /** The Kubernetes API server did not respond. */
  | 'kubernetes.unreachable'
  /** The Kubernetes API server responded with an error status. */
  | 'kubernetes.refused';

export class ControllerError extends KlosetError<ControllerErrorCode> {}

/** An error response from the Kubernetes API server, with its HTTP status. */
export class KubeApiError extends ControllerError {
  readonly status: number;

  constructor(request: string, status: number, message: string) {
    super('kubernetes.refused', `Kubernetes rejected ${request}: ${message}`, { retryable: status >= 429 });
    this.status = status;
  }
}

export function hasKubeStatus(error: unknown, status: number): boolean {
  return error instanceof KubeApiError && error.status === status;
}

/** Whether Kubernetes refused to create an object because its namespace is being deleted. */
export function isNamespaceTerminating(error: unknown): boolean {
  return (
    error instanceof KubeApiError &&
    error.status === 403 &&
    error.message.includes('because it is being terminated')
  );
}

/** Joins an error's message and its advice into one line. */
export function formatWithAdvice({
  message,
  advice,
}: {
  readonly message: string;
  readonly advice?: string | undefined;
}): string {
  const singleLineMessage = message.replaceAll(/\s*\n\s*/g, ' ');
  return advice === undefined
    ? singleLineMessage
    : `${singleLineMessage}${/[.!?]$/.test(singleLineMessage) ? '' : '.'} ${advice}`;
}
