import { bodyOf, type components } from '@etcd-kloset/client';
import { ActionBar, Button, Stack, Switch, Text, Group } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { api } from '../api/client.ts';
import { withoutApiAdvice } from '../ui/api-messages.ts';
import { Command } from '../ui/command.tsx';
import { CommandNeeds } from '../ui/command-needs.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatCount, formatCountWithNoun } from '../ui/format.ts';
import { InlineCode } from '../ui/inline-code.tsx';
import { escapeInvisibleCharacters, formatResource } from '../ui/printable.ts';
import { QueryResult } from '../ui/query-result.tsx';
import { type Tone } from '../ui/status.tsx';
import { type RestorePoint, useStorePermissions } from './restore-point.ts';
import { TextViewer, downloadFile } from './text-viewer.tsx';

type Manifest = components['schemas']['RestoreManifest'];
type Entry = Manifest['included'][number];
type Recreatable = NonNullable<components['schemas']['RestoreManifestRequest']['recreate']>[number];
type Reason = Manifest['leftOut'][number]['reason'];

/** Keys to read from one restore point. A key that ends with a slash selects everything below it. */
export interface RestoreSource {
  readonly point: RestorePoint;
  readonly keys: readonly string[];
  /** Whether to read the keys as they were before their deletion. */
  readonly deleted?: boolean;
  /** The keys are those that `revert` restores, so the manifest omits none of them for having an owner. */
  readonly isOfIncident?: boolean;
}

interface RestoreDialogProps {
  readonly sources: readonly RestoreSource[];
  /** Whether the user has already revealed the Secret that is being restored. */
  readonly withSecrets?: boolean;
  /** Whether the objects may still exist, and the user wants their earlier state. */
  readonly replacesExisting?: boolean | undefined;
  /** What the caller's selection leaves out. */
  readonly omissionNote?: string | undefined;
  readonly onClose: () => void;
}

const RECREATABLE: Record<Recreatable, string> = {
  volumes: 'Claims get new, empty volumes.',
  addresses: 'Services get new cluster IPs.',
};

/** Offers objects as a manifest, and lists what the file contains and omits. The console never writes to a cluster. */
export function RestoreDialog({
  sources,
  withSecrets = false,
  replacesExisting = false,
  omissionNote,
  onClose,
}: RestoreDialogProps) {
  const { cluster, store } = sources[0]!.point;
  const { canShowSecrets } = useStorePermissions({ store });
  const [showSecrets, setShowSecrets] = useState(withSecrets);
  const [includesOwnedObjects, setIncludesOwnedObjects] = useState(false);
  const [resourcesToRecreate, setResourcesToRecreate] = useState<readonly Recreatable[]>([]);
  const hasIncident = sources.every(({ isOfIncident }) => isOfIncident === true);
  const manifestRequest = {
    store,
    all: includesOwnedObjects,
    showSecrets,
    recreate: [...resourcesToRecreate],
    sources: sources.map(({ point, keys, deleted: readsStateBeforeDeletion = false, isOfIncident }) => ({
      snapshot: point.id,
      revision: point.atRevision,
      keys: [...keys],
      deleted: readsStateBeforeDeletion,
      lost: isOfIncident,
    })),
  };
  const manifestQuery = useQuery({
    queryKey: ['manifests', cluster, manifestRequest],
    queryFn: () =>
      bodyOf(
        api.POST('/v1/clusters/{cluster}/manifests', {
          params: { path: { cluster } },
          body: manifestRequest,
        }),
      ),
    select: adaptComments,
    // Never refetch automatically, because every request adds an entry to the audit log.
    staleTime: 'static',
  });
  const { included, leftOut = [] } = manifestQuery.data ?? {};
  const hasOnlyPlainKeys = included?.length === 0 && leftOut.every(({ resource }) => resource === undefined);
  return (
    <Dialog
      title={hasOnlyPlainKeys ? 'Restore keys' : 'Restore objects'}
      onClose={onClose}
      action={
        included !== undefined &&
        included.length > 0 && (
          <Button
            data-autofocus
            onClick={() => downloadFile(manifestQuery.data!.yaml, manifestQuery.data!.file)}
          >
            Download {formatCountWithNoun(included.length, 'object')}
          </Button>
        )
      }
    >
      <Stack gap="md">
        <Group gap="lg" align="start" display={hasOnlyPlainKeys ? 'none' : undefined}>
          <Switch
            label="Include Secrets"
            description={
              canShowSecrets
                ? 'Reading them is recorded in the audit log.'
                : 'You do not have permission to read Secrets.'
            }
            disabled={!canShowSecrets}
            checked={showSecrets}
            onChange={(event) => setShowSecrets(event.currentTarget.checked)}
          />
          <Switch
            display={hasIncident ? 'none' : undefined}
            label="Include owned objects"
            description="For example, the Pods of a Deployment."
            checked={includesOwnedObjects}
            onChange={(event) => setIncludesOwnedObjects(event.currentTarget.checked)}
          />
          {(Object.keys(RECREATABLE) as Recreatable[]).map((name) => (
            <Switch
              key={name}
              label={`Recreate ${name}`}
              description={RECREATABLE[name]}
              checked={resourcesToRecreate.includes(name)}
              onChange={(event) =>
                setResourcesToRecreate(
                  event.currentTarget.checked
                    ? [...resourcesToRecreate, name]
                    : resourcesToRecreate.filter((each) => each !== name),
                )
              }
            />
          ))}
        </Group>
        {omissionNote !== undefined && <Finding tone="none" title="Not selected" message={omissionNote} />}
        <QueryResult query={manifestQuery}>
          {(manifest) => (
            <>
              {!hasOnlyPlainKeys && (
                <ManifestContents manifest={manifest} replacesExisting={replacesExisting} />
              )}
              {manifest.writeBack.length > 0 && <PlainKeys manifest={manifest} />}
            </>
          )}
        </QueryResult>
      </Stack>
    </Dialog>
  );
}

