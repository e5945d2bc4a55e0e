import { type Problem } from '../api/problems.ts';
import { Status } from '../ui/status.tsx';

/** Tells a team in one line which problems of the installation affect it. The team can take none of their steps. */
export function PlatformProblems({ problems }: { readonly problems: readonly Problem[] }) {
  const ongoing = problems.filter(
    ({ isForPlatformTeam, severity, endedAt }) =>
      isForPlatformTeam === true && severity !== 'info' && endedAt === undefined,
  );
  if (ongoing.length === 0) return undefined;
  return (
    <div role="note" aria-label="Problems of the installation" className="long small">
      <Status tone={ongoing.every(({ severity }) => severity === 'warning') ? 'warning' : 'error'}>
        {[...new Set(ongoing.map(({ title }) => title))].join('; ')}.
      </Status>{' '}
      <span className="dim">{ongoing[0]!.remedy}</span>
    </div>
  );
}
