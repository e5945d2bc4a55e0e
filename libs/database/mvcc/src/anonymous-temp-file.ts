import {
  closeSync,
  constants,
  mkdtempSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import path from 'node:path';

/**
 * Opens a new temporary file that only this process can access. The file is unlinked immediately, so it
 * disappears however the process ends. The caller closes the descriptor.
 */
export function openAnonymousTempFile(folder: string): number {
  const privateFolder = mkdtempSync(path.join(folder, 'etcd-kloset-'));
  const filePath = path.join(privateFolder, 'spool');
  let fd: number | undefined;
  try {
    fd = openSync(filePath, constants.O_RDWR | constants.O_CREAT | constants.O_EXCL, 0o600);
    rmSync(privateFolder, { recursive: true });
    return fd;
  } catch (error) {
    if (fd !== undefined) closeSync(fd);
    rmSync(privateFolder, { recursive: true, force: true });
    throw error;
  }
}

/**
 * Returns the total size of the private files that are open in any thread of this process. They have no name,
 * so neither `du` nor the kubelet counts them. It works only on Linux, and returns 0 elsewhere.
 */
export function sumAnonymousTempFileBytes(): number {
  const sizesByInode = new Map<number, number>();
  for (const procFdPath of listProcFdPaths()) {
    try {
      if (!/\/etcd-kloset-\w{6}\/spool \(deleted\)$/.test(readlinkSync(procFdPath))) continue;
      const { ino, size } = statSync(procFdPath);
      // A file can be open more than once, so count it by inode.
      sizesByInode.set(ino, size);
    } catch {
      // The file was closed in the meantime.
    }
  }
  return [...sizesByInode.values()].reduce((sum, size) => sum + size, 0);
}

function listProcFdPaths(): string[] {
  try {
    return readdirSync('/proc/self/fd').map((descriptor) => `/proc/self/fd/${descriptor}`);
  } catch {
    return [];
  }
}

/** Writes all of `bytes` at `position`. */
export function writeFully(fd: number, bytes: Uint8Array, position: number): void {
  for (let bytesDone = 0; bytesDone < bytes.length;) {
    bytesDone += writeSync(fd, bytes, bytesDone, bytes.length - bytesDone, position + bytesDone);
  }
}

/** Fills `target` with the bytes at `position`. Throws if the file ends too early. */
export function readFully(fd: number, target: Uint8Array, position: number): void {
  for (let bytesDone = 0; bytesDone < target.length;) {
    const bytesRead = readSync(fd, target, bytesDone, target.length - bytesDone, position + bytesDone);
    if (bytesRead === 0) throw new Error('a temporary file is shorter than what was written to it');
    bytesDone += bytesRead;
  }
}