const REASONS: Record<Reason, { readonly tone: Tone; readonly one: string; readonly advice: string }> = {
  secret: {
    tone: 'warning',
    one: 'Secret',
    advice: 'Turn on “Include Secrets” to add them.',
  },
  'not-an-object': {
    tone: 'warning',
    one: 'other key',
    advice:
      'These values cannot be decoded as Kubernetes objects, so only `etcd-kloset write-back` restores them.',
  },
  owned: {
    tone: 'none',
    one: 'owned object',
    advice: 'Kubernetes controllers recreate these. Applying them could create duplicates.',
  },
};

/** Keys outside Kubernetes have no manifest. The command writes them to etcd. */
function PlainKeys({ manifest: { leftOut, writeBack } }: { readonly manifest: Manifest }) {
  const keys = leftOut.filter(({ resource }) => resource === undefined);
  return (
    <Stack gap="xs">
      <Text size="sm">
        This command restores {formatCountWithNoun(keys.length, 'key')}. It shows a plan, and takes a backup
        before it writes. <CommandNeeds command={writeBack[0]!} />
      </Text>
      <Command text={writeBack.join('\n')} label="Write back" />
      <Text size="sm" c="dimmed">
        <InlineCode text="Add the options that connect to your etcd, such as `--cacert`. Keys that exist now are left alone unless you add `--overwrite`." />
      </Text>
      <EntryList label="Selected keys" entries={keys} />
    </Stack>
  );
}

