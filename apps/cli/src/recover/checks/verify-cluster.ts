import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { type Cluster, selectClusters } from '@etcd-kloset/kloset';
import { type ExitCode, type Invocation } from '../../commands/command.ts';
import { type recoverOptions } from '../../commands/recover.ts';
import { type RecoveryContext } from '../journal.ts';
import { type RecoverableMember } from '../member-folders.ts';
import { type OwnerStore, withOwnerStore } from '../open-store-as-owner.ts';
import { type Check, hasFailed, formatNameList } from './check-result.ts';
import { createHostProbes } from './host-probes.ts';
import { type CheckRequest, runChecks } from './run-checks.ts';

type RecoverInvocation = Invocation<typeof recoverOptions>;

interface VerifyRequest extends Omit<CheckRequest, 'cluster' | 'timeoutMs'> {
  /** The cluster's name in the store, if `--cluster` may be left out. */
  readonly clusterName: string | undefined;
  /** The store, if it is open already. */
  readonly opened?: OwnerStore | undefined;
}

/** Runs the checks. Only the check of backups needs the store, so a store that cannot be opened is a warning. */
export async function verifyCluster(
  invocation: RecoverInvocation,
  { clusterName, opened, ...request }: VerifyRequest,
): Promise<Check[]> {
  const { options, report } = invocation;
  const run = (cluster: Cluster | undefined): Promise<Check[]> =>
    runChecks({ ...request, cluster, timeoutMs: options.checkTimeout }, invocation);
  const progress = { hasBegun: false };
  const runWithStore = async ({ store, ring }: OwnerStore): Promise<Check[]> => {
    const clusters = await selectClusters(store, ring, options.cluster ?? clusterName);
    progress.hasBegun = true;
    return run(clusters.length === 1 ? clusters[0] : undefined);
  };
  if (opened === undefined && options.store === undefined) return run(undefined);
  try {
    return await (opened === undefined ? withOwnerStore(invocation, runWithStore) : runWithStore(opened));
  } catch (error) {
    if (progress.hasBegun || !isKlosetError(error)) throw error;
    report.warn(`backups are not checked: ${describeError(error)}`);
    return run(undefined);
  }
}

/** Runs the checks at the end of a recovery or an undo on this host. */
export function verifyThisHost(
  invocation: RecoverInvocation,
  context: RecoveryContext,
  member: RecoverableMember,
  leftBehind: CheckRequest['leftBehind'],
  clusterName: string,
): Promise<Check[]> {
  const hosts = [{ name: member.name, probes: createHostProbes(context), member }];
  return verifyCluster(invocation, {
    hosts,
    leftBehind,
    clusterName,
    opened: context.opened,
    startsBackup: true,
  });
}

/**
 * A failed check gives exit code 1 with `--ssh`, `--check` or `--require-checks`. Other calls exit with 0, as
 * existing scripts expect.
 */
export function chooseExitCode({ options, report }: RecoverInvocation, checks: readonly Check[]): ExitCode {
  const failed = checks.filter(hasFailed).map(({ name }) => name);
  if (failed.length === 0) return 0;
  report.warn(
    `these checks failed: ${formatNameList(failed)}. After the remedy, repeat them with \`recover --check\``,
  );
  return (options.requireChecks ?? (options.ssh.length > 0 || options.check === true)) ? 1 : 0;
}
