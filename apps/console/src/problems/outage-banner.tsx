import { useQuery } from '@tanstack/react-query';
import { useRoute } from 'wouter';
import { problemsQuery } from '../api/problems.ts';
import { InlineCode } from '../ui/inline-code.tsx';
import { RelativeTime } from '../ui/relative-time.tsx';
import { Status } from '../ui/status.tsx';
import { PlatformProblems } from './platform-problems.tsx';

/**
 * Names the known outages above every page, because a page's own requests may wait for half a minute before they fail.
 * The overview lists them itself. A team finds them below its own problems on a cluster's page.
 */
export function OutageBanner() {
  const { data: problems = [] } = useQuery(problemsQuery());
  const [isClusterPage] = useRoute('/clusters/:name');
  const outages = problems.filter(
    ({ isOutage, severity, endedAt, causedBy }) =>
      isOutage === true && severity === 'critical' && (endedAt ?? causedBy) === undefined,
  );
  const isForPlatformTeam = outages[0]?.isForPlatformTeam === true;
  if (outages.length === 0 || (isForPlatformTeam && isClusterPage)) return undefined;
  return (
    <section aria-label="Outages" aria-live="polite" className="outages long">
      {isForPlatformTeam ? (
        <PlatformProblems problems={outages} />
      ) : (
        outages.map(({ id, title, store, since, cause }) => (
          <div key={id}>
            <strong>
              <Status tone="error">{store === undefined ? `${title}.` : `${title}: ${store}.`}</Status>
            </strong>{' '}
            <InlineCode text={cause} />{' '}
            <span className="dim">
              It began <RelativeTime time={since} />.
            </span>
          </div>
        ))
      )}
    </section>
  );
}
