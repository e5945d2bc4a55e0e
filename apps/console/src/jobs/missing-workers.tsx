import { Button } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { useIsLimitedToClusters } from '../api/session.ts';
import { Finding } from '../ui/finding.tsx';
import { formatCountWithNoun } from '../ui/format.ts';
import { jobsQuery, workersQuery } from './pipeline-queries.ts';
import { BACKUP_WORKERS, findMissingWorker, WORKER_NAMES } from './wait-reasons.ts';

/** Says how many backups wait for a kind of worker that is not running. It lists jobs only while a worker is missing. */
export function MissingWorkers({ withLink = false }: { readonly withLink?: boolean }) {
  const isTeam = useIsLimitedToClusters();
  const { data: workers = [] } = useQuery(workersQuery);
  const isWorkerMissing = workers.some(({ kind, live }) => live === 0 && BACKUP_WORKERS.includes(kind));
  const { data: page } = useQuery({
    ...jobsQuery(['running', 'queued', 'delayed']),
    enabled: isWorkerMissing,
  });
  if (!isWorkerMissing || page === undefined) return undefined;
  return BACKUP_WORKERS.map((kind) => {
    const jobs = page.items.filter((job) => findMissingWorker(job, workers) === kind);
    if (jobs.length === 0) return undefined;
    const stores = [...new Set(jobs.map(({ store }) => store))];
    const countText = `${page.next === undefined ? '' : 'At least '}${formatCountWithNoun(jobs.length, 'backup is', 'backups are')}`;
    return (
      <Finding
        key={kind}
        tone="error"
        title={`${countText} waiting for a ${WORKER_NAMES[kind]}`}
        message={`No ${WORKER_NAMES[kind]} is running for the ${stores.length === 1 ? 'store' : 'stores'} ${stores.join(', ')}.`}
        advice={`${isTeam ? 'The platform team has to start it' : `Start the service \`${kind}\``}. The backups then continue by themselves.`}
        isNextStep={!isTeam}
      >
        {withLink && (
          <Button component={Link} href="/jobs" size="compact-sm" variant="default">
            View jobs
          </Button>
        )}
      </Finding>
    );
  });
}
