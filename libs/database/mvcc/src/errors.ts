import { KlosetError } from '@etcd-kloset/errors';

export type MvccErrorCode =
  /** A row has a revision that is too large to be represented exactly. */
  'mvcc.bad-revision';

/** Thrown for a row whose revision is too large to be represented exactly. */
export class MvccError extends KlosetError<MvccErrorCode> {}
