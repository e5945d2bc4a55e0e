import { Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { retiredClustersQuery } from '../api/clusters.ts';
import { buildRestorePagePath } from '../snapshot/restore-point.ts';
import { formatCountWithNoun } from '../ui/format.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { RelativeTime } from '../ui/relative-time.tsx';

/** The retired clusters that still have backups, each with a link to its restore page. */
export function RetiredClusters() {
  const { data = [] } = useQuery(retiredClustersQuery);
  const clusters = data.flatMap(({ name, store, status: { newest, backupsExpireAt } }) =>
    newest ? { name, store, newest, backupsExpireAt } : [],
  );
  if (clusters.length === 0) return undefined;
  return (
    <details className="small">
      <summary>{formatCountWithNoun(clusters.length, 'retired cluster')}</summary>
      <Text size="sm" c="dimmed" mt="xs">
        A retired cluster raises no alerts. Its next backup makes it active again.
      </Text>
      <ul>
        {clusters.map(({ name, store, newest, backupsExpireAt }) => (
          <li key={name} className="long">
            <Link href={buildRestorePagePath({ id: 'latest', cluster: name }, 'now')} className="link">
              {escapeInvisibleCharacters(name)}
            </Link>
            , last backed up to {store} <RelativeTime time={newest.time} />.{' '}
            {backupsExpireAt === undefined ? (
              'Its backups stay.'
            ) : (
              <>
                Its backups expire <RelativeTime time={backupsExpireAt} />.
              </>
            )}
          </li>
        ))}
      </ul>
    </details>
  );
}