function ManifestContents({
  manifest,
  replacesExisting,
}: {
  readonly manifest: Manifest;
  readonly replacesExisting: boolean;
}) {
  const { yaml, included, leftOut, remarks, commands, file } = manifest;
  // `kubectl apply` would keep the fields that were added since.
  const applyText = commands.apply.join('\n') + (replacesExisting ? ` || kubectl replace -f ${file}` : '');
  return (
    <>
      <Finding
        tone={included.length > 0 ? 'good' : 'error'}
        title={`The download contains ${formatCount(included.length)} of ${formatCountWithNoun(included.length + leftOut.length, 'selected object')}`}
        message={
          included.length > 0
            ? formatCountsByKind(included)
            : 'All selected objects are left out, for the reasons below.'
        }
      >
        {included.length > 0 && <EntryList label="Included objects" entries={included} />}
      </Finding>
      {Object.entries(REASONS).map(([reason, { tone, one: singularNoun, advice }]) => {
        const entriesLeftOutForReason = leftOut.filter((entry) => entry.reason === reason);
        return (
          entriesLeftOutForReason.length > 0 && (
            <Finding
              key={reason}
              tone={tone}
              title={`${formatCountWithNoun(entriesLeftOutForReason.length, singularNoun)} left out`}
              message={
                reason === 'secret'
                  ? 'Workloads may not start without them.'
                  : formatCountsByKind(entriesLeftOutForReason)
              }
              advice={advice}
            >
              <EntryList label={`Omitted ${singularNoun}s`} entries={entriesLeftOutForReason} />
            </Finding>
          )
        );
      })}
      {remarks.map(({ text, keys }) => {
        const keysAffectedByRemark = new Set(keys);
        const affectedEntries = included.filter(({ key }) => keysAffectedByRemark.has(key));
        return (
          <Finding
            key={text}
            tone="warning"
            title={`Check ${formatCountsByKind(affectedEntries)}`}
            message={adaptCliRemarkToDialog(text)}
          >
            <EntryList label="Affected objects" entries={affectedEntries} />
          </Finding>
        );
      })}
      {included.length > 0 && (
        <>
          {commands.freeVolumes.length > 0 && (
            <>
              <Text size="sm" mb={-10}>
                A volume that still exists is reserved for its deleted claim, and the restored claim would
                stay Pending. Free the volumes first:
              </Text>
              <Command text={commands.freeVolumes.join('\n')} label="Free the volumes" />
            </>
          )}
          <Text size="sm" mb={-10}>
            To restore them into the same cluster, prefer the command under “Recent changes”, which also
            restores owners and changed fields. Otherwise review the file, then run this.{' '}
            {replacesExisting
              ? 'It creates the missing objects, and replaces those that it reports as existing.'
              : 'It creates the missing objects, and leaves those that it reports as existing alone.'}
            {commands.apply.length > 1 &&
              ' The first command reports custom resources as unknown kinds, and the last one reports the other objects as existing.'}
          </Text>
          <Command text={applyText} label="Apply" />
          <TextViewer text={yaml} />
        </>
      )}
    </>
  );
}

/** The comments of the file name parameters and flags, for which the dialog has switches. */
function adaptComments(manifest: Manifest): Manifest {
  const yaml = manifest.yaml.replaceAll(/^# .*/gm, (line) => withoutApiAdvice(adaptCliRemarkToDialog(line)));
  return { ...manifest, yaml };
}

/** Replaces the options of the command line in a remark with the dialog's switches. */
function adaptCliRemarkToDialog(text: string): string {
  return text
    .replace(/\(--recreate (\w+)\)/, '(or turn on “Recreate $1”)')
    .replace(/^without (\S+)$/, 'The field `$1` was removed.');
}

/** `configmaps: 2, services: 1`. */
function formatCountsByKind(entries: readonly Entry[]): string {
  const entriesByKind = Map.groupBy(entries, ({ resource, group }) => formatResource(resource, group));
  return Array.from(entriesByKind, ([kind, { length }]) => `${kind}: ${formatCount(length)}`).join(', ');
}

function EntryList({ label, entries }: { readonly label: string; readonly entries: readonly Entry[] }) {
  const names = entries.map(({ key, resource, group, namespace, name }) =>
    name === undefined
      ? key
      : `${formatResource(resource, group)} ${namespace === undefined ? '' : `${namespace}/`}${name}`,
  );
  return (
    <details>
      <summary>{label}</summary>
      <pre className="text" tabIndex={0} aria-label={label}>
        {escapeInvisibleCharacters(names.join('\n'))}
      </pre>
    </details>
  );
}

interface SelectionBarProps extends Pick<RestoreDialogProps, 'replacesExisting'> {
  readonly sources: readonly RestoreSource[];
  readonly buttonLabel?: string;
  readonly onClear: () => void;
}

/** A floating bar that counts the selected keys and opens the restore dialog. */
export function SelectionBar({
  sources,
  buttonLabel = 'Restore selected…',
  replacesExisting,
  onClear,
}: SelectionBarProps) {
  const [isRestoreDialogOpen, setRestoreDialogOpen] = useState(false);
  const selectedKeyCount = sources.reduce((sum, { keys }) => sum + keys.length, 0);
  return (
    <>
      <ActionBar opened={selectedKeyCount > 0} aria-label="Selection" withinPortal={false}>
        <Text size="sm" px="xs">
          {formatCount(selectedKeyCount)} selected
        </Text>
        <Button size="xs" onClick={() => setRestoreDialogOpen(true)}>
          {buttonLabel}
        </Button>
        <Button size="xs" variant="default" onClick={onClear}>
          Clear
        </Button>
      </ActionBar>
      {isRestoreDialogOpen && selectedKeyCount > 0 && (
        <RestoreDialog
          sources={sources}
          replacesExisting={replacesExisting}
          onClose={() => setRestoreDialogOpen(false)}
        />
      )}
    </>
  );
}
