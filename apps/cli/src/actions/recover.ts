/*
 * `recover` replaces the etcd data of control-plane hosts with a restore point. On one host it runs the steps of `recover/steps.ts`.
 * With `--ssh` it runs them on all hosts in lockstep, through an agent (`recover/ssh`). Both keep these invariants:
 *
 * 1. No etcd is stopped and no data is moved before the operator has confirmed the plan.
 * 2. The old data is never deleted or modified. It is moved within its file system, and `--undo` can restore it.
 * 3. The restored data is complete before the old data is moved. With `--ssh` it must be complete on every host.
 * 4. While data is moved, etcd and the static pods that use it are stopped, and a reboot does not start them. `recover` never
 *    starts etcd on an empty data directory, because etcd would create a new cluster there.
 * 5. Every step can be repeated, and is recorded in the host's journal only after it has finished. An interrupted recovery can
 *    therefore be resumed or undone. The journal's fields and step names are a stored format.
 * 6. All members are restored from one plan: the same snapshot, revision, bump, member list and new cluster token.
 * 7. A recovery is refused while an old member that it excludes is seen to run, because two clusters would accept writes.
 * 8. If etcd reports a hash that differs from the snapshot's, the API server is not started.
 * 9. Only one `recover` changes a host at a time.
 * 10. With `--ssh`, the owner key and the store's credentials never leave the operator's machine.
 */
import path from 'node:path';
import { type HostFiles } from '@etcd-kloset/hosts';
import { CliError } from '../cli-error.ts';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { type recoverOptions } from '../commands/recover.ts';
import { PlanOnly } from '../recover/confirmation.ts';
import { createHostProbes } from '../recover/checks/host-probes.ts';
import { readJoinState } from '../recover/join-member.ts';
import { type RecoveryContext, type Journal, readJournal } from '../recover/journal.ts';
import { requireCompatibleOptions } from '../recover/option-conflicts.ts';
import { type OwnerStore, withOwnerStore } from '../recover/open-store-as-owner.ts';
import { withHostLock } from '../recover/preconditions.ts';
import { inspectHost } from '../recover/ssh/inspect-host.ts';
import { rejoinHosts } from '../recover/ssh/rejoin-hosts.ts';
import { withRemoteHosts } from '../recover/ssh/remote-hosts.ts';
import { undoHosts } from '../recover/ssh/undo-hosts.ts';
import { openNamedSnapshot } from '../store/open-snapshot.ts';
import { UsageError } from '../usage-error.ts';
import { PROGRAM } from '../version.ts';
import { beginRecovery } from './recover-begin.ts';
import { checkHosts } from './recover-check.ts';
import { resumeLocalRecovery } from './recover-resume.ts';
import { recoverHosts } from './recover-ssh.ts';
import { undoLocalRecovery } from './recover-undo.ts';

type RecoverInvocation = Invocation<typeof recoverOptions>;

/** Begins, resumes, undoes or checks a recovery, on this host or on the hosts of `--ssh`. */
export const recover: Action<typeof recoverOptions> = async (invocation) => {
  const { options, report } = invocation;
  requireCompatibleOptions(invocation);
  const files: HostFiles = { root: path.resolve(options.hostRoot ?? '/') };
  try {
    // Talos has no ssh. Its procedure starts from a file on the operator's machine anyway.
    const isRemote = options.ssh.length > 0 && options.distribution !== 'talos';
    return await (isRemote ? runOverSsh : runOnThisHost)(invocation, files);
  } catch (error) {
    if (!(error instanceof PlanOnly)) throw error;
    // --json: with --dry-run, or with --ssh and without --yes
    report.answer({ dryRun: true, ...error.plan }, () => 'This was a dry run. No etcd was changed.');
    return 0;
  }
};

async function runOverSsh(invocation: RecoverInvocation, files: HostFiles): Promise<ExitCode> {
  const { options } = invocation;
  const names = [...options.ssh, ...options.rejoin];
  if (options.check === true) {
    return withRemoteHosts(invocation, names, { locks: false }, ({ hosts, unreachable }) =>
      checkHosts(
        invocation,
        hosts.map((host) => ({ ...host, probes: host.run })),
        unreachable,
      ),
    );
  }
  if (options.undo === true || options.rejoin.length > 0) {
    const work = options.undo === true ? undoHosts : rejoinHosts;
    return withRemoteHosts(invocation, names, { locks: true }, (remote) => work(invocation, remote));
  }
  const run = (opened?: OwnerStore): Promise<ExitCode> =>
    withRemoteHosts(invocation, names, { locks: true }, (remote) =>
      recoverHosts(invocation, createRecoveryContext(files, invocation, opened), remote),
    );
  // The last steps of an interrupted recovery need no store.
  return options.store === undefined ? run() : withOwnerStore(invocation, run);
}

async function runOnThisHost(invocation: RecoverInvocation, files: HostFiles): Promise<ExitCode> {
  const { options } = invocation;
  if (options.check === true) {
    const context = createRecoveryContext(files, invocation);
    const facts = await inspectHost(context, options);
    return checkHosts(
      invocation,
      [{ ...facts, name: facts.hostname, probes: createHostProbes(context) }],
      [],
    );
  }
  return withHostLock(files, async () => {
    if (readJoinState(files) !== undefined) {
      throw new CliError('recover.under-way', 'this host was interrupted while it rejoined a cluster', {
        advice: `Repeat the \`${PROGRAM} recover --ssh … --rejoin …\` command.`,
      });
    }
    const journal = await readJournal(files);
    if (options.undo === true)
      return undoLocalRecovery(invocation, createRecoveryContext(files, invocation), journal);
    if (journal?.state === 'undoing') {
      throw new CliError('recover.under-way', 'the undo of the last recovery was interrupted', {
        advice: `Finish it first: ${PROGRAM} recover --undo`,
      });
    }
    if (journal?.state !== 'under way') {
      return withOwnerStore(invocation, (opened) =>
        beginRecovery(invocation, createRecoveryContext(files, invocation, opened), journal),
      );
    }
    return needsStore(journal)
      ? withOwnerStore(invocation, (opened) =>
          resumeLocalRecovery(invocation, createRecoveryContext(files, invocation, opened), journal),
        )
      : resumeLocalRecovery(invocation, createRecoveryContext(files, invocation), journal);
  });
}

/** The step `files` is the last one that reads the snapshot. */
function needsStore({ done }: Journal): boolean {
  return !done.includes('files');
}

function createRecoveryContext(
  files: HostFiles,
  { report, signal }: Pick<RecoverInvocation, 'report' | 'signal'>,
  opened?: OwnerStore,
): RecoveryContext {
  const requireStore = (): OwnerStore => {
    if (opened !== undefined) return opened;
    throw new UsageError('This step needs the store.', 'Give --store STORE and --key-file FILE.');
  };
  return {
    files,
    report,
    signal,
    opened,
    requireStore,
    openSnapshot: async (id, cluster) => {
      const { store, ring } = requireStore();
      return openNamedSnapshot(store, ring, id, cluster, report.warn);
    },
  };
}
