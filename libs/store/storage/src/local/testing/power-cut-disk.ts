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
  const currentEntryByPath = new Map<string, Entry>();
  const durableEntryByPath = new Map<string, Entry>();
  const pathsLinkedBeforeFlush: string[] = [];

  function trackFlushes(handle: DiskFile, flushState: File): DiskFile {
    const trackedHandle = {
      async writev(parts: Uint8Array[]) {
        flushState.flushed = false;
        return handle.writev(parts);
      },
      async chmod(mode: number) {
        flushState.flushed = false;
        await handle.chmod(mode);
      },
      async sync() {
        await handle.sync();
        flushState.flushed = true;
      },
      stat: () => handle.stat(),
      read: (options: object) => handle.read(options),
      close: () => handle.close(),
    };
    return trackedHandle as unknown as DiskFile;
  }

  /** Files that were not created through this disk count as unflushed. */
  function getOrCreateFlushState(filePath: string): File {
    const existingEntry = currentEntryByPath.get(filePath);
    if (existingEntry !== undefined && existingEntry !== 'folder') return existingEntry;
    const flushState = { flushed: false };
    currentEntryByPath.set(filePath, flushState);
    return flushState;
  }

  return {
    ...disk,
    torn: pathsLinkedBeforeFlush,
    async create(filePath) {
      const handle = await disk.create(filePath);
      const flushState = { flushed: false };
      currentEntryByPath.set(filePath, flushState);
      return trackFlushes(handle, flushState);
    },
    async open(filePath) {
      return trackFlushes(await disk.open(filePath), getOrCreateFlushState(filePath));
    },
    async link(existing, filePath) {
      await disk.link(existing, filePath);
      const flushState = getOrCreateFlushState(existing);
      if (!flushState.flushed) pathsLinkedBeforeFlush.push(filePath);
      currentEntryByPath.set(filePath, flushState);
    },
    async unlink(filePath) {
      await disk.unlink(filePath);
      currentEntryByPath.delete(filePath);
    },
    async makeFolder(folder, mode) {
      await disk.makeFolder(folder, mode);
      currentEntryByPath.set(folder, 'folder');
    },
    async syncFolder(folder) {
      // Entries that change during the flush are not covered by it.
      const entriesBeforeFlush = [...currentEntryByPath].filter(([name]) => path.dirname(name) === folder);
      const pathsBeforeFlush = new Set(entriesBeforeFlush.map(([name]) => name));
      const deletedPaths = [...durableEntryByPath.keys()].filter(
        (name) => path.dirname(name) === folder && !pathsBeforeFlush.has(name),
      );
      await disk.syncFolder(folder);
      for (const [name, entry] of entriesBeforeFlush) durableEntryByPath.set(name, entry);
      for (const name of deletedPaths) durableEntryByPath.delete(name);
    },
    wouldSurvivePowerCut(filePath) {
      const flushState = durableEntryByPath.get(filePath);
      if (flushState === undefined || flushState === 'folder' || !flushState.flushed) return false;
      for (let folder = path.dirname(filePath); folder !== root; folder = path.dirname(folder)) {
        if (durableEntryByPath.get(folder) !== 'folder') return false;
      }
      return true;
    },
    wouldReappearAfterPowerCut: (filePath) =>
      !currentEntryByPath.has(filePath) && durableEntryByPath.has(filePath),
  };
}
