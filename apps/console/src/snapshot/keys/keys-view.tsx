import { Group, Anchor, Switch, Text, TextInput } from '@mantine/core';
import { useDebouncedValue } from '@mantine/hooks';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { Link } from 'wouter';
import { useUrlFilters } from '../../ui/filters.tsx';
import { formatKey } from '../../ui/printable.ts';
import { ErrorAlert } from '../../ui/error-alert.tsx';
import { Loading } from '../../ui/query-result.tsx';
import { CliCommands } from '../cli-commands.tsx';
import { SelectionBar } from '../restore-dialog.tsx';
import { type RestorePoint, buildSnapshotPath, useStorePermissions } from '../restore-point.ts';
import { namespacesQuery } from './key-queries.ts';
import { KeyTree } from './key-tree.tsx';
import { ObjectView } from './object-view.tsx';

/** The key tree at a restore point, with the open object beside it. */
export default function KeysView({ point }: { readonly point: RestorePoint }) {
  const { canBrowse } = useStorePermissions(point);
  const { get: getUrlParameter, set: setUrlParameters } = useUrlFilters();
  const [prefix, key, isKeyBase64] = [
    getUrlParameter('prefix'),
    getUrlParameter('key'),
    getUrlParameter('base64') === 'true',
  ];
  const search = getUrlParameter('search');
  const [debouncedSearch] = useDebouncedValue(search.trim(), 300);
  const [selectedKeys, setSelectedKeys] = useState<readonly string[]>([]);
  const isUnfiltered = prefix === '' && debouncedSearch === '';
  const showsEtcdKeys = getUrlParameter('view') === 'keys';
  const namespaces = useQuery({ ...namespacesQuery(point), enabled: canBrowse && isUnfiltered });
  const hasNamespaces = isUnfiltered && namespaces.data !== undefined && namespaces.data.length > 0;
  if (!canBrowse) {
    const commandParameters = {
      ...(key !== '' && { key, base64: isKeyBase64 }),
      ...(prefix !== '' && { prefix }),
    };
    return (
      <CliCommands
        point={point}
        commandNames={['levels', 'value', 'manifest', 'history', 'export']}
        query={commandParameters}
      />
    );
  }
  return (
    <div className="keys">
      <div className={key === '' ? undefined : 'mantine-visible-from-md'}>
        <TextInput
          type="search"
          aria-label="Search keys"
          placeholder="Search by name, namespace or part of a key"
          value={search}
          onChange={(event) => setUrlParameters({ search: event.currentTarget.value })}
        />
        {prefix !== '' && (
          <Group gap="xs" mt="xs">
            <Text size="sm" className="long">
              Prefix {formatKey({ text: prefix, base64: false })}
            </Text>
            <Anchor component={Link} size="sm" href={buildSnapshotPath(point, 'keys')}>
              Show all keys
            </Anchor>
          </Group>
        )}
        {hasNamespaces && (
          <Switch
            mt="xs"
            label="Show etcd keys, including those outside Kubernetes"
            checked={showsEtcdKeys}
            onChange={(event) => setUrlParameters({ view: event.currentTarget.checked ? 'keys' : null })}
          />
        )}
        {isUnfiltered && namespaces.error !== null ? (
          <ErrorAlert error={namespaces.error} onRetry={namespaces.refetch} />
        ) : isUnfiltered && namespaces.isPending ? (
          <Loading />
        ) : (
          <KeyTree
            key={JSON.stringify([prefix, debouncedSearch, showsEtcdKeys])}
            point={point}
            range={{
              prefix,
              search: debouncedSearch,
              namespaces: hasNamespaces && !showsEtcdKeys ? namespaces.data : undefined,
            }}
            openKey={key}
            selected={selectedKeys}
            onSelect={setSelectedKeys}
            onOpen={(selectedKey) =>
              setUrlParameters(
                { key: selectedKey.text, base64: selectedKey.base64 ? 'true' : null },
                { replace: false },
              )
            }
          />
        )}
      </div>
      {key === '' ? (
        <Text c="dimmed" size="sm" visibleFrom="md">
          Open an object to see its value and history. Select objects or folders to restore them together.
        </Text>
      ) : (
        <ObjectView
          key={key}
          point={point}
          objectKey={{ text: key, base64: isKeyBase64 }}
          withHistory={getUrlParameter('history') === 'true'}
          onClose={() => setUrlParameters({ key: null, base64: null }, { replace: false })}
        />
      )}
      <SelectionBar sources={[{ point, keys: selectedKeys }]} onClear={() => setSelectedKeys([])} />
    </div>
  );
}
