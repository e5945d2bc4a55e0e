/* What is wrong with a cluster. These types are part of the output of `recover --json`. */
import { RecoverError } from '../errors.ts';
import { CONNECTION_SETTINGS_ADVICE } from '../host/member-connection.ts';

type Problem =
  | 'intrusion'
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

export function describeUnknown(detail: string): Finding {
  return {
    problem: 'unknown',
    detail,
    remedy: 'investigate',
    steps: [
      {
        action: `Read the log of etcd. It may reject this client. ${CONNECTION_SETTINGS_ADVICE.slice(0, -1)}`,
      },
    ],
  };
}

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

/**
 * Refuses a recovery after the diagnosis was printed. Only a JSON error repeats the finding, because a program reads
 * nothing else.
 *
 * @param override how to recover nevertheless
 */
export function recommendAgainstRecovery(
  message: string,
  { detail, steps }: Finding,
  override: string,
  isJson: boolean,
): RecoverError {
  return new RecoverError('recover.not-agreed', isJson ? `${message}. ${detail}` : message, {
    advice: [
      ...(isJson
        ? ['Nothing was changed.', ...formatSteps(steps)]
        : ['Nothing was changed. Next: follow the steps of the diagnosis.']),
      `To recover nevertheless, ${override}.`,
    ].join('\n'),
  });
}

export function formatSteps(steps: readonly RemedyStep[]): string[] {
  return steps.flatMap(({ action, command }) =>
    command === undefined ? [`- ${action}.`] : [`- ${action}:`, `    ${command}`],
  );
}
