import { Button, Text } from '@mantine/core';
import { ApiProblem, bodyOf } from '@etcd-kloset/client';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { api } from '../api/client.ts';
import { allClusters } from '../api/clusters.ts';
import { Answer } from '../ui/answer.tsx';
import { formatCount, formatMany } from '../ui/format.ts';

/** The API reads the records of a cluster to tell: of more than so many it is asked only when somebody wants it. */
const UNASKED = 20;

/** How many snapshots the next prune forgets. Snapshots share their chunks: how many bytes that frees, only the prune finds out. */
export function Forecast({ store }: { readonly store: string }) {
  const { data: clusters } = useQuery(allClusters);
  // All of them: any may have copies here.
  const names = (clusters ?? []).map(({ name }) => name);
  const forecast = useQuery({
    queryKey: ['stores', store, 'forecast', names],
    queryFn: ({ signal }) => forecastOf(store, names, signal),
    enabled: clusters !== undefined && names.length <= UNASKED,
    staleTime: 60_000,
  });
  if (names.length > UNASKED && !forecast.isFetched && !forecast.isFetching) {
    return (
      <Button size="compact-xs" variant="default" mt="xs" onClick={() => void forecast.refetch()}>
        See what the next prune forgets
      </Button>
    );
  }
  return (
    <Answer query={forecast}>
      {(going) => (
        <>
          <Text size="sm" mt="xs">
            The next prune forgets{' '}
            {going.length === 0
              ? 'no snapshot'
              : formatMany(
                  going.reduce((sum, { goes }) => sum + goes, 0),
                  'snapshot',
                )}
            .
          </Text>
          {going.length > 0 && (
            <table className="rows">
              <thead>
                <tr>
                  <th>Cluster</th>
                  <th className="number">Go</th>
                  <th className="number">Stay</th>
                </tr>
              </thead>
              <tbody>
                {going.map(({ cluster, goes, stays }) => (
                  <tr key={cluster}>
                    <td className="long">
                      <Link href={`/clusters/${encodeURIComponent(cluster)}`} className="link">
                        {cluster}
                      </Link>
                    </td>
                    <td className="number">{formatCount(goes)}</td>
                    <td className="number">{formatCount(stays)}</td>
                  </tr>
                ))}
              </tbody>
            </table>
          )}
        </>
      )}
    </Answer>
  );
}

/** Those of which some go. One after the other: the browser's connections are for the rest of the page too. */
async function forecastOf(store: string, clusters: readonly string[], signal: AbortSignal) {
  const going = [];
  for (const cluster of clusters) {
    const params = { path: { cluster }, query: { store, limit: 1 } };
    try {
      const { goes, stays, stopped } = await bodyOf(
        api.GET('/v1/clusters/{cluster}/retention', { params, signal }),
      );
      if (goes > 0 && stopped === undefined) going.push({ cluster, goes, stays });
    } catch (error) {
      // The store is that of another cluster alone.
      if (!(error instanceof ApiProblem && error.code === 'key.wrong-cluster')) throw error;
    }
  }
  return going;
}
