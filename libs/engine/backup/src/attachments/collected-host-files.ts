/*
 * Hands a host's files from a process that may read them to a service that may not. The collector encrypts each file for
 * the store's owner, so the service attaches the private keys of the certificate authorities without seeing them.
 */
import { hash } from 'node:crypto';
import { readFile, rename, writeFile } from 'node:fs/promises';
import * as z from 'zod';
import { describeError } from '@etcd-kloset/errors';
import { encryptOwnerOnlyAttachment, type KeyRing, type OwnerPublicKey } from '@etcd-kloset/kloset';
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

const collectionSchema = z.union([z.object({ error: z.string() }), encryptedHostFilesSchema]);

type Collection = z.infer<typeof collectionSchema>;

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

export interface CollectorOptions {
  readonly preset: AttachPreset;
  /** Where the host's root file system is mounted. */
  readonly root: string;
  readonly cluster: string;
  /** Called for each collection, so that a replaced key takes effect. */
  readonly openKeyRing: () => Promise<KeyRing>;
  readonly outputFile: string;
  readonly log: (line: string) => void;
}

/** Keeps a file up to date with the encrypted files of a preset, or with the reason why they cannot be read. */
export class HostFileCollector {
  readonly #options: CollectorOptions;
  /** Identifies what the output file holds. */
  #fingerprint: string | undefined;

  constructor(options: CollectorOptions) {
    this.#options = options;
  }

  async collectToEncryptedFile(): Promise<void> {
    const { preset, root, cluster, openKeyRing, log } = this.#options;
    try {
      const ring = await openKeyRing();
      const { fingerprint, warnings, encrypt } = await collectHostFiles(
        preset,
        root,
        ring,
        ring.getClusterId(cluster),
      );
      if (fingerprint === this.#fingerprint) return;
      const hostFiles = encrypt();
      await this.#replaceOutputFile(hostFiles, fingerprint);
      warnings.forEach((warning) => log(warning));
      log(`Collected ${hostFiles.files.length} host files.`);
    } catch (cause) {
      const error = describeError(cause);
      if (error === this.#fingerprint) return;
      await this.#replaceOutputFile({ error }, error);
      log(`The host files cannot be collected: ${error}`);
    }
  }

  async #replaceOutputFile(collectedFilesOrError: Collection, fingerprint: string): Promise<void> {
    const { outputFile } = this.#options;
    await writeFile(`${outputFile}.new`, JSON.stringify(collectedFilesOrError));
    await rename(`${outputFile}.new`, outputFile);
    this.#fingerprint = fingerprint;
  }
}

/** Reads what a collector wrote. A failure is only a warning, because a snapshot without host files is better than none. */
export async function readCollectedHostFiles(
  file: string,
  ring: KeyRing,
  cluster: string,
  warn: (sentence: string) => void,
): Promise<EncryptedAttachment[]> {
  const collectedFilesOrError = await readCollectorOutputFile(file);
  if ('error' in collectedFilesOrError) {
    warn(`This snapshot has no host files: ${collectedFilesOrError.error}`);
    return [];
  }
  if (
    collectedFilesOrError.store !== ring.store ||
    collectedFilesOrError.clusterId !== ring.getClusterId(cluster)
  ) {
    warn(`This snapshot has no host files: those in ${file} are encrypted for another store or cluster.`);
    return [];
  }
  return toHostFileAttachments(collectedFilesOrError);
}

/** Converts the host files that a join job has sent, and that the API has validated. */
export function parseJoinedHostFiles(json: string): EncryptedAttachment[] {
  return toHostFileAttachments(encryptedHostFilesSchema.parse(JSON.parse(json)));
}

function toHostFileAttachments({ files }: EncryptedHostFiles): EncryptedAttachment[] {
  return files.map(({ base64, ...file }) => ({
    ...file,
    wholePath: true,
    encrypted: Buffer.from(base64, 'base64'),
  }));
}

async function readCollectorOutputFile(file: string): Promise<Collection> {
  try {
    return collectionSchema.parse(JSON.parse(await readFile(file, 'utf8')));
  } catch (error) {
    const { code = 'it has another format' } = error as NodeJS.ErrnoException;
    return { error: `${file} cannot be read (${code}).` };
  }
}
