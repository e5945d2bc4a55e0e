import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { shellCommand } from '@etcd-kloset/snapshot-io';
import {
  type RestorePointChoice,
  restorePointArguments,
  storeDescriptionArguments,
  type StoreDescription,
} from '@etcd-kloset/restore';
import { formatKey } from './keys/key-text.ts';

/** The part of a snapshot that a user wants to inspect or restore. */
interface Wanted extends RestorePointChoice {
  /** An etcd key, or a kubectl-style object name. */
  readonly key?: Uint8Array | undefined;
  /** Only keys with this prefix. */
  readonly prefix?: Uint8Array | undefined;
  readonly namespace?: string | undefined;
  /** The earlier side of a comparison: another snapshot, or an earlier restore point of this one. */
  readonly before?: (Pick<RestorePointChoice, 'revision' | 'time'> & { readonly id: string }) | undefined;
}

export type InspectCommands = Partial<
  Record<'levels' | 'value' | 'manifest' | 'versions' | 'history' | 'export' | 'diff', string>
>;

/**
 * Builds the CLI commands that inspect keys of a snapshot. The services show them when they do not hold the
 * owner key and so cannot read the keys themselves.
 */
export function buildInspectCommands(
  { id, cluster }: Pick<SnapshotSummary, 'id' | 'cluster'>,
  store: StoreDescription,
  { key, prefix, namespace, before, reference = id, ...moment }: Wanted,
): InspectCommands {
  const formatCommand = (...words: readonly string[]): string => shellCommand(['etcd-kloset', ...words]);
  const place = [...storeDescriptionArguments(store), '--cluster', cluster];
  const within = namespace === undefined ? [] : ['-n', namespace];
  const at = restorePointArguments(moment);
  const below = prefix === undefined || prefix.length === 0 ? [] : [formatKeyArgument(prefix)];
  const formatDiffSide = (snapshot: string, then: number | undefined): string =>
    then === undefined ? snapshot : `${snapshot}@${then}`;
  return {
    levels: formatCommand('ls', reference, ...below, ...at, ...place),
    export: formatCommand(
      'export',
      reference,
      ...below,
      ...within,
      '--output',
      namespace ?? 'objects',
      ...at,
      ...place,
    ),
    ...(key !== undefined && {
      value: formatCommand('get', reference, formatKeyArgument(key), ...within, ...at, ...place),
      manifest: `${formatCommand('get', reference, formatKeyArgument(key), ...within, '--manifest', ...at, ...place)} | kubectl apply -f -`,
      versions: formatCommand(
        'get',
        reference,
        formatKeyArgument(key),
        ...within,
        '--all-versions',
        ...place,
      ),
      history: formatCommand('log', formatKeyArgument(key), ...within, ...place),
    }),
    // `diff` accepts a time only for the earlier side.
    ...(before !== undefined &&
      moment.time === undefined && {
        diff: formatCommand(
          'diff',
          formatDiffSide(before.id, before.revision),
          formatDiffSide(id, moment.revision),
          ...(key === undefined ? below : [formatKeyArgument(key)]),
          ...within,
          ...restorePointArguments({ time: before.time }),
          ...place,
        ),
      }),
  };
}

/** Formats a key as an argument. A leading hyphen is escaped so that it is not parsed as an option. */
function formatKeyArgument(key: Uint8Array): string {
  return formatKey(Buffer.from(key).toString('latin1')).replace(/^-/, '\\x2d');
}
