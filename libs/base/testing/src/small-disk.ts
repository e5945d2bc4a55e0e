import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

function commandSucceeds(command: string, ...args: readonly string[]): boolean {
  return spawnSync(command, args, { stdio: 'ignore' }).status === 0;
}

/** A file system in memory. */
export interface SmallDisk {
  readonly folder: string;
  remove(): void;
}

/** Mounts a tmpfs of the given size. Returns undefined if mounting fails, as it does without root. */
export function mountSmallDisk(mebibytes: number): SmallDisk | undefined {
  const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-disk-'));
  if (!commandSucceeds('mount', '-t', 'tmpfs', '-o', `size=${mebibytes}m`, 'tmpfs', folder)) {
    rmdirSync(folder);
    return undefined;
  }
  return {
    folder,
    remove() {
      // Unmount lazily, because the descriptor of an unlinked file may not be closed yet.
      commandSucceeds('umount', '-l', folder);
      rmdirSync(folder);
    },
  };
}
