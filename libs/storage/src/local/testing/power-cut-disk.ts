import path from 'node:path';
import { type Disk, type DiskFile, systemDisk } from '../disk.ts';

/**
 * The real disk plus a model of what would survive a power failure: file contents only once they are flushed,
 * and a name only once its folder is flushed. Real file systems often keep more, but do not guarantee it.
 */
export interface PowerCutDisk extends Disk {
  /** Whether the file's contents, its name and all its parent folders would survive. */
  wouldSurvivePowerCut(filePath: string): boolean;
  /** Whether a deleted name would reappear after a power failure. */
  wouldReappearAfterPowerCut(filePath: string): boolean;
  /**
   * Names that were linked to unflushed data and could appear with partial contents. This must stay empty.
   */
  readonly torn: readonly string[];
}

interface File {
  flushed: boolean;
}

type Entry = File | 'folder';

export function createPowerCutDisk(root: string, disk: Disk = systemDisk): PowerCutDisk {
  const currentEntries = new Map<string, Entry>();
  const durableEntries = new Map<string, Entry>();
  const pathsLinkedBeforeFlush: string[] = [];

  function trackFlushes(handle: DiskFile, file: File): DiskFile {
    const trackedHandle = {
      async writev(parts: Uint8Array[]) {
        file.flushed = false;
        return handle.writev(parts);
      },
      async chmod(mode: number) {
        file.flushed = false;
        await handle.chmod(mode);
      },
      async sync() {
        await handle.sync();
        file.flushed = true;
      },
      stat: () => handle.stat(),
      read: (options: object) => handle.read(options),
      close: () => handle.close(),
    };
    return trackedHandle as unknown as DiskFile;
  }

  /** Files that were not created through this disk count as unflushed. */
  function getTrackedFile(filePath: string): File {
    const existingEntry = currentEntries.get(filePath);
    if (existingEntry !== undefined && existingEntry !== 'folder') return existingEntry;
    const file = { flushed: false };
    currentEntries.set(filePath, file);
    return file;
  }

  return {
    ...disk,
    torn: pathsLinkedBeforeFlush,
    async create(filePath) {
      const handle = await disk.create(filePath);
      const file = { flushed: false };
      currentEntries.set(filePath, file);
      return trackFlushes(handle, file);
    },
    async open(filePath) {
      return trackFlushes(await disk.open(filePath), getTrackedFile(filePath));
    },
    async link(existing, filePath) {
      await disk.link(existing, filePath);
      const file = getTrackedFile(existing);
      if (!file.flushed) pathsLinkedBeforeFlush.push(filePath);
      currentEntries.set(filePath, file);
    },
    async unlink(filePath) {
      await disk.unlink(filePath);
      currentEntries.delete(filePath);
    },
    async makeFolder(folder, mode) {
      await disk.makeFolder(folder, mode);
      currentEntries.set(folder, 'folder');
    },
    async syncFolder(folder) {
      // Entries that change during the flush are not covered by it.
      const entries = [...currentEntries].filter(([name]) => path.dirname(name) === folder);
      const names = new Set(entries.map(([name]) => name));
      const deletedPaths = [...durableEntries.keys()].filter(
        (name) => path.dirname(name) === folder && !names.has(name),
      );
      await disk.syncFolder(folder);
      for (const [name, entry] of entries) durableEntries.set(name, entry);
      for (const name of deletedPaths) durableEntries.delete(name);
    },
    wouldSurvivePowerCut(filePath) {
      const file = durableEntries.get(filePath);
      if (file === undefined || file === 'folder' || !file.flushed) return false;
      for (let folder = path.dirname(filePath); folder !== root; folder = path.dirname(folder)) {
        if (durableEntries.get(folder) !== 'folder') return false;
      }
      return true;
    },
    wouldReappearAfterPowerCut: (filePath) => !currentEntries.has(filePath) && durableEntries.has(filePath),
  };
}
