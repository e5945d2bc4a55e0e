import { constants, existsSync, type Stats } from 'node:fs';
import { type FileHandle, open, stat, unlink } from 'node:fs/promises';
import path from 'node:path';
import { decodeText, decodeTextStrictly } from '@etcd-kloset/errors';
import { KlosetStoreError } from '../errors.ts';

/** The size limit for a secret file, which no key file exceeds. The limit also stops the reading of an endless device or pipe. */
const MAX_FILE_BYTES = 1 << 20;

interface SecretText {
  readonly text: string;
  /** Warnings that the caller should show to the user. */
  readonly warnings: readonly string[];
}

/** The content of pipes that were peeked at, because a pipe can be read only once. */
const peekedPipes = new Map<string, SecretText>();

/** Secrets that exist only in memory, keyed by the placeholder that callers use as their file name. */
const inMemorySecrets = new Map<string, SecretText>();

/** Makes {@link readSecretFile} return this text for a name, for as long as the process runs. */
export function registerInMemorySecret(name: string, text: string): void {
  inMemorySecrets.set(name, { text, warnings: [] });
}

/** Reads a secret file so that {@link readSecretFile} can read it again afterwards, even if it is a pipe. */
export async function readSecretFileAndCachePipe(file: string, description: string): Promise<string> {
  const secret = await readSecretFile(file, description);
  if (!inMemorySecrets.has(file) && !(await stat(file)).isFile()) peekedPipes.set(file, secret);
  return secret.text;
}

/**
 * Reads a text file that holds a secret. It may be a pipe, so that the secret never has to be on disk.
 *
 * @param description describes the file in errors, such as "identity file"
 * @param options `isPhrase`: the file holds a passphrase, which a user may have passed instead of the file
 * name by mistake
 * @throws `key.file-failed`, `key.unreadable`
 */
export async function readSecretFile(
  file: string,
  description: string,
  options?: { readonly isPhrase?: boolean },
): Promise<SecretText> {
  const cachedSecret = inMemorySecrets.get(file) ?? peekedPipes.get(file);
  if (cachedSecret !== undefined) {
    peekedPipes.delete(file);
    return cachedSecret;
  }
  let bytes: Uint8Array;
  let permissionBitsToCheck: number | undefined;
  try {
    const handle = await open(file, 'r');
    try {
      const stats = await handle.stat();
      if (stats.isFile() && !hasMountedSecretPermissions(stats)) permissionBitsToCheck = stats.mode & 0o777;
      bytes = await readUpTo(handle, MAX_FILE_BYTES + 1);
    } finally {
      await handle.close();
    }
  } catch (error) {
    if (isNotFound(error) && mayBeSecretInsteadOfPath(file, options?.isPhrase === true))
      throw redactedFileNotFoundError(description);
    throw fileFailedError(
      `The ${description} ${file} cannot be read`,
      error,
      'Check the path and the permissions.',
    );
  }
  if (bytes.length > MAX_FILE_BYTES) throw unreadableFileError(file, description, 'it is larger than 1 MiB');
  const warnings = listPermissionWarnings(file, description, permissionBitsToCheck);
  try {
    return { text: decodeTextStrictly(bytes), warnings };
  } catch {
    // An age file starts with a text line, even if the rest is binary.
    const reason = decodeText(bytes).startsWith('age-encryption.org/')
      ? 'it is itself encrypted: decrypt it with `age -d` first'
      : 'it is not UTF-8 text';
    throw unreadableFileError(file, description, reason);
  }
}

/**
 * Writes a secret to a new file with mode 0600, and syncs it to disk.
 *
 * @throws `key.file-exists` (it never overwrites), `key.file-failed`
 */
export async function writeSecretFile(file: string, text: string): Promise<void> {
  await writeNewFile(file, text, 0o600);
}

/** Like {@link writeSecretFile}, but with mode 0644, for a file such as a public key. */
export async function writePublicFile(file: string, text: string): Promise<void> {
  await writeNewFile(file, text, 0o644);
}

async function writeNewFile(file: string, text: string, mode: number): Promise<void> {
  const handle = await open(file, 'wx', mode).catch((error: unknown) => {
    if (getErrorCode(error) !== 'EEXIST') throw fileFailedError(`The file ${file} cannot be created`, error);
    throw new KlosetStoreError(
      'key.file-exists',
      `The file ${file} exists already and is not overwritten: it may hold a key.`,
      {
        advice: 'Give another name.',
      },
    );
  });
  try {
    try {
      await handle.writeFile(text);
      await handle.sync();
    } finally {
      await handle.close();
    }
    await syncFolder(path.dirname(file));
  } catch (error) {
    await unlink(file).catch(() => undefined);
    throw fileFailedError(`The file ${file} cannot be written`, error);
  }
}

