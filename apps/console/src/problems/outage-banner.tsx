import { useQuery } from '@tanstack/react-query';
import { problemsQuery } from '../api/problems.ts';
import { InlineCode } from '../ui/inline-code.tsx';
import { RelativeTime } from '../ui/relative-time.tsx';
import { Status } from '../ui/status.tsx';

/**
 * Names the known outages above every page, because a page's own requests may wait for half a minute before they fail.
 * The overview lists them itself.
 */
export function OutageBanner() {
  const { data: problems = [] } = useQuery(problemsQuery());
  const outages = problems.filter(
    ({ isOutage, severity, endedAt, causedBy }) =>
      isOutage === true && severity === 'critical' && (endedAt ?? causedBy) === undefined,
  );
  if (outages.length === 0) return undefined;
  return (
    <section aria-label="Outages" aria-live="polite" className="outages long">
      {outages.map(({ id, title, store, since, cause }) => (
        <div key={id}>
          <strong>
            <Status tone="error">{store === undefined ? `${title}.` : `${title}: ${store}.`}</Status>
          </strong>{' '}
          <InlineCode text={cause} />{' '}
          <span className="dim">
            It began <RelativeTime time={since} />.
          </span>
        </div>
      ))}
    </section>
  );
}
