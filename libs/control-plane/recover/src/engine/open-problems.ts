/* Reads the open problems that `status` shows, so that a recovery does not restore what an intruder has stored. */
import { findNamedSnapshot } from '@etcd-kloset/catalog';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { isOngoingCriticalProblem, type Problem, PROBLEM_KINDS, readStoreStatus } from '@etcd-kloset/health';
import { clusterByName, readPolicy, readSummary } from '@etcd-kloset/kloset';
import { unlessAborted, withTimeout } from '@etcd-kloset/timing';
import { type Finding } from '../diagnosis/diagnosis.ts';
import { describeIntrusion, refuseRecovery } from './after-intrusion.ts';
import { isPlanOnly } from './phases.ts';
import { type Session } from './session.ts';

const READ_TIMEOUT_MS = 60_000;

interface OpenProblems {
  readonly alarms: readonly Problem[];
  readonly others: readonly Problem[];
}

/**
 * Prints the cluster's critical problems. With `--as-of`, only an alarm that was already open at that time counts.
 * A failure to read them is a warning.
 *
 * @returns the finding for an open intrusion alarm
 * @throws RecoverError `recover.not-agreed` if `--yes` alone would restore during such an alarm
 */
export async function reportOpenProblems(session: Session): Promise<Finding | undefined> {
  const { options, report, storeOptions, signal } = session;
  const { alarms, others } = await unlessAborted(
    withTimeout(readOpenProblems(session), READ_TIMEOUT_MS, () => new Error('the store answers too slowly')),
    signal,
  ).catch((error: unknown): OpenProblems => {
    signal.throwIfAborted();
    warnOfUnknownAlarms(session, error instanceof Error ? error.message : describeError(error));
    return { alarms: [], others: [] };
  });
  if (others.length > 0 && storeOptions.asOf === undefined)
    report.explain(
      ['Open problems, as in `status`:', ...others.map((each) => `  ${formatProblem(each)}`)].join('\n'),
    );
  if (alarms.length === 0) return undefined;
  const finding = describeIntrusion(session, alarms.map(formatProblem));
  if (options.yes === true && options.acceptDataLoss !== true && !isPlanOnly(session))
    throw refuseRecovery(finding);
  report.warn(
    'an intrusion alarm is open, so the data may be forged. See "After an intrusion" in the manual',
  );
  return finding;
}

async function readOpenProblems(session: Session): Promise<OpenProblems> {
  const { store, ring } = session.requireStore();
  const { problemList, clusters } = await readStoreStatus(store, ring, {
    cluster: await findClusterName(session),
    now: store.storage.asOf ?? new Date(),
  });
  const problems = problemList.problems.filter(isOngoingCriticalProblem);
  const alarms = problems.filter(({ code }) => code === 'store.tampered');
  for (const problem of problems.filter(({ code }) => code === 'policy.violated')) {
    // An unreadable policy entry counts as a violation, but a failing disk has the same effect.
    const { cluster, operations } = clusters.find(({ cluster }) => problem.clusters.includes(cluster))!;
    const { rejected } = await readPolicy(clusterByName(store, ring, cluster));
    if ((operations?.policyViolations?.length ?? Infinity) > rejected.length) alarms.push(problem);
    else warnOfUnknownAlarms(session, 'the journal has a policy entry that cannot be read');
  }
  return { alarms, others: problems.filter((each) => !alarms.includes(each) && each.causedBy === undefined) };
}

/** @returns undefined if the command line selects no cluster, so that all of them are read */
async function findClusterName({ options, requireStore }: Session): Promise<string | undefined> {
  if (options.cluster !== undefined) return options.cluster;
  const { store, ring } = requireStore();
  try {
    const { cluster, id } = await findNamedSnapshot(store, ring, options.reference ?? 'latest', undefined);
    return (await readSummary(cluster, id)).cluster;
  } catch (error) {
    // The recovery reports this error itself when it opens the restore point.
    if (!isKlosetError(error)) throw error;
    return undefined;
  }
}

function warnOfUnknownAlarms({ report }: Session, reason: string): void {
  report.warn(`it is unknown whether an intrusion alarm is open: ${reason}`);
}

function formatProblem({ code, cause }: Problem): string {
  const { title } = PROBLEM_KINDS[code];
  return cause.startsWith(title) ? cause : `${title}. ${cause}`;
}
