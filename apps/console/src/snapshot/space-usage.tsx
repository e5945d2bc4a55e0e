import { bodyOf, itemsOf } from '@etcd-kloset/client';
import { Anchor, Progress, Stack, Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { Link } from 'wouter';
import { api } from '../api/client.ts';
import { useHasRole } from '../api/session.ts';
import { formatBytes, formatCount, formatCountWithNoun } from '../ui/format.ts';
import { toKey, formatKey } from '../ui/printable.ts';
import { QueryResult } from '../ui/query-result.tsx';
import { CliCommands } from './cli-commands.tsx';
import {
  buildSnapshotPath,
  type RestorePoint,
  type SnapshotRecord,
  useStorePermissions,
} from './restore-point.ts';

interface PrefixUsage {
  readonly prefix: string;
  readonly name: string;
  readonly keys: number;
  readonly bytes: number;
}

const MAX_PARTS_SHOWN = 8;

/** The largest key prefixes. For operators the sizes include all versions of a key, for readers only the current one. */
export function SpaceUsage({ record }: { readonly record: SnapshotRecord }) {
  const { hasOwnerKey, canBrowse } = useStorePermissions(record);
  const canCountAllVersions = useHasRole('operator') && hasOwnerKey;
  const prefixUsageQuery = useQuery({
    queryKey: ['snapshot', record.id, 'usage', record.store, canCountAllVersions],
    queryFn: () =>
      canCountAllVersions ? fetchPrefixSizesOfAllVersions(record) : fetchPrefixSizesOfCurrentValues(record),
    enabled: (canCountAllVersions || canBrowse) && record.encoding === 'rows',
    staleTime: Infinity,
  });
  const keyBucketBytes = record.buckets.find(({ name }) => name === 'key')?.bytes ?? 0;
  return (
    <Stack gap="sm">
      <Text size="sm">
        The database is {formatBytes(record.bytes.database)}. Keys and their versions use{' '}
        {formatBytes(keyBucketBytes)}. The rest is overhead, and free space that defragmentation would
        reclaim.
      </Text>
      {canCountAllVersions || canBrowse ? (
        record.encoding === 'rows' && (
          <QueryResult query={prefixUsageQuery}>
            {(loadedParts) => <UsageBars parts={loadedParts} point={record} isLinked={canBrowse} />}
          </QueryResult>
        )
      ) : (
        <CliCommands point={record} commandNames={['levels']} />
      )}
    </Stack>
  );
}

interface BarsProps {
  readonly parts: readonly PrefixUsage[];
  readonly point: RestorePoint;
  readonly isLinked: boolean;
}

function UsageBars({ parts: prefixUsages, point, isLinked: linksToKeyBrowser }: BarsProps) {
  const [isExpanded, setExpanded] = useState(false);
  const totalBytes = prefixUsages.reduce((sum, { bytes }) => sum + bytes, 0);
  const largestBytes = prefixUsages[0]?.bytes ?? 1;
  return (
    <table className="rows fitted">
      <thead>
        <tr>
          <th>Prefix</th>
          <th className="number">Size</th>
          <th className="number">Share</th>
        </tr>
      </thead>
      <tbody>
        {(isExpanded ? prefixUsages : prefixUsages.slice(0, MAX_PARTS_SHOWN)).map(
          ({ prefix, name, keys: prefixKeyCount, bytes }) => (
            <tr key={prefix}>
              <td className="long">
                {linksToKeyBrowser ? (
                  <Anchor component={Link} href={buildSnapshotPath(point, 'keys', { prefix })} size="sm">
                    {name}
                  </Anchor>
                ) : (
                  <Text span size="sm">
                    {name}
                  </Text>
                )}{' '}
                <Text span size="xs" c="dimmed">
                  {formatCountWithNoun(prefixKeyCount, 'key')}
                </Text>
                <Progress value={(100 * bytes) / largestBytes} size={6} mt={2} aria-hidden />
              </td>
              <td className="number">{formatBytes(bytes)}</td>
              <td className="number">{((100 * bytes) / Math.max(totalBytes, 1)).toFixed(0)} %</td>
            </tr>
          ),
        )}
      </tbody>
      {prefixUsages.length > MAX_PARTS_SHOWN && !isExpanded && (
        <caption>
          <Anchor component="button" type="button" size="sm" onClick={() => setExpanded(true)}>
            Show {formatCount(prefixUsages.length - MAX_PARTS_SHOWN)} more (
            {formatBytes(prefixUsages.slice(MAX_PARTS_SHOWN).reduce((sum, { bytes }) => sum + bytes, 0))})
          </Anchor>
        </caption>
      )}
    </table>
  );
}

const PREFIX_PAGE_SIZE = 200;

async function fetchPrefixSizesOfAllVersions({ id, cluster, store }: RestorePoint): Promise<PrefixUsage[]> {
  const { items } = await bodyOf(
    api.GET('/v1/snapshots/{snapshot}/keys', {
      params: { path: { snapshot: id }, query: { cluster, store, limit: PREFIX_PAGE_SIZE } },
    }),
  );
  return items.map(({ prefix, keys: prefixKeyCount, bytes }) => ({
    prefix: `${prefix}/`,
    name: formatKey(toKey(prefix, undefined)),
    keys: prefixKeyCount,
    bytes,
  }));
}

async function fetchPrefixSizesOfCurrentValues({ id, cluster, store }: RestorePoint): Promise<PrefixUsage[]> {
  const prefixUsages: PrefixUsage[] = [];
  const fetchPage = (cursor: string | undefined) =>
    api.GET('/v1/snapshots/{snapshot}/levels', {
      params: { path: { snapshot: id }, query: { cluster, store, limit: PREFIX_PAGE_SIZE, cursor } },
    });
  for await (const keyOrFolder of itemsOf(fetchPage)) {
    const key =
      'version' in keyOrFolder
        ? toKey(keyOrFolder.key, keyOrFolder.keyBase64)
        : toKey(keyOrFolder.prefix, keyOrFolder.prefixBase64);
    const keyCount = 'version' in keyOrFolder ? 1 : keyOrFolder.keys;
    prefixUsages.push({ prefix: key.text, name: formatKey(key), keys: keyCount, bytes: keyOrFolder.size });
    // Stop early if the top level has thousands of entries. The key browser shows the rest.
    if (prefixUsages.length >= 5 * PREFIX_PAGE_SIZE) break;
  }
  return prefixUsages.sort((a, b) => b.bytes - a.bytes);
}
