import { useState } from 'react';
import { type Cluster } from '../api/clusters.ts';
import { type Problem } from '../api/problems.ts';
import { ProblemFindings, getProblemTitle, getProblemTone } from '../problems/problem-finding.tsx';
import { formatTruncatedNameList } from '../ui/format.ts';
import { InlineCode } from '../ui/inline-code.tsx';
import { Status } from '../ui/status.tsx';
import { groupSharedProblems, MAX_OPENED } from './cluster-filters.ts';

interface SharedProblemsProps {
  readonly problems: readonly Problem[];
  readonly clusters: readonly Cluster[];
}

/** One line for each cause that affects several clusters, a store or the services. */
export function SharedProblems({ problems, clusters }: SharedProblemsProps) {
  const groups = groupSharedProblems(problems, clusters).filter(
    ([first]) => first!.isForPlatformTeam !== true,
  );
  if (groups.length === 0) return undefined;
  return (
    <section aria-label="Shared problems" className="shared-problems">
      {groups.map((group) => (
        <ProblemGroup key={group[0]!.code} problems={group} />
      ))}
    </section>
  );
}

function ProblemGroup({ problems }: Pick<SharedProblemsProps, 'problems'>) {
  const firstProblem = problems[0]!;
  const [isOpen, setOpen] = useState(firstProblem.severity === 'critical' && problems.length <= MAX_OPENED);
  const affectedClusterNames = [...new Set(problems.flatMap((problem) => problem.clusters))];
  const hasOneCause = problems.every(({ cause }) => cause === firstProblem.cause);
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <strong>
          <Status tone={getProblemTone(firstProblem)}>{getProblemTitle(firstProblem)}</Status>
        </strong>{' '}
        <span className="affected">
          {affectedClusterNames.length > 1 ? (
            `${affectedClusterNames.length} clusters`
          ) : (
            <InlineCode text={affectedClusterNames[0] ?? ''} />
          )}
        </span>{' '}
        <span className="dim" hidden={isOpen}>
          <InlineCode
            text={hasOneCause ? firstProblem.cause : formatTruncatedNameList(affectedClusterNames)}
          />
        </span>
      </summary>
      {isOpen && (
        <div className="details">
          <ProblemFindings problems={problems} />
        </div>
      )}
    </details>
  );
}
