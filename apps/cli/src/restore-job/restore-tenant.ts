import { countChanges, formatKey, replaceLiveKeysUnderPrefix } from '@etcd-kloset/inspect';
import { type ReplacePrefixTask } from '@etcd-kloset/kubernetes';
import { CliError } from '../cli-error.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { downloadWithTicket } from './download-with-ticket.ts';
import { type JobContext, loadEtcdConnectionSettings } from './job-context.ts';

/** @throws CliError `restore-job.not-verified` unless the tenant's keys end up equal to the restore point */
export async function restoreTenant(
  { source: ticketSource, etcd, prefix, mode }: ReplacePrefixTask,
  context: JobContext,
): Promise<string> {
  const downloadedSnapshotFile = await downloadWithTicket(ticketSource, context).catch((error: unknown) => {
    const wasPrefixEmptyInBackup =
      error instanceof CliError && error.context['apiCode'] === 'look.no-such-key';
    if (mode !== 'undo' || !wasPrefixEmptyInBackup) throw error;
    return undefined;
  });
  const options = { dryRun: mode === 'check', signal: context.signal };
  const { written: writtenKeyPairs, differing: stillDifferingKeyPairs } = await replaceLiveKeysUnderPrefix(
    downloadedSnapshotFile,
    await loadEtcdConnectionSettings(etcd, context),
    Buffer.from(prefix),
    options,
  );
  const [firstDifference] = stillDifferingKeyPairs;
  if (firstDifference !== undefined) {
    throw new CliError(
      'restore-job.not-verified',
      `after writing, ${formatCountWithNoun(stillDifferingKeyPairs.length, 'key differs', 'keys differ')} from the restore point, such as ${formatKey(firstDifference.latin1Key)}`,
      {
        advice: `Stop every client that writes below ${prefix}. A value may also exceed etcd's --max-request-bytes.`,
      },
    );
  }
  const { created, overwritten, deleted } = countChanges(writtenKeyPairs);
  return mode === 'check'
    ? `${created} keys to create, ${overwritten} to overwrite, ${deleted} to delete`
    : `${created} keys created, ${overwritten} overwritten, ${deleted} deleted; all keys equal the restore point`;
}
