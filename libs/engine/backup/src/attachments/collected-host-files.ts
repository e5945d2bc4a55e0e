/*
 * Hands a host's files from a process that may read them to a service that may not. The join job encrypts each file for
 * the store's owner, so the service attaches the private keys of the certificate authorities without seeing them.
 */
import { hash } from 'node:crypto';
import { encryptOwnerOnlyAttachment, type OwnerPublicKey } from '@etcd-kloset/kloset';
import { type AttachPreset, requirePodPathsMounted } from '@etcd-kloset/hosts';
import { type EncryptedHostFiles } from './encrypted-host-files.ts';

interface CollectedHostFiles {
  /** Changes with the files and with the key. Encrypting unchanged files again would store them again. */
  readonly fingerprint: string;
  readonly warnings: readonly string[];
  readonly encrypt: () => EncryptedHostFiles;
}

/**
 * Reads the files of a preset, to encrypt them for the store's owner.
 *
 * @param root where the host's root file system is mounted
 * @throws SnapshotOperationError `backup.bad-attachment`; HostError `host.not-mounted`, `host.unreadable`
 */
export async function collectHostFiles(
  preset: AttachPreset,
  root: string,
  key: OwnerPublicKey,
  clusterId: string,
): Promise<CollectedHostFiles> {
  if (preset === 'kubeadm') await requirePodPathsMounted({ root });
  const { readPresetFiles } = await import('./preset-files.ts');
  const { files, warnings } = await readPresetFiles(preset, root);
  const fingerprintEntries = files.map(({ name, mode, linkTo, bytes }) => [
    name,
    mode,
    linkTo,
    hash('sha256', bytes),
  ]);
  return {
    fingerprint: JSON.stringify([key.store, key.epoch, fingerprintEntries]),
    warnings,
    encrypt: () => ({
      store: key.store,
      clusterId,
      files: files.map(({ name, mode, linkTo, kubernetesVersion, bytes }) => {
        const base64 = Buffer.from(encryptOwnerOnlyAttachment(key, clusterId, bytes)).toString('base64');
        return { name, mode, linkTo, kubernetesVersion, base64 };
      }),
    }),
  };
}
