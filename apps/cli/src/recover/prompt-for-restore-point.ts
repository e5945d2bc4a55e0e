import { findNewestWriteAfterSnapshot } from '@etcd-kloset/catalog';
import { isKlosetError } from '@etcd-kloset/errors';
import { openSnapshot } from '@etcd-kloset/restore';
import { CliError } from '../cli-error.ts';
import { type Invocation } from '../commands/command.ts';
import { type recoverOptions } from '../commands/recover.ts';
import { formatCount, formatTime } from '../output/format.ts';
import { type RecoveryContext } from './journal.ts';

export type RecoverInvocation = Invocation<typeof recoverOptions> & {
  /** The restore point is the answer to a question. Unlike one on the command line, it does not rule out the member's own data. */
  readonly isPointOffered?: boolean;
};

/**
 * In an interactive recovery without a restore point, asks whether to restore the newest stored write or only the latest snapshot.
 *
 * @returns the invocation, with `--time now` if the user chose the newest write
 * @throws CliError `recover.not-agreed` for any other answer
 */
export async function offerNewestWrite(
  invocation: RecoverInvocation,
  { requireStore, report, signal }: RecoveryContext,
): Promise<RecoverInvocation> {
  const {
    options,
    ask,
    arguments: [reference],
  } = invocation;
  const hasChosen =
    (reference ?? options.time ?? options.revision) !== undefined || options.fromMember === true;
  if (
    ask === undefined ||
    hasChosen ||
    options.yes === true ||
    options.dryRun === true ||
    options.json === true
  )
    return invocation;
  const { store, ring } = requireStore();
  // The recovery opens the snapshot again, and then reports any error with its advice.
  const snapshot = await openSnapshot(store, ring, 'latest', options.cluster).catch((error: unknown) => {
    if (!isKlosetError(error)) throw error;
  });
  const newer = snapshot === undefined ? undefined : await findNewestWriteAfterSnapshot(snapshot, signal);
  if (snapshot === undefined || newer === undefined) return invocation;
  const { id, revision, time } = snapshot.summary;
  report.explain(
    [
      'The store has two recent restore points:',
      `  1. the newest stored write: revision ${formatCount(newer.revision)} of ${formatTime(newer.time.toISOString())}`,
      `  2. the latest snapshot, ${id}: revision ${formatCount(revision)} of ${formatTime(time)}`,
      'To undo a mistake, cancel and give a time before it with --time.',
    ].join('\n'),
  );
  const answer = (await ask('Restore point (1 or 2) [1]: ')).trim();
  if (answer === '2') return invocation;
  if (answer === '1' || answer === '')
    return { ...invocation, isPointOffered: true, options: { ...options, time: 'now' } };
  throw new CliError('recover.not-agreed', 'no restore point was chosen, so nothing was changed');
}
