import { recordTestRestore } from '@etcd-kloset/drill';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { formatChecks, hasFailed } from '../../check-result.ts';
import { type Session } from '../session.ts';
import { type RehearsalCheck } from '../../host/rehearsal/job.ts';
import { suggestDrill } from './plan-rehearsal.ts';

export interface RehearsalResult {
  readonly checks: readonly RehearsalCheck[];
  /** The time from the confirmation until the last check ended. */
  readonly durationMs?: number;
}

/**
 * Records the result as a drill report, and prints it. An inconclusive result is not recorded: it must neither clear the
 * reminder nor raise an alarm about a backup that may be intact.
 *
 * @returns the exit code
 */
export async function reportResult(
  session: Session,
  { cluster, summary }: OpenedSnapshot,
  { checks, durationMs }: RehearsalResult,
): Promise<0 | 1> {
  const { report, signal } = session;
  const failure = checks.find(hasFailed);
  const passed = checks.every(({ status }) => status === 'passed');
  const verdict = passed ? 'passed' : failure === undefined ? 'inconclusive' : 'failed';
  const recoveryMs = passed ? durationMs : undefined;
  const record = (): Promise<string | undefined> =>
    recordTestRestore(
      cluster,
      {
        method: 'rehearsal',
        snapshot: summary.id,
        revision: summary.revision,
        passed,
        ...(summary.lastUnambiguousId !== undefined && { afterDataLoss: true }),
        recoveryMs,
        ...(failure && {
          code: 'recover.rehearsal-failed',
          message: `in a rehearsal, ${failure.detail.split('\n')[0]!}`,
        }),
      },
      report.warn,
    ).catch((error: unknown) => {
      if (!isKlosetError(error) || signal.aborted) throw error;
      report.warn(describeError(error));
      return undefined;
    });
  const usesApi = session.storeOptions.api !== undefined;
  const reportId = verdict === 'inconclusive' || usesApi ? undefined : await record();
  if (usesApi)
    report.note('an API key cannot sign a drill report, so `status` does not count this rehearsal');
  else if (reportId === undefined) {
    const remedy =
      verdict === 'inconclusive'
        ? `To record a test of the key and etcd's data, run: ${suggestDrill(session, summary.cluster)}`
        : 'Recording needs credentials that may write to the store';
    report.warn(`the result is not recorded, so \`status\` does not count this rehearsal. ${remedy}`);
  }
  // --json: with --rehearse
  report.answer(
    {
      rehearsal: verdict,
      cluster: summary.cluster,
      snapshot: summary.id,
      restoredRevision: summary.revision,
      recoveryMs: recoveryMs ?? null,
      report: reportId ?? null,
      checks,
    },
    () =>
      `${formatChecks(checks)}\n\n${verdict}: rehearsal of ${summary.cluster} with ${summary.id}${durationMs === undefined ? '' : `, in ${(durationMs / 1000).toFixed(1)} s`}`,
  );
  return passed ? 0 : 1;
}
