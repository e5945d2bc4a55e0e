import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { formatShellCommand } from '@etcd-kloset/snapshot-io';
import {
  type RestorePointChoice,
  buildRestorePointArguments,
  buildStoreAndKeyArguments,
  type StoreDescription,
} from '@etcd-kloset/restore';
import { formatKey } from './keys/key-text.ts';

/** The part of a snapshot that a user wants to inspect or restore. */
interface InspectTarget extends RestorePointChoice {
  /** An etcd key, or a kubectl-style object name. */
  readonly key?: Uint8Array | undefined;
  /** Only keys with this prefix. */
  readonly prefix?: Uint8Array | undefined;
  readonly namespace?: string | undefined;
  /** The earlier side of a comparison: another snapshot, or an earlier restore point of this one. */
  readonly before?: (Pick<RestorePointChoice, 'revision' | 'time'> & { readonly id: string }) | undefined;
}

export type InspectCommands = Partial<
  Record<'levels' | 'value' | 'manifest' | 'versions' | 'history' | 'export' | 'diff' | 'changes', string>
>;

/**
 * Builds the CLI commands that inspect keys of a snapshot. The services show them when they do not hold the
 * owner key and so cannot read the keys themselves.
 */
export function buildInspectCommands(
  { id, cluster }: Pick<SnapshotSummary, 'id' | 'cluster'>,
  store: StoreDescription,
  { key, prefix, namespace, before, reference = id, ...restorePoint }: InspectTarget,
): InspectCommands {
  const formatCommand = (...words: readonly string[]): string =>
    formatShellCommand(['etcd-kloset', ...words]);
  const sourceArguments = [...buildStoreAndKeyArguments(store), '--cluster', cluster];
  const namespaceArguments = namespace === undefined ? [] : ['-n', namespace];
  const pointArguments = buildRestorePointArguments(restorePoint);
  const prefixArguments = prefix === undefined || prefix.length === 0 ? [] : [formatKeyArgument(prefix)];
  const formatDiffSide = (snapshot: string, sideRevision: number | undefined): string =>
    sideRevision === undefined ? snapshot : `${snapshot}@${sideRevision}`;
  return {
    changes: formatCommand('revert', '--list', ...sourceArguments),
    levels: formatCommand('ls', reference, ...prefixArguments, ...pointArguments, ...sourceArguments),
    export: formatCommand(
      'export',
      reference,
      ...prefixArguments,
      ...namespaceArguments,
      '--output',
      namespace ?? 'objects',
      ...pointArguments,
      ...sourceArguments,
    ),
    ...(key !== undefined && {
      value: formatCommand(
        'get',
        reference,
        formatKeyArgument(key),
        ...namespaceArguments,
        ...pointArguments,
        ...sourceArguments,
      ),
      manifest: `${formatCommand('get', reference, formatKeyArgument(key), ...namespaceArguments, '--manifest', ...pointArguments, ...sourceArguments)} | kubectl create -f -`,
      versions: formatCommand(
        'get',
        reference,
        formatKeyArgument(key),
        ...namespaceArguments,
        '--all-versions',
        ...pointArguments,
        ...sourceArguments,
      ),
      history: formatCommand('log', formatKeyArgument(key), ...namespaceArguments, ...sourceArguments),
    }),
    // `diff` accepts a time only for the earlier side.
    ...(before !== undefined &&
      restorePoint.time === undefined && {
        diff: formatCommand(
          'diff',
          formatDiffSide(before.id, before.revision),
          formatDiffSide(reference, restorePoint.revision),
          ...(key === undefined ? prefixArguments : [formatKeyArgument(key)]),
          ...namespaceArguments,
          ...buildRestorePointArguments({ time: before.time }),
          ...sourceArguments,
        ),
      }),
  };
}

/** Formats a key as an argument. A leading hyphen is escaped so that it is not parsed as an option. */
export function formatKeyArgument(key: Uint8Array): string {
  return formatKey(Buffer.from(key).toString('latin1')).replace(/^-/, '\\x2d');
}
