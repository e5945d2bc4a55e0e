import { isKlosetError, KlosetError } from '@etcd-kloset/errors';
import { KlosetStoreError, type StoreErrorCode } from '@etcd-kloset/kloset';

/**
 * An error as plain data. Structured cloning drops classes, so errors cross thread boundaries in this form.
 */
export interface PortableError {
  readonly kind: 'store' | 'ours' | 'other';
  readonly message: string;
  readonly stack: string | undefined;
  /** Our error code, or a system code such as `ENOSPC`. */
  readonly code: string | undefined;
  readonly advice: string | undefined;
  readonly retryable: boolean;
  readonly context: Readonly<Record<string, string | number | boolean | undefined>>;
}

export function serializeError(error: unknown): PortableError {
  const baseError = error instanceof Error ? error : new Error(JSON.stringify(error));
  const klosetError = isKlosetError(baseError) ? baseError : undefined;
  const { code } = baseError as { code?: unknown };
  return {
    kind: baseError instanceof KlosetStoreError ? 'store' : klosetError === undefined ? 'other' : 'ours',
    message: baseError.message,
    stack: baseError.stack,
    code: typeof code === 'string' ? code : undefined,
    advice: klosetError?.advice,
    retryable: klosetError?.retryable ?? false,
    context: klosetError?.context ?? {},
  };
}

/**
 * Rebuilds an error. Store errors, the most common in threads, keep their class. Our other errors keep only
 * their code.
 */
export function deserializeError({ kind, message, stack, code, ...options }: PortableError): Error {
  const error =
    kind === 'store'
      ? new KlosetStoreError(code as StoreErrorCode, message, options)
      : kind === 'ours'
        ? new KlosetError(code!, message, options)
        : Object.assign(new Error(message), code === undefined ? {} : { code });
  if (stack !== undefined) error.stack = stack;
  return error;
}
