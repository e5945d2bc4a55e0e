import { type CopyJob } from '@etcd-kloset/jobs/internal';
import { type Store } from '@etcd-kloset/kloset';
import { type Configuration, isStoreOutage, type Logger } from '@etcd-kloset/platform';
import { copyKeyFiles } from '@etcd-kloset/replication';

export interface ReplicateKeysContext {
  readonly log: Pick<Logger, 'info' | 'warn'>;
  /** The replication targets of each store. */
  readonly config: Readonly<Record<string, Pick<Configuration['stores'][string], 'replicateTo'>>>;
  /** The warnings that were already logged. They would otherwise repeat with every copy. */
  readonly warned: Set<string>;
}

/**
 * Copies the key files that the target lacks, so that an owner who was added to the source can also decrypt the
 * replicated snapshots.
 *
 * @returns false if a key file was not copied, which has been logged
 * @throws StorageError if a store is unavailable
 */
export async function replicateKeyFiles(
  { log, config, warned: loggedWarnings }: ReplicateKeysContext,
  { from, to }: Pick<CopyJob, 'from' | 'to'>,
  source: Store,
  target: Store,
  signal: AbortSignal,
): Promise<boolean> {
  // In a replication cycle only epoch keys are copied. Otherwise each store would restore key files that were
  // removed from the other.
  const keyFileKindsToCopy = replicatesTo(config, to, from) ? 'epochs' : 'all';
  const warnOnce = (message: string, extraFields: object): void => {
    const warningDedupeKey = JSON.stringify([from, to, message, extraFields]);
    if (loggedWarnings.has(warningDedupeKey)) return;
    loggedWarnings.add(warningDedupeKey);
    log.warn(message, { from, to, ...extraFields });
  };
  try {
    const {
      carried: copiedKeyFiles,
      onlyThere: keyFilesOnlyInTarget,
      damaged: keyFileDamageReasons,
    } = await copyKeyFiles(source, target, signal, keyFileKindsToCopy);
    for (const keyFile of copiedKeyFiles)
      log.info('Copied a key file to a replication target.', { from, to, keyFile });
    for (const keyFile of keyFilesOnlyInTarget)
      warnOnce(
        'Only the target has this key file. If it was removed from the source on purpose, remove it from the target too.',
        {
          keyFile,
        },
      );
    for (const reason of keyFileDamageReasons) warnOnce('A key file was not copied.', { reason });
    return keyFileDamageReasons.length === 0;
  } catch (error) {
    if (signal.aborted || isStoreOutage(error)) throw error;
    log.warn('Could not copy the key files. The next copy tries again.', { from, to, error });
    return false;
  }
}

/** Whether `from` replicates to `to`, directly or through other stores. */
export function replicatesTo(config: ReplicateKeysContext['config'], from: string, to: string): boolean {
  const seenNames = new Set<string>();
  const storesToVisit = [from];
  for (let name = storesToVisit.pop(); name !== undefined; name = storesToVisit.pop()) {
    if (name === to) return true;
    if (seenNames.has(name)) continue;
    seenNames.add(name);
    storesToVisit.push(...(config[name]?.replicateTo ?? []));
  }
  return false;
}
