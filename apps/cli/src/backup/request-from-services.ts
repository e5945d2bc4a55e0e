/* `backup --api`, which asks the services for a backup instead of reading etcd. */
import { formatFields, isKlosetError } from '@etcd-kloset/errors';
import { requestBackup } from '../api/request-backup.ts';
import { backupOptions } from '../commands/backup.ts';
import { type ExitCode, type Invocation } from '../commands/command.ts';
import { toFlagName } from '../options/option.ts';
import { formatBytes, formatCount } from '../output/format.ts';
import { UsageError } from '../usage-error.ts';
import { collectLabels } from './backup-result.ts';
import { PROOF_LABELS } from '../output/snapshot-text.ts';
import { withAdvice } from '../cli-error.ts';
import { confirmOptions } from '../commands/confirm.ts';
import { statusOptions } from '../commands/status.ts';
import { formatCommand } from '../offered-command.ts';

type OptionName = keyof typeof backupOptions;

/** The cluster's definition decides everything else. */
const REQUEST_OPTIONS: readonly OptionName[] = [
  ...(['api', 'apiKeyFile', 'cluster', 'retryTimeout', 'json', 'quiet'] as const),
  ...(['label', 'keepFor', 'requireProof'] as const),
];

export async function requestFromServices(
  api: string,
  invocation: Invocation<typeof backupOptions>,
): Promise<ExitCode> {
  const { options, sourceOf, words, report } = invocation;
  const unusedOption = (Object.keys(backupOptions) as OptionName[]).find(
    (name) => sourceOf(name) === 'command line' && !REQUEST_OPTIONS.includes(name),
  );
  if (unusedOption !== undefined)
    throw new UsageError(
      `${toFlagName(unusedOption)} cannot be combined with --api.`,
      "The services take the backup as the cluster's definition says. Only --label and --keep-for apply to a request.",
    );
  const { snapshot, cluster, revision, proof, rows, bytes, chunks, warnings, durationMs } =
    await requestBackup(api, invocation, {
      labels: collectLabels(options.label),
      keepForSeconds: options.keepFor && Math.ceil(options.keepFor / 1000),
    }).catch((error: unknown) => {
      if (!isKlosetError(error) || error.code !== 'job.after-data-loss') throw error;
      throw withAdvice(
        error,
        [
          'To get the command that restores the cluster, run:',
          formatCommand({ name: 'status', options: statusOptions }, words, []),
          'Only if it was rebuilt on purpose, run this, and take another backup:',
          formatCommand({ name: 'confirm', options: confirmOptions }, words, []),
        ].join('\n'),
      );
    });
  warnings.forEach(report.warn);
  const title = `snapshot ${snapshot} of ${cluster}`;
  // --json: with --api
  report.answer(
    { snapshot, cluster, revision, proof, rows, bytes, chunks, warnings, durationMs },
    () =>
      `${title}\n${formatFields([
        ['revision', formatCount(revision)],
        ['proof', PROOF_LABELS[proof]],
        ['added', formatBytes(bytes.added)],
      ])}`,
    () => title,
  );
  return 0;
}
