/* `recover --ssh --undo`. Unlike an undo on each host, it can give all members the same copy of the old data, with a bump. */
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { CliError } from '../../cli-error.ts';
import { type ExitCode } from '../../commands/command.ts';
import { formatCount } from '../../output/format.ts';
import { confirmPlan } from '../confirmation.ts';
import { formatChecks, formatNameList } from '../checks/check-result.ts';
import { chooseExitCode, verifyCluster } from '../checks/verify-cluster.ts';
import { findLiveRevision } from '../choose-source.ts';
import { findJournalRevision, type Journal, type UndoPlan } from '../journal.ts';
import { formatMemberName } from '../members.ts';
import { describeNewCluster } from '../other-host-instructions.ts';
import { listUndoWarnings, planUndo } from '../bump-revision-on-undo.ts';
import {
  formatPhases,
  runOnAll,
  type Phase,
  type RecoverInvocation,
  type RemoteHosts,
  requireConsentToExclude,
  runPhases,
} from './remote-hosts.ts';
import { type Participant, runStepsOnAll, startEtcdInTurn, updateJournals } from './run-recovery.ts';
import { receiveFile, sendFile } from './transfer.ts';

interface Undo {
  readonly undoPlan: UndoPlan | undefined;
  readonly servedRevision: number;
  /** The host whose old data is copied. Undefined if there is no bump, or the copies have been made. */
  readonly source?: Participant | undefined;
}

export async function undoHosts(
  invocation: RecoverInvocation,
  { hosts, unreachable }: RemoteHosts,
): Promise<ExitCode> {
  const { report } = invocation;
  const open = hosts.flatMap(({ journal }) =>
    journal === undefined || journal.state === 'undone' ? [] : [journal],
  );
  const last = open.toSorted((a, b) => (a.startedAt < b.startedAt ? 1 : -1))[0];
  if (last === undefined) {
    throw new CliError(
      'recover.nothing-there',
      `there is no recovery to undo on ${formatNameList(hosts.map(({ name }) => name))}`,
    );
  }
  const participants = hosts.flatMap(({ name, run, journal }): Participant[] =>
    journal !== undefined && belongsToRecovery(journal, last)
      ? [{ name, run, journal, hasJournal: true }]
      : [],
  );
  // Before anything is stopped, a host without the journal has not been touched.
  const isHarmless = participants.every(({ journal }) => !journal.done.includes('stop'));
  const reached = isHarmless
    ? hosts.flatMap(({ member }) => member?.name ?? [])
    : participants.map(({ journal }) => journal.host.name);
  const absent = [...describeNewCluster(last).members.keys()].filter((name) => !reached.includes(name));
  let undo = await decideUndo(invocation, participants);
  const served = chooseRepresentativeJournal(participants);
  const listWarnings = (): string[] => listUndoWarnings({ ...served, undoPlan: undo.undoPlan });
  listWarnings().forEach(report.warn);

  const runSteps = (...names: string[]): Promise<unknown> =>
    runStepsOnAll(invocation, participants, 'undone', names);
  const markUndoStarted = (): Promise<unknown> => {
    const { undoPlan, servedRevision } = undo;
    const waiting = participants.filter(
      ({ journal }) => journal.state === 'done' || journal.state === 'under way',
    );
    return updateJournals(invocation, waiting, () => ({
      undoPlan,
      servedRevision,
      state: 'undoing',
      undone: undoPlan ? ['bump'] : [],
    }));
  };
  const copy: Phase = {
    what: `restore the old data of ${undo.source?.name} on every host, at revision ${formatCount(revisionAfterUndo(undo))}`,
    act: async () => (undo = await copyPreRecoveryData(invocation, participants, undo)),
  };
  const phases: Phase[] = [
    ...(undo.source === undefined ? [] : [copy]),
    {
      what: 'stop etcd and the control plane on all hosts',
      act: () => markUndoStarted().then(() => runSteps('stop')),
    },
    {
      what: 'move the recovered data aside and the old data into place; nothing is deleted',
      act: () => runSteps('aside', 'place', 'files'),
    },
    {
      what: 'start etcd and the control plane on all hosts',
      act: async () => {
        await startEtcdInTurn(invocation, participants, 'undone');
        const [{ run, journal }] = participants as [Participant];
        if (undo.undoPlan !== undefined)
          await run.deleteStaleLeases({ host: journal.host, revision: revisionAfterUndo(undo) });
      },
    },
  ];
  const names = participants.map(({ name }) => name);
  const text = [
    `This undoes the recovery of ${last.startedAt} on ${formatNameList(names)}. All writes since then will be discarded.`,
    ...unreachable.map(({ name, reason }) => `Cannot reach ${name}: ${reason}`),
    ...(absent.length === 0
      ? []
      : [
          `${formatNameList(absent)} keep the recovered data. Keep them off, or they can form a second cluster.`,
        ]),
    formatPhases(phases),
  ];
  requireConsentToExclude(invocation, absent);
  const document = { undone: last.id, hosts: names, unreachable };
  await confirmPlan(invocation, text.join('\n'), { ...document, steps: phases.map(({ what }) => what) });
  await runPhases(invocation, phases);

  // Without a bump the hosts return to their old state, which is probably broken, so the checks run only on
  // request.
  const isChecked = undo.undoPlan !== undefined || invocation.options.requireChecks === true;
  const checked = participants.map(({ name, run, journal }) => ({ name, probes: run, member: journal.host }));
  const checks = isChecked
    ? await verifyCluster(invocation, {
        hosts: checked,
        leftBehind: [],
        clusterName: last.choices.cluster,
        startsBackup: true,
        // Without a bump the old cluster may never serve, so it is not waited for.
        isEtcdStarting: undo.undoPlan !== undefined,
      })
    : [];
  await updateJournals(invocation, participants, () => ({ state: 'undone' }));
  const warnings = listWarnings();
  // --json: with --ssh and --undo
  report.answer({ ...document, bumpRevision: undo.undoPlan?.bumpRevision ?? 0, warnings, checks }, () =>
    [
      `undid the recovery on ${formatNameList(names)}`,
      ...(isChecked ? ['', formatChecks(checks)] : []),
      ...warnings.map((warning) => `\nImportant: ${warning}.`),
    ].join('\n'),
  );
  return chooseExitCode(invocation, checks);
}

