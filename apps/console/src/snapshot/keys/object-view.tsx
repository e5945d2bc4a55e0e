import { ApiProblem } from '@etcd-kloset/client';
import { Group, Alert, Button, NativeSelect, Stack, Switch, Text, Title } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { ErrorAlert } from '../../ui/error-alert.tsx';
import { formatBytes, formatCount } from '../../ui/format.ts';
import { type Key, formatKey, isKeyTooLongForApi } from '../../ui/printable.ts';
import { QueryResult } from '../../ui/query-result.tsx';
import { KeyTooLong } from './key-too-long.tsx';
import { RestoreDialog } from '../restore-dialog.tsx';
import { type RestorePoint, useStorePermissions } from '../restore-point.ts';
import { TextDiff } from '../text-diff.tsx';
import { TextViewer } from '../text-viewer.tsx';
import { formatValue, decodeBinaryValue } from './format-value.ts';
import {
  type KeyVersion,
  keyValueQuery,
  toVersionRestorePoint,
  formatVersion,
  keyHistoryQuery,
} from './key-queries.ts';

interface ObjectViewProps {
  readonly point: RestorePoint;
  readonly objectKey: Key;
  readonly withHistory?: boolean;
  readonly onClose: () => void;
}

/** A panel with one key's value and version history. Any version can be restored from it. */
export function ObjectView({ onClose, ...props }: ObjectViewProps) {
  return (
    <Stack gap="sm" component="section" aria-label="Object" className="object-panel">
      <Group justify="space-between" wrap="nowrap" align="start">
        <Title order={2} className="long">
          <bdi>{formatKey(props.objectKey)}</bdi>
        </Title>
        <Button size="compact-sm" variant="default" onClick={onClose} flex="none">
          Close
        </Button>
      </Group>
      {isKeyTooLongForApi(props.objectKey) ? <KeyTooLong /> : <KeyValueAndHistory {...props} />}
    </Stack>
  );
}

