import { bodyOf } from '@etcd-kloset/client';
import { Group, Button, Stack, Switch, Text, TextInput } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState, useMemo, useDeferredValue } from 'react';
import { api, queries } from '../../api/client.ts';
import { useUrlFilters } from '../../ui/filters.tsx';
import { Finding } from '../../ui/finding.tsx';
import { formatCount } from '../../ui/format.ts';
import { navigate } from '../../ui/hash-location.ts';
import { canBeInManifest } from '../../ui/printable.ts';
import { QueryResult, Empty } from '../../ui/query-result.tsx';
import { CliCommands } from '../cli-commands.tsx';
import { OfferedPointButton, PointPicker, RestorePointSummary } from '../point-picker.tsx';
import { SelectionBar } from '../restore-dialog.tsx';
import {
  type PointChoice,
  NEWEST_WRITE,
  type ResolvedPoint,
  restorePointQuery,
  parsePointChoice,
  buildComparePagePath,
  snapshotQuery,
  useStorePermissions,
} from '../restore-point.ts';
import { ChangeGroups } from './change-groups.tsx';
import { type Change, groupChanges, type Group as ChangeGroup } from './changes.ts';
import { type Comparison, readChanges } from './read-changes.ts';

interface ChangesViewProps {
  readonly cluster: string;
  readonly store: string | undefined;
  /** The later of the two restore points. The earlier one is in the URL. */
  readonly choice: PointChoice;
}

/** Compares two restore points. By default, the earlier one is the last snapshot before the later one. */
export default function ChangesView({ cluster, store, choice: requestedToPoint }: ChangesViewProps) {
  const { get: getUrlParameter, set: setUrlParameters } = useUrlFilters();
  const toPointQuery = useQuery(restorePointQuery(cluster, store, requestedToPoint));
  const usesDefaultFromPoint =
    getUrlParameter('before') + getUrlParameter('beforeTime') + getUrlParameter('beforeRevision') === '';
  const defaultFromPointQuery = useQuery({
    queryKey: ['snapshots', 'before', cluster, store, toPointQuery.data],
    queryFn: () => findDefaultComparisonStart(toPointQuery.data!),
    enabled: usesDefaultFromPoint && toPointQuery.data !== undefined,
  });
  const explicitFromPoint = usesDefaultFromPoint
    ? undefined
    : parsePointChoice(
        getUrlParameter('before') || 'latest',
        getUrlParameter('beforeTime'),
        getUrlParameter('beforeRevision'),
      );
  const requestedFromPoint = explicitFromPoint ?? defaultFromPointQuery.data;
  const fromPointQuery = useQuery({
    ...restorePointQuery(cluster, store, requestedFromPoint ?? requestedToPoint),
    enabled: requestedFromPoint !== undefined,
  });
  const clusterAndStore = { cluster, store };
  const isFromLaterThanTo =
    requestedFromPoint !== undefined &&
    fromPointQuery.data !== undefined &&
    toPointQuery.data !== undefined &&
    isLaterRestorePoint(fromPointQuery.data, toPointQuery.data);
  const includesNoise = getUrlParameter('noise') === 'true';
  const filters = {
    search: getUrlParameter('search') || undefined,
    noise: getUrlParameter('noise') || undefined,
  };
  const selectPoints = (from: PointChoice | undefined, to: PointChoice): void =>
    navigate(buildComparePagePath(clusterAndStore, from, to, filters));
  const selectToPoint = (next: PointChoice): void => selectPoints(explicitFromPoint, next);
  return (
    <Stack gap="md">
      <Group gap="lg" align="start">
        {requestedFromPoint !== undefined && (
          <PointPicker
            label="From"
            {...clusterAndStore}
            value={requestedFromPoint}
            onChange={(next) => selectPoints(next, requestedToPoint)}
          />
        )}
        <PointPicker label="To" {...clusterAndStore} value={requestedToPoint} onChange={selectToPoint} />
        <Switch
          label="Include events, leases and heartbeats"
          checked={includesNoise}
          onChange={(event) => setUrlParameters({ noise: event.currentTarget.checked ? 'true' : null })}
          mt={{ sm: 32 }}
        />
      </Group>
      <QueryResult query={toPointQuery}>
        {(laterPoint) =>
          requestedFromPoint === undefined ? (
            <QueryResult query={defaultFromPointQuery}>{() => null}</QueryResult>
          ) : (
            <QueryResult query={fromPointQuery}>
              {(earlierPoint) => (
                <>
                  <Text size="sm" component="div">
                    Changes since <RestorePointSummary point={earlierPoint} />
                  </Text>
                  {/* A start after the end would show deletions as creations. */}
                  {isFromLaterThanTo && requestedToPoint.time !== 'now' ? (
                    <Finding
                      tone="warning"
                      title="“To” is before “From”"
                      message="Choose a later “To” or an earlier “From”."
                    >
                      <Button size="compact-sm" variant="default" onClick={() => selectToPoint(NEWEST_WRITE)}>
                        Compare with the newest stored write
                      </Button>
                    </Finding>
                  ) : isFromLaterThanTo ? (
                    <Empty title="No changes are stored after the “From” time">
                      Choose an earlier time, or reload the page.
                    </Empty>
                  ) : (
                    <ComparisonResult
                      key={JSON.stringify([earlierPoint, laterPoint, includesNoise])}
                      comparison={{ from: earlierPoint, to: laterPoint, noise: includesNoise }}
                    />
                  )}
                </>
              )}
            </QueryResult>
          )
        }
      </QueryResult>
      <OfferedPointButton error={toPointQuery.error} onChange={selectToPoint} />
    </Stack>
  );
}

