import { readdirSync, readlinkSync } from 'node:fs';
import path from 'node:path';

/** Lists the files in a folder that this process has open, including deleted ones. */
export function listOpenFiles(folder: string): string[] {
  const names = readdirSync('/proc/self/fd').flatMap((fd) => {
    try {
      const file = readlinkSync(path.join('/proc/self/fd', fd));
      return file.startsWith(folder) ? [file] : [];
    } catch {
      return [];
    }
  });
  return [...new Set(names)];
}