/** Hosts that were recovered one by one have different journal ids, but the same plan. */
function belongsToRecovery(journal: Journal, last: Journal): boolean {
  return journal.id === last.id || (journal.plan !== undefined && journal.plan === last.plan);
}

/**
 * Returns the journal that shows whether clients can have seen the recovered cluster, which they can once
 * etcd was started on any host.
 */
function chooseRepresentativeJournal(participants: readonly Participant[]): Journal {
  const journals = participants.map(({ journal }) => journal);
  return (
    journals.find(({ done }) => done.includes('start')) ??
    journals.find(({ done }) => !done.includes('place')) ??
    journals[0]!
  );
}

function revisionAfterUndo({ undoPlan }: Undo): number {
  return undoPlan === undefined ? 0 : undoPlan.revision + undoPlan.bumpRevision;
}

async function decideUndo(
  { options, report }: RecoverInvocation,
  participants: readonly Participant[],
): Promise<Undo> {
  const olds = await runOnAll(participants, report, ({ run, journal }) => run.readOldData(journal));
  const begun = participants.find(
    ({ journal }) => journal.state === 'undoing' || journal.state === 'undone',
  )?.journal;
  if (begun !== undefined) return { undoPlan: begun.undoPlan, servedRevision: begun.servedRevision ?? 0 };
  const states = await runOnAll(participants, report, async ({ run, journal }) =>
    journal.done.includes('place') ? run.inspectMember(journal.host) : undefined,
  );
  const served = chooseRepresentativeJournal(participants);
  const planned = describeNewCluster(served).members;
  const urls = [...planned.values()].flat();
  const joined = states
    .flatMap((now) => now?.cluster?.members ?? [])
    .find(({ peerUrls }) => !peerUrls.some((url) => urls.includes(url)));
  if (joined !== undefined) {
    throw new CliError(
      'recover.still-runs',
      `${formatMemberName(joined)} joined the cluster after the recovery, and would keep the recovered data`,
      {
        advice:
          'Nothing was changed. To return to an earlier state, recover all hosts from a snapshot of that time.',
      },
    );
  }
  const servedRevision = Math.max(
    ...participants.map(({ journal }) => findJournalRevision(journal)),
    ...states.map((now) => (now === undefined ? 0 : findLiveRevision(now))),
  );
  const revisions = olds.map((old) => old?.revision ?? -1);
  const newest = revisions.indexOf(Math.max(...revisions));
  const swapped = participants
    .filter(({ journal }) => journal.done.includes('place'))
    .map(({ journal }) => journal.host.name);
  const undoPlan = planUndo({ ...served, servedRevision }, olds[newest], swapped, options.bumpRevision);
  return { undoPlan, servedRevision, source: undoPlan && participants[newest] };
}

/**
 * Restores one host's old data, with a bump, on every host. If that fails, the undo continues without the
 * bump.
 */
async function copyPreRecoveryData(
  { report, signal }: RecoverInvocation,
  participants: readonly Participant[],
  undo: Undo,
): Promise<Undo> {
  const source = undo.source!;
  try {
    const { file } = await source.run.copyMember({ journal: source.journal, data: 'old' });
    const destinations = await runOnAll(participants, report, async ({ run, journal }) => ({
      host: run,
      file: await run.placeDatabase(journal),
    }));
    await sendFile(receiveFile(source.run, file), destinations);
    await runOnAll([...participants.entries()], report, ([at, { run, journal }]) =>
      run.restoreDatabase({
        journal,
        source: { file: destinations[at]!.file, hasChecksum: false },
        into: 'bumped',
        options: undo.undoPlan!,
      }),
    );
    return undo;
  } catch (error) {
    signal.throwIfAborted();
    if (isKlosetError(error) && error.code === 'recover.connection-lost') throw error;
    report.warn(
      `the old data is restored without a revision bump, because it could not be copied: ${describeError(error)}`,
    );
    await Promise.allSettled(
      participants.map(({ run, journal }) => run.discardPrepared({ journal, kind: 'bumped' })),
    );
    return { ...undo, undoPlan: undefined };
  } finally {
    await source.run.removeMemberCopy(source.journal).catch(() => undefined);
  }
}
