/* Changes files so that the changes can be undone. An undo only renames and removes, so it works on a full disk. */
import { type Stats } from 'node:fs';
import { chmod, link, lstat, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';

/** Matches the names of the files that a killed process leaves behind. */
export const LEFTOVER_NAME = /^\..+\.(new|old)$/;

export class FileChanges {
  /** Whether each changed path existed before, in the order of the changes. */
  readonly #existedByPath = new Map<string, boolean>();

  /** Replaces a file atomically, so that it has the old or the new content if a unit starts meanwhile or the power fails. */
  async write(file: string, text: string, mode: number): Promise<void> {
    const temporaryFile = getHiddenPath(file, 'new');
    await writeFile(temporaryFile, text, { mode, flush: true });
    await chmod(temporaryFile, mode);
    await this.#preserve(file, link);
    await rename(temporaryFile, file);
  }

  /** Clears a path, which need not exist. An undo also removes anything that is created there later. */
  clear(target: string): Promise<void> {
    return this.#preserve(target, rename);
  }

  async undo(): Promise<void> {
    for (const [target, existed] of [...this.#existedByPath].reverse()) {
      if (!existed || (await lstatIfExists(target))?.isDirectory() === true) await removePath(target);
      if (existed) await rename(getHiddenPath(target, 'old'), target);
    }
  }

  async commit(): Promise<void> {
    for (const target of this.#existedByPath.keys()) await removePath(getHiddenPath(target, 'old'));
  }

  async #preserve(target: string, linkOrRename: typeof link): Promise<void> {
    await removePath(getHiddenPath(target, 'old'));
    const exists = (await lstatIfExists(target)) !== undefined;
    if (exists) await linkOrRename(target, getHiddenPath(target, 'old'));
    this.#existedByPath.set(target, exists);
  }
}

export function lstatIfExists(target: string): Promise<Stats | undefined> {
  return lstat(target).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  });
}

function getHiddenPath(target: string, suffix: 'new' | 'old'): string {
  return path.join(path.dirname(target), `.${path.basename(target)}.${suffix}`);
}

function removePath(target: string): Promise<void> {
  return rm(target, { recursive: true, force: true });
}
