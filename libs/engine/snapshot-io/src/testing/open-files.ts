import { readdirSync, readlinkSync } from 'node:fs';
import path from 'node:path';

/** Lists the files in a folder that this process has open, including deleted ones. */
export function listOpenFiles(folder: string): string[] {
  const openFilePaths = readdirSync('/proc/self/fd').flatMap((fd) => {
    try {
      const openFilePath = readlinkSync(path.join('/proc/self/fd', fd));
      return openFilePath.startsWith(folder) ? [openFilePath] : [];
    } catch {
      return [];
    }
  });
  return [...new Set(openFilePaths)];
}
