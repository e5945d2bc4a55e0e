/*
 * Hands a host's files from a process that may read them to a service that may not. The join job encrypts each file for
 * the store's owner, so the service attaches the private keys of the certificate authorities without seeing them.
 */
import { hash } from 'node:crypto';
import * as z from 'zod';
import { encryptOwnerOnlyAttachment, type OwnerPublicKey } from '@etcd-kloset/kloset';
import { type AttachPreset } from '@etcd-kloset/hosts';
import { type EncryptedAttachment } from './read-attachments.ts';

export const encryptedHostFilesSchema = z.object({
  store: z.string(),
  clusterId: z.string(),
  files: z.array(
    z.object({
      name: z.string().max(4096),
      mode: z.int().min(0).max(0o777),
      linkTo: z.string().max(4096).optional(),
      kubernetesVersion: z.string().max(100).optional(),
      base64: z.base64(),
    }),
  ),
});

export type EncryptedHostFiles = z.infer<typeof encryptedHostFilesSchema>;

/** The limit for the JSON of the host files that a join job sends. They must fit into the cluster's configuration object. */
export const MAX_JOINED_HOST_FILES_BYTES = 800 * 1024;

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
 * @throws SnapshotOperationError `backup.bad-attachment`
 */
export async function collectHostFiles(
  preset: AttachPreset,
  root: string,
  key: OwnerPublicKey,
  clusterId: string,
): Promise<CollectedHostFiles> {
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

/** Converts the host files that a join job has sent, and that the API has validated. */
export function parseJoinedHostFiles(json: string): EncryptedAttachment[] {
  const { files } = encryptedHostFilesSchema.parse(JSON.parse(json));
  return files.map(({ base64, ...file }) => ({
    ...file,
    wholePath: true,
    encrypted: Buffer.from(base64, 'base64'),
  }));
}
