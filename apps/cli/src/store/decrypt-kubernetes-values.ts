import { readFile } from 'node:fs/promises';
import { decodeText } from '@etcd-kloset/errors';
import { KubernetesError, type ValueDecryptor, createDecryptor } from '@etcd-kloset/kubernetes';
import { type KeyEntry, formatKey, type KeyView, createValueDecryptor } from '@etcd-kloset/inspect';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';

/**
 * Prepares to decrypt values that Kubernetes encrypted, using the given EncryptionConfiguration files or
 * those attached to the snapshots.
 *
 * @throws KubernetesError `encryption-config.bad`, with the file's name
 */
export async function loadValueDecryptor(
  snapshots: OpenedSnapshot | readonly OpenedSnapshot[],
  files: readonly string[],
  signal: AbortSignal,
): Promise<ValueDecryptor> {
  return createValueDecryptor(snapshots, await Promise.all(files.map(readEncryptionConfig)), signal);
}

export async function readEncryptionConfig(file: string): Promise<string> {
  const bytes = await readFile(file).catch((cause: unknown) => {
    throw new KubernetesError('encryption-config.bad', `The file ${file} cannot be read.`, {
      advice: 'Check the path and the permissions.',
      cause,
    });
  });
  const text = decodeText(bytes);
  try {
    createDecryptor([text]);
  } catch (error) {
    if (!(error instanceof KubernetesError)) throw error;
    const { code, message, advice } = error;
    throw new KubernetesError(code, `${file} is not a usable EncryptionConfiguration: ${message}`, {
      advice,
    });
  }
  return text;
}

/**
 * Decrypts a value that Kubernetes encrypted. @throws KubernetesError `value.encrypted`, with the key's name
 */
export function decryptValue(
  decryptor: ValueDecryptor,
  { key, latin1Key }: KeyEntry,
  value: Uint8Array,
): Uint8Array {
  try {
    return decryptor.decrypt(key, value);
  } catch (error) {
    if (!(error instanceof KubernetesError)) throw error;
    const { code, message, context } = error;
    throw new KubernetesError(code, `${formatKey(latin1Key)} is not readable: ${message}`, {
      advice: formatDecryptionAdvice(error),
      context,
    });
  }
}

/** Returns the error's advice, and names `--encryption-config` if a configuration file could help. */
export function formatDecryptionAdvice({ advice = '', context }: KubernetesError): string {
  const canConfigFileHelp = ![undefined, 'kms'].includes(context['provider'] as string | undefined);
  return canConfigFileHelp ? `${advice} Use --encryption-config FILE.` : advice;
}

/** Reads the values of a few entries into memory, in the same order. */
export async function readValues(
  view: KeyView,
  entries: readonly KeyEntry[],
): Promise<readonly Uint8Array[]> {
  const values: Uint8Array[] = [];
  await view.readValues(entries, (at, value) => void (values[at] = Uint8Array.from(value)));
  return values;
}
