import { Button, Stack, Title } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { retiredClustersQuery } from '../api/clusters.ts';
import { buildRestorePagePath } from '../snapshot/restore-point.ts';
import { Finding } from '../ui/finding.tsx';
import { withQuery } from '../ui/hash-location.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { Empty, QueryResult } from '../ui/query-result.tsx';

/** The page for a name that no active cluster has. Reports, jobs and events still link to a retired cluster. */
export function InactiveCluster({ name }: { readonly name: string }) {
  const retiredQuery = useQuery({ ...retiredClustersQuery, staleTime: 0 });
  const links = Object.entries({
    'Restore cluster…': buildRestorePagePath({ id: 'latest', cluster: name }, 'now'),
    'View snapshots': withQuery('/snapshots', { cluster: name }),
    'View audit report': withQuery('/audit', { cluster: name }),
  });
  return (
    <Stack gap="md">
      <Title order={1} className="long">
        {escapeInvisibleCharacters(name)}
      </Title>
      <QueryResult query={retiredQuery}>
        {(clusters) =>
          clusters.some((each) => each.name === name && each.status.newest !== undefined) ? (
            <Finding
              tone="none"
              title="Retired"
              message="This cluster is not backed up any more, and raises no alerts. Its backups can still be restored."
            >
              {links.map(([label, href]) => (
                <Button key={href} component={Link} href={href} size="compact-sm" variant="default">
                  {label}
                </Button>
              ))}
            </Finding>
          ) : (
            <Empty title="No cluster has this name">
              It may have been retired without backups, or you may not have access to it.
            </Empty>
          )
        }
      </QueryResult>
    </Stack>
  );
}
