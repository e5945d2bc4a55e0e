import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { type AttachmentFile, MAX_ATTACHED_BYTES } from '../attachments/validate-attachments.ts';
import { isSafeAttachmentName } from '../attachments/safe-name.ts';
import { PackedError } from './decompress.ts';

/** The maximum number of entries in an archive. A real snapshot archive has far fewer. */
export const MAX_ENTRIES = 1000;

/** Collects the files that an archive holds besides its database, such as RKE's `.rkestate`. They become attachments. */
export class ArchiveFiles {
  readonly attachments: AttachmentFile[] = [];
  /** Names of the files that cannot be attached, each with the reason. */
  readonly leftOut: string[] = [];
  readonly #names: Set<string>;
  #freeBytes: number;

  /** @param otherFiles the snapshot's other attachments */
  constructor(otherFiles: readonly AttachmentFile[]) {
    this.#names = new Set(otherFiles.map(({ name }) => name));
    this.#freeBytes = otherFiles.reduce(
      (freeBytes, { bytes }) => freeBytes - bytes.length,
      MAX_ATTACHED_BYTES,
    );
  }

  /** Reads `parts` only if the file can be attached. */
  async attachOrSkipFile(entryName: string, size: number, parts: AsyncIterable<Uint8Array>): Promise<void> {
    // Remove the leading slash, because RKE writes absolute names.
    const name = path.posix.normalize(entryName).replace(/^\//, '');
    if (!isSafeAttachmentName(name)) this.recordSkippedFile(entryName, 'unsafe name');
    else if (this.#names.has(name)) this.recordSkippedFile(entryName, 'another attachment has this name');
    else if (size > this.#freeBytes) this.recordSkippedFile(entryName, 'over the limit of 64 MiB');
    else {
      try {
        const bytes = await buffer(parts);
        this.attachments.push({ name, bytes, mode: 0o600 });
        this.#names.add(name);
        this.#freeBytes -= size;
      } catch (error) {
        if (!(error instanceof PackedError) || error.isCutOff) throw error;
        this.recordSkippedFile(entryName, 'corrupt');
      }
    }
  }

  recordSkippedFile(name: string, reason: string): void {
    this.leftOut.push(`${name} (${reason})`);
  }
}

export function summarizeEntryNames(names: readonly string[]): string {
  if (names.length === 0) return 'it is empty';
  return names.slice(0, 5).join(', ') + (names.length > 5 ? `, and ${names.length - 5} more` : '');
}
