/**
 * Details that help to diagnose the error. It must never contain a key, a password or a value from a cluster.
 */
export type ErrorContext = Readonly<Record<string, string | number | boolean | undefined>>;

export interface KlosetErrorOptions {
  /** What the user can do about the error: one sentence in the imperative, shown below the message. */
  readonly advice?: string;
  /** True if the same call may succeed later without any intervention. Default: false. */
  readonly retryable?: boolean;
  readonly context?: ErrorContext;
  readonly cause?: unknown;
}

/**
 * The base class of every error that this project throws on purpose.
 * `code` is stable, because scripts, job states and alerts depend on it. It has the form `area.problem`, such
 * as `store.not-found` or `etcd.unreachable`. `message` tells a person what happened. Each library derives
 * its own class and lists its codes in a union type.
 */
export class KlosetError<Code extends string = string> extends Error {
  readonly code: Code;
  readonly advice: string | undefined;
  readonly retryable: boolean;
  readonly context: ErrorContext;

  constructor(code: Code, message: string, options: KlosetErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = new.target.name;
    this.code = code;
    this.advice = options.advice;
    this.retryable = options.retryable ?? false;
    this.context = options.context ?? {};
  }
}

export function isKlosetError(error: unknown): error is KlosetError {
  return error instanceof KlosetError;
}