/** Revisions order the points of one timeline. A rollback reuses revisions, so the times must agree too. */
function isLaterRestorePoint(first: ResolvedPoint, second: ResolvedPoint): boolean {
  if (first.id === second.id) return first.revision > second.revision;
  return first.revision !== second.revision && Date.parse(first.time) > Date.parse(second.time);
}

/** Falls back to the oldest revision that the snapshot itself holds, if there is no earlier snapshot. */
async function findDefaultComparisonStart({
  id,
  cluster,
  store,
  revision,
  time,
}: ResolvedPoint): Promise<PointChoice> {
  const record = await queries.query(snapshotQuery(id, { cluster, store }));
  if (revision > record.revision) return { snapshot: id };
  const { items } = await bodyOf(
    api.GET('/v1/snapshots', { params: { query: { cluster, store, until: time, limit: 2 } } }),
  );
  const earlierSnapshot = items.find((each) => each.id !== id);
  return earlierSnapshot === undefined
    ? { snapshot: id, revision: Math.max(1, record.compactRevision) }
    : { snapshot: earlierSnapshot.id };
}

function ComparisonResult({ comparison }: { readonly comparison: Comparison }) {
  const { from, to } = comparison;
  const { canBrowse } = useStorePermissions(to);
  const changesQuery = useQuery({
    queryKey: ['diff', comparison],
    queryFn: ({ signal }) => readChanges(comparison, signal),
    staleTime: Infinity,
    enabled: canBrowse,
  });
  const filters = useUrlFilters();
  const search = filters.get('search');
  const [selectedKeys, setSelectedKeys] = useState<ReadonlySet<string>>(new Set());
  const searchTerm = useDeferredValue(search.trim().toLowerCase());
  const groups = useMemo(
    () => groupChanges((changesQuery.data ?? []).filter((change) => matchesSearchTerm(change, searchTerm))),
    [changesQuery.data, searchTerm],
  );
  if (!canBrowse)
    return (
      <CliCommands
        point={to}
        commandNames={['diff']}
        query={{ before: from.id, beforeRevision: from.atRevision }}
      />
    );
  const deletedKeys = groups.flatMap(({ changes: changesInGroup }) =>
    changesInGroup.flatMap(({ change, key }) =>
      change === 'removed' && canBeInManifest(key) ? [key.text] : [],
    ),
  );
  return (
    <QueryResult query={changesQuery}>
      {(allChanges) =>
        allChanges.length === 0 ? (
          <Empty title="No changes">Choose an earlier start, or include events, leases and heartbeats.</Empty>
        ) : (
          <Stack gap="sm" pb="4rem">
            <Group gap="sm">
              <TextInput
                type="search"
                aria-label="Search changes"
                placeholder="Search by name, namespace or kind"
                value={search}
                onChange={(event) => filters.set({ search: event.currentTarget.value })}
                w={{ base: '100%', xs: 340 }}
              />
              <Text size="sm" role="status">
                {formatChangeCounts(groups)}
              </Text>
              {deletedKeys.length > 0 && (
                <Button
                  size="compact-sm"
                  variant="default"
                  onClick={() => setSelectedKeys(new Set([...selectedKeys, ...deletedKeys]))}
                >
                  Select all deleted
                </Button>
              )}
            </Group>
            {groups.length === 0 && <Empty title="No changes match the search" />}
            <ChangeGroups
              groups={groups}
              comparison={comparison}
              selected={selectedKeys}
              onSelect={setSelectedKeys}
            />
            <SelectionBar
              buttonLabel="Restore earlier state…"
              replacesExisting
              sources={[{ point: from, keys: [...selectedKeys] }]}
              onClear={() => setSelectedKeys(new Set())}
            />
          </Stack>
        )
      }
    </QueryResult>
  );
}

function matchesSearchTerm({ key, kind }: Change, term: string): boolean {
  return term === '' || (!key.base64 && key.text.toLowerCase().includes(term)) || kind.includes(term);
}

function formatChangeCounts(groups: readonly ChangeGroup[]): string {
  const formatChangeCount = (kind: Change['change']): string =>
    formatCount(groups.reduce((sum, { counts }) => sum + counts[kind], 0));
  return `${formatChangeCount('removed')} deleted, ${formatChangeCount('changed')} changed, ${formatChangeCount('added')} created`;
}
