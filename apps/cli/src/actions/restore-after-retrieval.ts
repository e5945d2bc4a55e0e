import path from 'node:path';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { buildRevisionArguments } from './restore-advice.ts';
import { type Invocation } from '../commands/command.ts';
import { restoreOptions } from '../commands/restore.ts';
import { toFlagName } from '../options/option.ts';
import { copyCommandLineOptionsExcept } from '../options/typed-options.ts';
import { buildOwnerKeyArguments, buildStoreArguments } from '../store/open-keys-from-options.ts';

const PATH_OPTIONS = ['output', 'dataDir', 'walDir', 'attachments'] as const;
const RESOLVED_OPTIONS = [
  ...['store', 'api', 'apiKeyFile', 'cluster', 'asOf', 'revision', 'time'],
  ...['keyFile', 'passphraseFile', 'keyCommand'],
  ...PATH_OPTIONS,
] as (keyof typeof restoreOptions)[];

/**
 * Returns the command-line arguments of the restore to run after a retrieval from cold storage. They name the resolved
 * restore point, because hours later `latest` or `10m ago` would mean another one, which is still in cold storage. If no
 * restore target was given, which `--thaw-plan` allows, `--output snapshot.db` is added.
 */
export function buildPostRetrievalRestoreArgs(
  {
    words,
    options,
    arguments: [, prefix],
  }: Pick<Invocation<typeof restoreOptions>, 'words' | 'options' | 'arguments'>,
  snapshot: Pick<OpenedSnapshot, 'summary' | 'baseSnapshot'>,
): readonly string[] {
  const { id, cluster } = snapshot.summary;
  const targets = PATH_OPTIONS.flatMap((name) =>
    options[name] === undefined ? [] : [toFlagName(name), path.resolve(options[name])],
  );
  return [
    ...['restore', id, ...buildRevisionArguments(snapshot)],
    ...[...buildStoreArguments(options.store, options.asOf), '--cluster', cluster],
    ...buildOwnerKeyArguments(options),
    ...copyCommandLineOptionsExcept(restoreOptions, words, RESOLVED_OPTIONS),
    ...(targets.length === 0 ? ['--output', 'snapshot.db'] : targets),
    ...(prefix === undefined ? [] : ['--', prefix]),
  ];
}
