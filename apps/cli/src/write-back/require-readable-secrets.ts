import { type KeyEntry, type KeyPair, type KeyView, listEntriesWithPrefix } from '@etcd-kloset/inspect';
import { createSecretReadCheck, parseObjectKey } from '@etcd-kloset/kubernetes';
import { CliError } from '../cli-error.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { readEncryptionConfig } from '../store/decrypt-kubernetes-values.ts';

interface SecretWrites {
  readonly snapshotView: KeyView;
  readonly liveView: KeyView;
  readonly kubernetesObjectWrites: readonly KeyPair[];
}

/**
 * Refuses Secrets that the API server may be unable to decrypt, because one such Secret makes every list of Secrets fail.
 * Without the API server's configuration, the keys that its current Secrets use are the only evidence.
 *
 * @throws CliError `write-back.encryption`
 */
export async function requireReadableSecrets(
  { snapshotView, liveView, kubernetesObjectWrites }: SecretWrites,
  encryptionConfigFile: string | undefined,
): Promise<void> {
  const parseKey = ({ latin1Key }: KeyEntry) => parseObjectKey(latin1Key, snapshotView.kubernetesPrefixes);
  const secrets = kubernetesObjectWrites
    .flatMap(({ backupEntry }) => backupEntry ?? [])
    .filter((entry) => parseKey(entry)?.resource === 'secrets' && parseKey(entry)?.group === undefined);
  const check =
    encryptionConfigFile === undefined
      ? undefined
      : createSecretReadCheck(await readEncryptionConfig(encryptionConfigFile));
  const reasons: string[] = [];
  for (const [prefix, entries] of Map.groupBy(secrets, (entry) => parseKey(entry)!.prefix)) {
    const liveKeys = new Set<string>();
    if (check === undefined)
      await liveView.readValues(
        await listEntriesWithPrefix(liveView, Buffer.from(`${prefix}secrets/`)),
        (_, value) => void liveKeys.add(describeEncryption(value)),
      );
    await snapshotView.readValues(entries, (at, value) => {
      const problem = check?.(entries[at]!.key, value);
      if (problem?.answer === 'no') reasons.push(problem.reason);
      if (liveKeys.size > 0 && !liveKeys.has(describeEncryption(value)))
        reasons.push(`no current Secret is stored ${describeEncryption(value)}`);
    });
  }
  if (reasons.length === 0) return;
  throw new CliError(
    'write-back.encryption',
    `the API server may be unable to read ${formatCountWithNoun(reasons.length, 'Secret')}: ${[...new Set(reasons)].join(', and ')}`,
    {
      advice:
        'It would then fail to list any Secrets. Restore them with `etcd-kloset revert`, or add the old key to its EncryptionConfiguration and give that file with --encryption-config.',
    },
  );
}

function describeEncryption(value: Uint8Array): string {
  const [, provider, name] =
    /^k8s:enc:([^:]+):v\d+:([^:]+):/.exec(Buffer.from(value.subarray(0, 300)).toString('latin1')) ?? [];
  return provider === undefined ? 'without encryption' : `with the ${provider} key ${JSON.stringify(name)}`;
}
