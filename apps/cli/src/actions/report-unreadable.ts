import { describeError } from '@etcd-kloset/errors';
import { describeTamperedBackups, TAMPERING_ADVICE, type UnreadableSnapshot } from '@etcd-kloset/kloset';
import { type ExitCode } from '../commands/command.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { type Report } from '../output/report.ts';

const MAX_NAMED_IN_TERMINAL = 3;

/** Warns about each unreadable snapshot record, and returns exit code 1 if there are any. */
export function warnOfUnreadableSnapshots(
  unreadable: readonly Pick<UnreadableSnapshot, 'id' | 'error'>[],
  report: Report,
): ExitCode {
  for (const { id, error } of report.isTerminal ? unreadable.slice(0, MAX_NAMED_IN_TERMINAL) : unreadable)
    report.warn(`snapshot ${id} cannot be read: ${describeError(error)}`);
  if (unreadable.length === 0) return 0;
  report.warn(
    `${formatCountWithNoun(unreadable.length, 'snapshot record')} cannot be read, so this result is incomplete`,
  );
  return 1;
}

/** A list omits hidden backups, which must not look as if retention had removed them. Returns exit code 1 if there are any. */
export async function warnOfTamperedBackups(
  search: Parameters<typeof describeTamperedBackups>[0],
  report: Pick<Report, 'warn'>,
): Promise<ExitCode> {
  const tampering = await describeTamperedBackups(search);
  if (tampering === undefined) return 0;
  report.warn(`${tampering}. ${TAMPERING_ADVICE}`);
  return 1;
}
