import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { type KeyPair, formatKey } from '@etcd-kloset/inspect';
import { type Invocation } from '../commands/command.ts';
import { writeBackOptions } from '../commands/write-back.ts';
import { copyCommandLineOptionsExcept } from '../options/typed-options.ts';
import { formatShellCommand } from '../output/shell-command.ts';
import { buildOwnerKeyArguments, buildStoreArguments } from '../store/open-keys-from-options.ts';
import { PROGRAM } from '../version.ts';
import { STOP_API_SERVER_ADVICE, type WriteBackContext } from './format-result.ts';

/** The most keys that a suggested command lists one by one. */
const MAX_KEYS_IN_COMMAND = 20;

type WriteBackInvocation = Invocation<typeof writeBackOptions>;
type OptionName = keyof typeof writeBackOptions;
/** Options that the undo command sets itself or must not inherit. */
const OPTIONS_OMITTED_FROM_UNDO: readonly OptionName[] = [
  'cluster',
  'targetCluster',
  'revision',
  'time',
  'prefix',
  'overwrite',
  'deleteExtra',
  'withLeases',
  'makePermanent',
  'resume',
  'dryRun',
  'yes',
];

/** Returns the command that resumes an interrupted write-back. */
export function buildResumeCommand(
  { words, arguments: [, ...keys] }: Pick<WriteBackInvocation, 'words' | 'arguments'>,
  revision: number,
  { id, cluster }: SnapshotSummary,
  backup: SnapshotSummary,
): string {
  return formatShellCommand([
    ...[PROGRAM, 'write-back', id, '--revision', String(revision), '--resume', backup.id],
    ...['--cluster', cluster],
    ...copyCommandLineOptionsExcept(writeBackOptions, words, ['cluster', 'revision', 'time', 'resume']),
    ...buildKeyArguments(keys),
  ]);
}

/**
 * Returns the command that restores the state before these writes. @param writes undefined if an earlier run
 * did some of them
 */
export function buildUndoCommand(
  {
    words,
    arguments: [, ...selectionArguments],
    options,
  }: Pick<WriteBackInvocation, 'words' | 'arguments' | 'options'>,
  writes: readonly KeyPair[] | undefined,
  backup: SnapshotSummary,
): string {
  // A key that ends with a slash cannot be listed, because it would select the whole folder.
  const canListKeysIndividually =
    writes !== undefined &&
    writes.length <= MAX_KEYS_IN_COMMAND &&
    !writes.some(({ latin1Key }) => latin1Key.endsWith('/'));
  const keys = canListKeysIndividually
    ? writes.map(({ latin1Key }) => formatKey(latin1Key))
    : selectionArguments;
  return formatShellCommand([
    PROGRAM,
    'write-back',
    backup.id,
    ...(!canListKeysIndividually && options.prefix === true ? ['--prefix'] : []),
    '--overwrite',
    '--delete-extra',
    '--with-leases',
    ...['--cluster', backup.cluster],
    ...copyCommandLineOptionsExcept(writeBackOptions, words, OPTIONS_OMITTED_FROM_UNDO),
    ...buildKeyArguments(keys),
  ]);
}

/** Adds `--` if a key starts with a dash and would be parsed as an option. */
function buildKeyArguments(keys: readonly string[]): readonly string[] {
  return keys.some((key) => key.startsWith('-')) ? ['--', ...keys] : keys;
}

/** Explains how to restore Kubernetes objects through the API server instead. */
export function formatApiServerAdvice(
  { options, arguments: [, ...keyArguments] }: Pick<WriteBackInvocation, 'options' | 'arguments'>,
  { snapshotView, summary: { id, cluster, revision }, kubernetesObjectWrites }: WriteBackContext,
): string {
  const backedUpObjects = kubernetesObjectWrites.filter(({ backupEntry }) => backupEntry !== undefined);
  const newObjectCount = kubernetesObjectWrites.length - backedUpObjects.length;
  const canListKeysIndividually = backedUpObjects.length <= MAX_KEYS_IN_COMMAND;
  // Many objects are exported to files, which can be reviewed before they are applied.
  const getOrExportArgumentLists = canListKeysIndividually
    ? [['get', id, ...backedUpObjects.map(({ latin1Key }) => formatKey(latin1Key)), '--manifest']]
    : keyArguments.map((word, at) => [
        ...['export', id, word, ...(options.prefix === true ? ['--prefix'] : [])],
        ...['--output', `objects-${at + 1}`],
      ]);
  const storeAndKeyArguments = [
    ...buildStoreArguments(options.store),
    ...['--cluster', cluster],
    ...buildOwnerKeyArguments(options),
    ...(snapshotView.revision === revision ? [] : ['--revision', String(snapshotView.revision)]),
  ];
  const commandLines = getOrExportArgumentLists.map(
    (command) =>
      `  ${formatShellCommand([PROGRAM, ...command, ...storeAndKeyArguments])}${canListKeysIndividually ? ' | kubectl create -f -' : ''}`,
  );
  return [
    '`etcd-kloset revert` reverses a mistake through the API server.',
    ...(backedUpObjects.length === 0
      ? []
      : [['To get their manifests instead, and create those that are missing:', ...commandLines].join('\n')]),
    ...(newObjectCount === 0 ? [] : ['Use `kubectl delete` for the objects that are not in the snapshot.']),
    `--bypass-api-server writes the keys directly, without validation or admission, for example to restore a whole tenant. ${STOP_API_SERVER_ADVICE}.`,
  ].join('\n');
}
