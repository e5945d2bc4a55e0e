import { formatShellCommand, PROGRAM } from '@etcd-kloset/errors';
import { parseInitialCluster } from '@etcd-kloset/restore';
import {
  chooseTokenAndLeaseAge,
  type SelectedPoint,
  withNewClusterDefaults,
} from '@etcd-kloset/restore-plan';
import { type OpenedSnapshot, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { type Invocation } from '../commands/command.ts';
import { restoreOptions } from '../commands/restore.ts';
import { copyCommandLineOptionsExcept } from '../options/typed-options.ts';
import { buildRevisionArguments } from './restore-advice.ts';

type RestoreInvocation = Invocation<typeof restoreOptions>;

/** Adds the revision bump, the leases and the cluster token to the options of a restore into a data directory. */
export function withDataDirChoices(invocation: RestoreInvocation, point: SelectedPoint): RestoreInvocation {
  const { options } = invocation;
  const { dataDir, initialCluster, initialClusterToken, keepLeases } = options;
  if (dataDir === undefined) return invocation;
  const hasOtherMembers = initialCluster !== undefined && parseInitialCluster(initialCluster).size > 1;
  return {
    ...invocation,
    options: {
      ...withNewClusterDefaults(options, keepLeases),
      ...(hasOtherMembers && keepLeases !== true && chooseTokenAndLeaseAge(point, initialClusterToken)),
    },
  };
}

/** Adds the command to a refusal that names another cluster token. */
export function offerCommandWithToken(
  error: unknown,
  { words, arguments: [, prefix] }: RestoreInvocation,
  snapshot: OpenedSnapshot,
): unknown {
  if (!(error instanceof SnapshotOperationError) || error.context['token'] === undefined) return error;
  const command = formatShellCommand([
    ...[PROGRAM, 'restore', snapshot.summary.id, ...buildRevisionArguments(snapshot)],
    ...copyCommandLineOptionsExcept(restoreOptions, words, ['revision', 'time', 'initialClusterToken']),
    ...['--initial-cluster-token', String(error.context['token'])],
    ...(prefix === undefined ? [] : ['--', prefix]),
  ]);
  return new SnapshotOperationError(error.code, error.message, {
    advice: `${error.advice!}\nOn this member: ${command}`,
    context: error.context,
  });
}
