import { checkDataDirOptions } from '@etcd-kloset/restore';
import { readLeaseAgeFromToken } from '@etcd-kloset/restore-plan';
import { type Invocation } from '../commands/command.ts';
import { type restoreOptions } from '../commands/restore.ts';
import { toFlagName } from '../options/option.ts';
import { UsageError } from '../usage-error.ts';
import { pickCommandLineBumpOptions } from './restore-advice.ts';

/** Refuses a `restore` that has no destination, or has options that do not apply to its destination. */
export function requireValidDestinationOptions({
  options,
  sourceOf,
  arguments: [, prefixArgument],
}: Invocation<typeof restoreOptions>): void {
  if (options.output === '-') {
    throw new UsageError(
      '--output - is not standard output: the snapshot is verified while it is written, so a pipe could receive corrupt data.',
      'Give a file; it appears only after it has been verified. Use ./- for a file named -.',
    );
  }
  if (options.output !== undefined && options.dataDir !== undefined) {
    throw new UsageError('--output and --data-dir exclude each other.', 'Give one of them.');
  }
  const hasNoDestination = [options.output, options.dataDir, options.attachments].every(
    (each) => each === undefined,
  );
  if (hasNoDestination && options.thawPlan !== true) {
    throw new UsageError(
      'The restore target is missing.',
      'Give --output FILE, --data-dir DIR or --attachments DIR.',
    );
  }
  if (
    prefixArgument !== undefined &&
    options.output === undefined &&
    options.dataDir === undefined &&
    options.thawPlan !== true
  ) {
    throw new UsageError(
      'PREFIX selects keys, and has no effect on attached files.',
      'Give --output FILE or --data-dir DIR as well.',
    );
  }
  if (options.dataDir !== undefined) {
    checkDataDirOptions(options);
    if (options.keepLeases === true && readLeaseAgeFromToken(options.initialClusterToken) !== undefined)
      throw new UsageError(
        '--keep-leases would give this member other keys than the members that were restored with this token.',
        'Leave it out, or restore all members again with --keep-leases and a new token.',
      );
    return;
  }
  // The bump options also apply to a snapshot file.
  if (options.output !== undefined) checkDataDirOptions(pickCommandLineBumpOptions({ options, sourceOf }));
  const dataDirOnlyOptions = [
    'walDir',
    'name',
    'initialCluster',
    'initialClusterToken',
    'initialAdvertisePeerUrls',
    'keepLeases',
    ...(options.output === undefined ? (['bumpRevision', 'markCompacted'] as const) : []),
  ] as const;
  const strayOption = dataDirOnlyOptions.find((name) => sourceOf(name) === 'command line');
  if (strayOption !== undefined) {
    throw new UsageError(
      `${toFlagName(strayOption)} applies only to a data directory.`,
      'Give --data-dir DIR as well.',
    );
  }
}
