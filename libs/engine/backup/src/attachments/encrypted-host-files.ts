/* The host files that a join job sends. The services cannot decrypt them, so they check what a restore will rely on. */
import * as z from 'zod';
import { readOwnerOnlyAttachmentSize } from '@etcd-kloset/kloset';
import { isSafeAttachmentName, MAX_ATTACHED_BYTES } from '@etcd-kloset/snapshot-io';
import { type EncryptedAttachment } from './read-attachments.ts';

/** The limit for the JSON of the host files that a join job sends. They must fit into the cluster's configuration object. */
export const MAX_JOINED_HOST_FILES_BYTES = 800 * 1024;

/** Encryption adds 1.2 kB to a file, so fewer files than this fill {@link MAX_JOINED_HOST_FILES_BYTES}. */
const MAX_FILES = 500;
/** The rest of a snapshot's limit is left for the attachments of the cluster's definition. */
const MAX_DECRYPTED_BYTES = MAX_ATTACHED_BYTES / 2;
/** Linux's limit for one part of a path. */
const MAX_FILE_NAME_BYTES = 255;

const fileSchema = z.object({
  name: z.string().max(4096),
  mode: z.int().min(0).max(0o777),
  linkTo: z.string().max(4096).optional(),
  kubernetesVersion: z.string().max(100).optional(),
  base64: z.base64(),
});

type HostFile = z.infer<typeof fileSchema>;

export const encryptedHostFilesSchema = z.object({
  store: z.string(),
  clusterId: z.string(),
  files: z
    .array(fileSchema)
    .max(MAX_FILES, { abort: true })
    .superRefine((files, context) => {
      for (const { index, field, message } of sortOutInvalidFiles(files).problems)
        context.addIssue({ code: 'custom', path: [index, field], message });
    }),
});

export type EncryptedHostFiles = z.infer<typeof encryptedHostFilesSchema>;

/**
 * Converts the host files of a stored definition. 0.7.0 stored them unchecked, and one invalid file makes all attachments
 * of a snapshot unusable, so such files are left out with a warning.
 */
export function parseJoinedHostFiles(json: string, warn: (sentence: string) => void): EncryptedAttachment[] {
  const { files } = z.object({ files: z.array(fileSchema) }).parse(JSON.parse(json));
  const { validFiles, problems } = sortOutInvalidFiles(files.slice(0, MAX_FILES));
  if (validFiles.length < files.length) {
    const [first] = problems;
    const reason =
      first === undefined
        ? `there are more than ${MAX_FILES}`
        : `\`${first.field}\` of ${JSON.stringify(files[first.index]!.name)} ${first.message}`;
    warn(`This snapshot leaves out ${files.length - validFiles.length} of the host files: ${reason}.`);
  }
  return validFiles.map(({ base64, ...file }) => ({
    ...file,
    wholePath: true,
    encrypted: Buffer.from(base64, 'base64'),
  }));
}

interface FileProblem {
  readonly index: number;
  readonly field: keyof HostFile;
  readonly message: string;
}

/** Keeps the files that a restore can write together. Of two files that conflict, the first is kept. */
function sortOutInvalidFiles(files: readonly HostFile[]): {
  readonly validFiles: HostFile[];
  readonly problems: FileProblem[];
} {
  const validFiles: HostFile[] = [];
  const problems: FileProblem[] = [];
  let decryptedBytes = 0;
  for (const [index, file] of files.entries()) {
    const { name, linkTo, base64 } = file;
    const reject = (field: keyof HostFile, message: string): void => {
      problems.push({ index, field, message });
    };
    const size = readOwnerOnlyAttachmentSize(Buffer.from(base64, 'base64'));
    if (!isRestorablePath(name)) reject('name', 'is not a safe relative path');
    else if (validFiles.some((other) => other.name === name)) reject('name', 'is the name of another file');
    else if (validFiles.some((other) => isBelow(name, other.name) || isBelow(other.name, name)))
      reject('name', 'uses one path both as a file and as a folder');
    else if (
      linkTo !== undefined &&
      (!isRestorablePath(linkTo) || linkTo.includes('/') || linkTo === name.split('/').at(-1))
    )
      reject('linkTo', 'is not the name of another file in the same folder');
    else if (size === undefined) reject('base64', 'is not a file that was encrypted for the owner key');
    else if (decryptedBytes + size > MAX_DECRYPTED_BYTES)
      reject('base64', `makes the decrypted files larger than ${MAX_DECRYPTED_BYTES} bytes`);
    else {
      decryptedBytes += size;
      validFiles.push(file);
    }
  }
  return { validFiles, problems };
}

function isRestorablePath(name: string): boolean {
  return (
    isSafeAttachmentName(name) &&
    name.isWellFormed() &&
    name.split('/').every((part) => Buffer.byteLength(part) <= MAX_FILE_NAME_BYTES)
  );
}

function isBelow(name: string, folder: string): boolean {
  return name[folder.length] === '/' && name.startsWith(folder);
}
