import { formatCountWithNoun, isKlosetError } from '@etcd-kloset/errors';
import { createSecretReadCheck, type SecretReadProblem } from '@etcd-kloset/kubernetes';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { listEntriesWithPrefix } from './resolve-names.ts';
import { viewSnapshot } from './view-snapshot.ts';

/**
 * Decrypts every Secret of a snapshot, as an API server with this EncryptionConfiguration would.
 *
 * @param encryptionConfig undefined for an API server that has none
 * @returns one entry for each cause, so that an empty list means that all Secrets can be read
 */
export async function listSecretReadProblems(
  snapshot: OpenedSnapshot,
  encryptionConfig: string | undefined,
  signal: AbortSignal,
): Promise<SecretReadProblem[]> {
  const { summary, baseSnapshot: original } = snapshot;
  // The summary does not count the values that the change log adds.
  const isUnencrypted = original === undefined && summary.kubernetes?.encrypted.length === 0;
  if (isUnencrypted && encryptionConfig === undefined) return [];
  const problems: SecretReadProblem[] = [];
  try {
    const check = createSecretReadCheck(encryptionConfig);
    const view = await viewSnapshot(snapshot, { signal });
    try {
      for (const prefix of view.kubernetesPrefixes) {
        const entries = await listEntriesWithPrefix(view, Buffer.from(`${prefix}secrets/`));
        await view.readValues(
          entries,
          (index, value) => {
            const problem = check(entries[index]!.key, value);
            if (problem !== undefined) problems.push(problem);
          },
          signal,
        );
      }
    } finally {
      await view.close();
    }
  } catch (error) {
    signal.throwIfAborted();
    if (!isKlosetError(error)) throw error;
    return [{ answer: 'unknown', reason: error.message.replace(/\.$/, '') }];
  }
  return Array.from(
    Map.groupBy(problems, ({ reason }) => reason),
    ([reason, group]) => ({
      answer: group[0]!.answer,
      reason: `${reason} (${formatCountWithNoun(group.length, 'Secret')})`,
    }),
  );
}