function KeyValueAndHistory({
  point,
  objectKey: key,
  withHistory = false,
}: Omit<ObjectViewProps, 'onClose'>) {
  const [wantsHistory, setWantsHistory] = useState(withHistory);
  const [chosenVersion, setChosenVersion] = useState<KeyVersion>();
  const [showsDiff, setShowsDiff] = useState(false);
  const [areSecretsRevealed, setSecretsRevealed] = useState(false);
  const [pointToRestore, setPointToRestore] = useState<RestorePoint>();
  const { error: errorAtPoint } = useQuery(keyValueQuery(point, key, false));
  const isMissing = errorAtPoint instanceof ApiProblem && errorAtPoint.code === 'look.no-such-key';
  const showsHistory = wantsHistory || isMissing;
  const historyQuery = useQuery({ ...keyHistoryQuery(point, key), enabled: showsHistory });
  const versions = historyQuery.data?.items ?? [];
  const selectedVersion = chosenVersion ?? versions.find(({ deleted }) => isMissing && deleted !== true);
  const shownPoint = toVersionRestorePoint(point, selectedVersion);
  const valueQuery = useQuery(keyValueQuery(shownPoint, key, areSecretsRevealed));
  const shownVersion =
    selectedVersion ??
    versions.find(({ revision, deleted }) => deleted !== true && revision === valueQuery.data?.revision);
  const previousVersion =
    shownVersion &&
    versions.slice(versions.indexOf(shownVersion) + 1).find(({ deleted }) => deleted !== true);
  const previousPoint = toVersionRestorePoint(point, previousVersion);
  const isDiffVisible = showsDiff && previousVersion !== undefined;
  const previousValueQuery = useQuery({
    ...keyValueQuery(previousPoint, key, areSecretsRevealed),
    enabled: isDiffVisible,
  });
  return (
    <>
      <Group gap="sm">
        {/* The user opens a diff to see an unwanted change, so the button then restores the version before that change. */}
        <Button
          variant="default"
          disabled={key.base64 || valueQuery.data === undefined}
          onClick={() => setPointToRestore(isDiffVisible ? previousPoint : shownPoint)}
        >
          {isDiffVisible ? 'Restore the version before this change' : 'Restore this version'}
        </Button>
        {!showsHistory && (
          <Button variant="default" onClick={() => setWantsHistory(true)}>
            Version history
          </Button>
        )}
        {historyQuery.isLoading && (
          <Text size="sm" c="dimmed" role="status">
            Searching the snapshots and the change log…
          </Text>
        )}
        {versions.length > 0 && (
          <NativeSelect
            aria-label="Version"
            maw="100%"
            value={String(versions.indexOf(shownVersion!))}
            onChange={(event) => setChosenVersion(versions[Number(event.currentTarget.value)])}
            data={[
              ...(shownVersion === undefined ? [{ value: '-1', label: 'At this restore point' }] : []),
              ...versions.map((version, index) => ({
                value: String(index),
                label: formatVersion(version),
                disabled: version.deleted === true,
              })),
            ]}
          />
        )}
        {previousVersion !== undefined && (
          <Switch
            label="Diff with the previous version"
            checked={showsDiff}
            onChange={(event) => setShowsDiff(event.currentTarget.checked)}
          />
        )}
      </Group>
      {isMissing && selectedVersion !== undefined && (
        <Text size="sm">
          This key does not exist at the restore point, so one of its stored versions is shown.
        </Text>
      )}
      {historyQuery.error !== null && (
        <ErrorAlert error={historyQuery.error} onRetry={historyQuery.refetch} />
      )}
      {historyQuery.data?.omissions?.map((omission) => (
        <Text key={omission} size="sm">
          Versions may be missing, because {omission}.
        </Text>
      ))}
      <QueryResult query={valueQuery}>
        {(keyValue) => (
          <>
            {keyValue.masked && (
              <MaskedSecretNotice point={point} onReveal={() => setSecretsRevealed(true)} />
            )}
            {keyValue.remark !== undefined && <Text size="sm">{keyValue.remark}</Text>}
            {keyValue.unknownFields !== undefined && (
              <Text size="sm">
                These fields could not be decoded and are omitted: {keyValue.unknownFields.join(', ')}
              </Text>
            )}
            {isDiffVisible ? (
              <QueryResult query={previousValueQuery}>
                {(oldValue) => <TextDiff before={formatValue(oldValue)} after={formatValue(keyValue)} />}
              </QueryResult>
            ) : (
              <TextViewer
                text={formatValue(keyValue)}
                name={formatKey(key)}
                bytes={decodeBinaryValue(keyValue)}
              />
            )}
            <Text size="xs" c="dimmed">
              Revision {formatCount(keyValue.revision)}, version {formatCount(keyValue.version)},{' '}
              {formatBytes(keyValue.size)}. Reading this value was recorded in the audit log.
            </Text>
          </>
        )}
      </QueryResult>
      {pointToRestore !== undefined && (
        <RestoreDialog
          sources={[{ point: pointToRestore, keys: [key.text] }]}
          withSecrets={areSecretsRevealed}
          replacesExisting
          onClose={() => setPointToRestore(undefined)}
        />
      )}
    </>
  );
}

function MaskedSecretNotice({
  point,
  onReveal,
}: {
  readonly point: RestorePoint;
  readonly onReveal: () => void;
}) {
  const { canShowSecrets } = useStorePermissions(point);
  return (
    <Alert color="gray" variant="light" p="sm" flex="none">
      <Group justify="space-between" gap="sm">
        <Text size="sm">
          Secret values are masked.{' '}
          {canShowSecrets
            ? 'Revealing them is recorded in the audit log.'
            : 'You do not have permission to reveal them.'}
        </Text>
        {canShowSecrets && (
          <Button size="xs" variant="default" onClick={onReveal}>
            Reveal
          </Button>
        )}
      </Group>
    </Alert>
  );
}
