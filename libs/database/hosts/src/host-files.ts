import { lstatSync, readlinkSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { decodeText } from '@etcd-kloset/errors';
import { HostError } from './errors.ts';

/** The location of a host's file system. */
export interface HostFiles {
  /** `/`, or a folder under which the host's file system is mounted, as `/host` in a debug pod. */
  readonly root: string;
}

/** The two paths of a host's file. */
interface HostPath {
  /** Its path on the host, with links resolved. */
  readonly onHost: string;
  /** Its path for this process, which includes the root. */
  readonly here: string;
}

/** Linux reports a loop after this many links. */
const MAX_LINKS = 40;

/**
 * Resolves links as the host would: `/` is the host's root, and `..` cannot leave it. Missing parts are kept
 * as written, so the path does not have to exist yet.
 *
 * @throws NodeJS.ErrnoException `ELOOP`, because an unresolved link could lead outside the host's root
 */
export function resolveHostPath({ root }: HostFiles, hostPath: string): HostPath {
  const remainingParts = splitPath(hostPath);
  let resolvedParts: string[] = [];
  let symlinkCount = 0;
  while (remainingParts.length > 0) {
    const part = remainingParts.shift()!;
    if (part === '..') {
      resolvedParts.pop();
      continue;
    }
    const symlinkTarget = readSymlinkTarget(path.join(root, ...resolvedParts, part));
    if (symlinkTarget === undefined) {
      resolvedParts.push(part);
      continue;
    }
    if (++symlinkCount > MAX_LINKS) {
      throw Object.assign(new Error(`too many symbolic links: ${hostPath}`), { code: 'ELOOP' });
    }
    if (symlinkTarget.startsWith('/')) resolvedParts = [];
    remainingParts.unshift(...splitPath(symlinkTarget));
  }
  return { onHost: `/${resolvedParts.join('/')}`, here: path.join(root, ...resolvedParts) };
}

function splitPath(text: string): string[] {
  return text.split('/').filter((part) => part !== '' && part !== '.');
}

/**
 * Synchronous, because thousands of calls for image layers take ten times as long through the thread pool.
 */
function readSymlinkTarget(file: string): string | undefined {
  try {
    return lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() === true
      ? readlinkSync(file)
      : undefined;
  } catch {
    // The caller reports the error when it opens the file.
    return undefined;
  }
}

/** The size limit for reading a host file. It is above the 10 MiB that the kubelet allows for a manifest. */
const MAX_BYTES = 16 * 1024 * 1024;

/**
 * Reads a text file of the host, or returns undefined if it is missing. It accepts any line endings.
 *
 * @throws HostError `host.unreadable`
 */
export async function readHostText(files: HostFiles, hostPath: string): Promise<string | undefined> {
  try {
    const { here: localPath } = resolveHostPath(files, hostPath);
    const stats = await stat(localPath);
    // Reading a pipe or a device could block.
    if (!stats.isFile()) return undefined;
    if (stats.size > MAX_BYTES) throw tooLargeError(hostPath);
    return decodeText(await readFile(localPath)).replace(/\r\n?/g, '\n');
  } catch (error) {
    if (error instanceof HostError) throw error;
    rethrowUnlessMissing(error, hostPath);
    return undefined;
  }
}

/**
 * Lists a folder of the host, sorted. A missing folder is empty.
 *
 * @throws HostError `host.unreadable`
 */
export async function listHostFolder(files: HostFiles, hostPath: string): Promise<string[]> {
  try {
    return (await readdir(resolveHostPath(files, hostPath).here)).sort();
  } catch (error) {
    rethrowUnlessMissing(error, hostPath);
    return [];
  }
}

/** Whether a path exists on the host. An inaccessible path counts as existing. */
export async function existsOnHost(files: HostFiles, hostPath: string): Promise<boolean> {
  try {
    await stat(resolveHostPath(files, hostPath).here);
    return true;
  } catch (error) {
    return !isNotFoundError(error);
  }
}

/** Accepts the error of a missing file, and throws a HostError for any other. */
function rethrowUnlessMissing(error: unknown, hostPath: string): void {
  if (isNotFoundError(error)) return;
  const { code } = error as NodeJS.ErrnoException;
  throw new HostError('host.unreadable', `${hostPath} cannot be read (${code ?? 'unknown error'}).`, {
    advice:
      code === 'EACCES' || code === 'EPERM'
        ? 'Run this as root.'
        : 'Make this file readable, or give its settings with options.',
    context: { path: hostPath },
    cause: error,
  });
}

function isNotFoundError(error: unknown): boolean {
  return ['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '');
}

function tooLargeError(hostPath: string): HostError {
  return new HostError(
    'host.unreadable',
    `${hostPath} is larger than 16 MiB, which is too large for a configuration file.`,
    {
      advice: 'Move it elsewhere, or give its settings with options.',
      context: { path: hostPath },
    },
  );
}
