import { type readStatusOnHost } from '../host-monitor.ts';

export type ReadingFile = Parameters<typeof readStatusOnHost>[1];

/** A host's state file, in memory. */
export function createReadingFile(initialContent?: Buffer): ReadingFile {
  let content = initialContent;
  return {
    load: () => Promise.resolve(content),
    save(bytes) {
      content = bytes;
      return Promise.resolve();
    },
  };
}
