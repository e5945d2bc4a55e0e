import { describeError } from '@etcd-kloset/errors';
import { type UnreadableSnapshot } from '@etcd-kloset/kloset';
import { type ExitCode } from '../commands/command.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { type Report } from '../output/report.ts';

/** Warns about each unreadable snapshot record, and returns exit code 1 if there are any. */
export function warnOfUnreadableSnapshots(
  unreadable: readonly Pick<UnreadableSnapshot, 'id' | 'error'>[],
  report: Report,
): ExitCode {
  for (const { id, error } of unreadable)
    report.warn(`snapshot ${id} cannot be read: ${describeError(error)}`);
  if (unreadable.length === 0) return 0;
  report.warn(
    `${formatCountWithNoun(unreadable.length, 'snapshot record')} cannot be read, so this result is incomplete`,
  );
  return 1;
}
