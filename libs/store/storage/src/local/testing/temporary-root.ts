import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { temporaryFolderName } from '../file-tree.ts';

/** Provides a new folder for each test in the calling suite. */
export function useTemporaryRootPerTest(): { readonly path: string } {
  const rootPathHolder = { path: '' };
  beforeEach(async () => {
    rootPathHolder.path = await mkdtemp(path.join(tmpdir(), 'kloset-local-'));
  });
  afterEach(() => rm(rootPathHolder.path, { recursive: true, force: true }));
  return rootPathHolder;
}

/** Lists the temporary files in the store. */
export async function listTemporaryFiles(root: string): Promise<string[]> {
  try {
    return await readdir(path.join(root, temporaryFolderName));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
