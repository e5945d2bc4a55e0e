import { TAMPERING_ADVICE } from '@etcd-kloset/kloset';
import { type ClusterEvidence } from './evidence.ts';
import { type ProblemCode } from './problem-kinds.ts';
import { type Finding } from './problem.ts';

/** The usual texts of these problems call the data lost, and advise a backup or a repair, which tampering can block. */
const CAUSES_AFTER_TAMPERING: Partial<Record<ProblemCode, string>> = {
  'backup.missing': 'The current versions of the objects hold no verified backup.',
  'backup.incomplete': 'The current versions of the objects lack a part of a backup.',
  'change-log.unusable': 'The current versions of the objects lack a part of the change log.',
  'store.damaged': 'The current versions of some objects are missing or corrupt.',
};

/** Adds the finding about tampering, and corrects the findings that would misdescribe it. */
export function withTampering(
  findings: Iterable<Finding>,
  tampering: ClusterEvidence['tampering'],
): Iterable<Finding> {
  if (tampering === undefined) return findings;
  return [
    {
      code: 'store.tampered',
      cause: `The backups were tampered with: ${tampering.message}.`,
      remedy: TAMPERING_ADVICE,
    },
    ...Array.from(findings, (finding) => {
      const cause = CAUSES_AFTER_TAMPERING[finding.code];
      return cause === undefined
        ? finding
        : { ...finding, cause, remedy: 'Undo the tampering first.', action: undefined };
    }),
  ];
}
