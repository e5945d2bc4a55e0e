/* What is wrong with a cluster. These types are part of the output of `recover --json`. */

type Problem =
  | 'expired-certificate'
  | 'full-disk'
  | 'no-space'
  | 'corrupt-alarm'
  | 'broken-member'
  | 'absent-member'
  | 'two-clusters'
  | 'lost-quorum'
  | 'corrupt-log'
  | 'lost-data'
  | 'unknown';

/** `member` and `snapshot` are the two sources of a recovery. The other remedies need no recovery. */
type Remedy = 'repair' | 'rejoin' | 'investigate' | 'member' | 'snapshot';

export interface RemedyStep {
  /** A sentence without its final punctuation. */
  readonly action: string;
  readonly command?: string | undefined;
}

export interface Finding {
  readonly problem: Problem;
  readonly detail: string;
  readonly remedy: Remedy;
  readonly steps: readonly RemedyStep[];
}

/** The findings in the order in which to remedy them. A healthy cluster has none. */
export type Diagnosis = readonly Finding[];

export function formatDiagnosis(diagnosis: Diagnosis): string {
  if (diagnosis.length === 0)
    return 'Diagnosis: etcd serves, and no fault was found. A restore would roll it back.';
  return [
    'Diagnosis:',
    ...diagnosis.flatMap(({ detail, steps }) => [
      `  ${detail}`,
      ...formatSteps(steps).map((line) => `    ${line}`),
    ]),
  ].join('\n');
}

export function formatSteps(steps: readonly RemedyStep[]): string[] {
  return steps.flatMap(({ action, command }) =>
    command === undefined ? [`- ${action}.`] : [`- ${action}:`, `    ${command}`],
  );
}