async function syncFolder(folder: string): Promise<void> {
  // Windows cannot open folders, and its file systems persist the entry without a sync.
  if (process.platform === 'win32') return;
  const handle = await open(folder, constants.O_RDONLY);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

async function readUpTo(handle: FileHandle, limit: number): Promise<Uint8Array> {
  const buffer = Buffer.alloc(limit);
  let totalBytesRead = 0;
  while (totalBytesRead < limit) {
    const { bytesRead } = await handle.read(buffer, totalBytesRead, limit - totalBytesRead);
    if (bytesRead === 0) break;
    totalBytesRead += bytesRead;
  }
  return buffer.subarray(0, totalBytesRead);
}

/**
 * Whether a file has the permissions of a mounted Kubernetes Secret: root owns the file, and the unprivileged process
 * reads it through its group.
 */
function hasMountedSecretPermissions({ uid, mode }: Stats): boolean {
  return uid === 0 && process.geteuid?.() !== 0 && (mode & 0o037) === 0;
}

function listPermissionWarnings(file: string, description: string, mode: number | undefined): string[] {
  if (mode === undefined || (mode & 0o077) === 0 || process.platform === 'win32') return [];
  const octalMode = mode.toString(8).padStart(4, '0');
  return [`The ${description} ${file} is accessible to other users (mode ${octalMode}): chmod 600 ${file}`];
}

function isNotFound(error: unknown): boolean {
  return ['ENOENT', 'ENOTDIR', 'ENAMETOOLONG'].includes(String(getErrorCode(error)));
}

/**
 * Whether a nonexistent "file name" might be the secret itself. An absolute path into an existing folder is
 * not.
 */
function mayBeSecretInsteadOfPath(file: string, isPhrase: boolean): boolean {
  if (/AGE-SECRET-KEY-|ETCD-KLOSET-(WRITER|KEEPER)-KEY-/.test(file)) return true;
  const { root } = path.parse(file);
  const [firstPathSegment, ...laterPathSegments] = file.slice(root.length).split(path.sep);
  return (
    isPhrase &&
    !(root !== '' && laterPathSegments.length > 0 && existsSync(path.join(root, firstPathSegment!)))
  );
}

function redactedFileNotFoundError(description: string): KlosetStoreError {
  return new KlosetStoreError(
    'key.file-failed',
    `The ${description} cannot be read: there is no file of that name.`,
    {
      advice:
        'Give the name of a file that holds the secret, not the secret itself. The given value is not shown, because it may be a secret.',
    },
  );
}

function fileFailedError(
  message: string,
  cause: unknown,
  advice = 'Check the path, the permissions and the free disk space.',
): KlosetStoreError {
  return new KlosetStoreError('key.file-failed', message, { advice, cause });
}

function unreadableFileError(file: string, description: string, reason: string): KlosetStoreError {
  return new KlosetStoreError('key.unreadable', `The ${description} ${file} cannot be used: ${reason}.`, {
    advice: 'Give the right file.',
  });
}

function getErrorCode(error: unknown): unknown {
  return typeof error === 'object' && error !== null && 'code' in error ? error.code : undefined;
}

/**
 * Reads a passphrase: the first line of the file, without its line ending. It is neither trimmed nor
 * normalized.
 *
 * @param description describes the file in errors
 * @throws `key.file-failed`, `key.unreadable` (also for an empty passphrase)
 */
export async function readPassphraseFile(
  file: string,
  description = 'passphrase file',
): Promise<{ passphrase: string; warnings: readonly string[] }> {
  const { text, warnings } = await readSecretFile(file, description, { isPhrase: true });
  const passphrase = /^[^\r\n]*/.exec(text)![0];
  if (passphrase === '') {
    throw new KlosetStoreError('key.unreadable', `The first line of the ${description} ${file} is empty.`, {
      advice: 'Put the secret on the first line of the file.',
    });
  }
  return { passphrase, warnings };
}

/** The age identities that this program supports: hybrid (post-quantum) and X25519. */
const IDENTITY = /^AGE-SECRET-KEY-(PQ-)?1[0-9A-Z]+$/;

/** Matches a comment that names the store that the identity belongs to. */
const STORE_COMMENT = /^#.*\bstore:? ([0-9a-f]{32})\b/i;

/** Files that users often mistake for an identity file, recognized by the start of a line. */
const COMMON_MISTAKES: readonly (readonly [RegExp, string])[] = [
  [
    /^age-encryption\.org\/|^-----BEGIN AGE ENCRYPTED/,
    'it is itself encrypted: decrypt it with `age -d` first',
  ],
  [/^AGE-PLUGIN-/, 'it needs an age plugin, which this program does not support'],
  [/^-----BEGIN .*PRIVATE KEY/, 'it holds an SSH or PEM key, but an age identity is needed'],
  [/^age1/, 'it holds a recipient, which is the public half: the identity begins with AGE-SECRET-KEY-'],
  [/^ETCD-KLOSET-/, 'it is an etcd-kloset writer or maintenance key, not an age identity'],
];

interface IdentityFile {
  readonly identities: string[];
  /** Ids of the stores that the identity file's comments name, if any. */
  readonly stores: readonly string[] | undefined;
  readonly warnings: readonly string[];
}

interface GeneratedIdentity {
  /** The secret half: `AGE-SECRET-KEY-…`. */
  readonly identity: string;
  /** The public half: `age1…`. */
  readonly recipient: string;
}

/**
 * Reads an identity file in the format of `age-keygen`: one identity per line, with `#` comments and empty
 * lines.
 *
 * @returns the identities. Their checksums are verified only when they are used
 * @throws `key.file-failed`, `key.unreadable`
 */
export async function readIdentityFile(file: string): Promise<IdentityFile> {
  const { text, warnings } = await readSecretFile(file, 'identity file');
  const identities: string[] = [];
  const storeIds: string[] = [];
  for (const [index, line] of text
    .split(/\r\n?|\n/)
    .map((each) => each.trim())
    .entries()) {
    const storeId = STORE_COMMENT.exec(line)?.[1];
    if (storeId !== undefined) storeIds.push(storeId.toLowerCase());
    if (line === '' || line.startsWith('#')) continue;
    if (!IDENTITY.test(line)) throw notAnIdentityError(file, index + 1, line);
    identities.push(line);
  }
  if (identities.length === 0) throw unusableIdentityError(file, 'there is no identity in it');
  return { identities, stores: storeIds.length === 0 ? undefined : storeIds, warnings };
}

/** A new identity: hybrid (X25519 and ML-KEM-768), unless a classic X25519 one is asked for. */
export async function generateIdentity(kind: 'hybrid' | 'x25519' = 'hybrid'): Promise<GeneratedIdentity> {
  const age = await import('age-encryption');
  // oxlint-disable-next-line typescript/no-deprecated -- the caller has asked for a classic key
  const identity = await (kind === 'hybrid' ? age.generateHybridIdentity() : age.generateX25519Identity());
  return { identity, recipient: await age.identityToRecipient(identity) };
}

/**
 * Derives the public key of an identity.
 * @throws Error if the identity is invalid
 */
export async function deriveRecipient(identity: string): Promise<string> {
  return (await import('age-encryption')).identityToRecipient(identity);
}

/**
 * Writes a new identity file in the format of `age-keygen`, with mode 0600.
 *
 * @param store the id of the identity's store. It is written as a comment, so that a restore years later can
 * confirm that it found the right store
 * @throws `key.file-exists`, `key.file-failed`
 */
export async function writeIdentityFile(
  file: string,
  { identity, recipient, store }: GeneratedIdentity & { readonly store?: string },
  now: Date = new Date(),
): Promise<void> {
  const createdAt = now.toISOString().replace(/\.\d+Z$/, 'Z');
  // The store id goes into the first line, because scripts expect the public key and the identity in the last
  // two.
  const storeSuffix = store === undefined ? '' : ` for the store ${store}`;
  await writeSecretFile(
    file,
    `# created: ${createdAt}${storeSuffix}\n# public key: ${recipient}\n${identity}\n`,
  );
}

function notAnIdentityError(file: string, lineNumber: number, line: string): KlosetStoreError {
  const knownMistakeEntry = COMMON_MISTAKES.find(([lineStartPattern]) => lineStartPattern.test(line));
  return unusableIdentityError(
    file,
    knownMistakeEntry?.[1] ?? `line ${lineNumber} is neither an identity nor a comment`,
  );
}

function unusableIdentityError(file: string, reason: string): KlosetStoreError {
  return new KlosetStoreError('key.unreadable', `The identity file ${file} cannot be used: ${reason}.`, {
    advice: 'Give a file created by `age-keygen` or `etcd-kloset init --generate-identity`.',
  });
}
