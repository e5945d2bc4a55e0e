import { lstatSync, readlinkSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { detectEncoding } from '@etcd-kloset/errors';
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
export function resolveHostPath({ root }: HostFiles, wanted: string): HostPath {
  const left = splitPath(wanted);
  let found: string[] = [];
  let links = 0;
  while (left.length > 0) {
    const part = left.shift()!;
    if (part === '..') {
      found.pop();
      continue;
    }
    const target = linkTarget(path.join(root, ...found, part));
    if (target === undefined) {
      found.push(part);
      continue;
    }
    if (++links > MAX_LINKS) {
      throw Object.assign(new Error(`too many symbolic links: ${wanted}`), { code: 'ELOOP' });
    }
    if (target.startsWith('/')) found = [];
    left.unshift(...splitPath(target));
  }
  return { onHost: `/${found.join('/')}`, here: path.join(root, ...found) };
}

function splitPath(text: string): string[] {
  return text.split('/').filter((part) => part !== '' && part !== '.');
}

/**
 * Synchronous, because thousands of calls for image layers take ten times as long through the thread pool.
 */
function linkTarget(file: string): string | undefined {
  try {
    return lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() === true
      ? readlinkSync(file)
      : undefined;
  } catch {
    // The caller reports the error when it opens the file.
    return undefined;
  }
}

/** Above the 10 MiB that the kubelet allows for a manifest. */
const MAX_BYTES = 16 * 1024 * 1024;

/**
 * Reads a text file of the host, or returns undefined if it is missing. Accepts UTF-8 and UTF-16, with or
 * without a byte-order mark, and any line endings.
 *
 * @throws HostError `host.unreadable`
 */
export async function readHostText(files: HostFiles, wanted: string): Promise<string | undefined> {
  try {
    const { here } = resolveHostPath(files, wanted);
    const found = await stat(here);
    // Reading a pipe or a device could block.
    if (!found.isFile()) return undefined;
    if (found.size > MAX_BYTES) throw tooLargeError(wanted);
    const bytes = await readFile(here);
    // The decoder removes the byte-order mark.
    return new TextDecoder(detectEncoding(bytes)).decode(bytes).replace(/\r\n?/g, '\n');
  } catch (error) {
    if (error instanceof HostError) throw error;
    rethrowUnlessMissing(error, wanted);
    return undefined;
  }
}

/**
 * Lists a folder of the host, sorted. A missing folder is empty.
 *
 * @throws HostError `host.unreadable`
 */
export async function listHostFolder(files: HostFiles, wanted: string): Promise<string[]> {
  try {
    return (await readdir(resolveHostPath(files, wanted).here)).sort();
  } catch (error) {
    rethrowUnlessMissing(error, wanted);
    return [];
  }
}

/** Whether a path exists on the host. An inaccessible path counts as existing. */
export async function existsOnHost(files: HostFiles, wanted: string): Promise<boolean> {
  try {
    await stat(resolveHostPath(files, wanted).here);
    return true;
  } catch (error) {
    return !isNotFoundError(error);
  }
}

/** Accepts the error of a missing file, and throws a HostError for any other. */
function rethrowUnlessMissing(error: unknown, wanted: string): void {
  if (isNotFoundError(error)) return;
  const { code } = error as NodeJS.ErrnoException;
  throw new HostError('host.unreadable', `${wanted} cannot be read (${code ?? 'unknown error'}).`, {
    advice:
      code === 'EACCES' || code === 'EPERM'
        ? 'Run this as root.'
        : 'Make this file readable, or give its settings with options.',
    context: { path: wanted },
    cause: error,
  });
}

function isNotFoundError(error: unknown): boolean {
  return ['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '');
}

function tooLargeError(wanted: string): HostError {
  return new HostError(
    'host.unreadable',
    `${wanted} is larger than 16 MiB, which is too large for a configuration file.`,
    {
      advice: 'Move it elsewhere, or give its settings with options.',
      context: { path: wanted },
    },
  );
}
