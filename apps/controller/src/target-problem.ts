import { ApiProblem } from '@etcd-kloset/client';
import { describeError } from '@etcd-kloset/errors';
import { formatWithAdvice } from './errors.ts';

/** Why a BackupTarget cannot be registered. It becomes the reason and message of the `Ready` condition. */
export interface Problem {
  readonly reason:
    'NotAllowed' | 'SecretMissing' | 'Invalid' | 'NameTaken' | 'NoRoom' | 'ApiFailed' | 'KubernetesFailed';
  readonly message: string;
}

export class TargetProblem extends Error implements Problem {
  readonly reason: Problem['reason'];

  constructor(reason: Problem['reason'], message: string) {
    super(message);
    this.name = 'TargetProblem';
    this.reason = reason;
  }
}

const REASONS_BY_API_CODE: Readonly<Record<string, Problem['reason']>> = {
  'cluster.exists': 'NameTaken',
  'cluster.in-configuration': 'NameTaken',
  'cluster.invalid': 'Invalid',
  'cluster.other-store': 'Invalid',
  'http.bad-body': 'Invalid',
  'store.bad-definition': 'NoRoom',
};

/** Turns any error into the reason and the message of a condition. */
export function toTargetProblem(error: unknown, fallbackReason: Problem['reason']): TargetProblem {
  if (error instanceof TargetProblem) return error;
  if (!(error instanceof ApiProblem)) return new TargetProblem(fallbackReason, describeError(error));
  return new TargetProblem(REASONS_BY_API_CODE[error.code ?? ''] ?? fallbackReason, formatWithAdvice(error));
}
