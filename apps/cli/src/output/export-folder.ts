import { closeSync, mkdirSync, openSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { CliError } from '../cli-error.ts';

/**
 * Writes the files of an export. They may contain Secrets, so they are private, and existing files are never overwritten.
 * The calls are synchronous, because handing a small file to the thread pool takes longer than writing it.
 */
export class ExportFolder {
  readonly #folder: string;
  readonly #createdFolders = new Set<string>();
  readonly #openFiles = new Map<string, number>();

  /** The folder must be empty, because kubectl would apply old files together with the new ones. */
  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    if (readdirSync(folder).length === 0) return;
    throw new CliError('export.folder-not-empty', `${folder} is not empty`, {
      advice: 'Give another folder with --output, or empty this one.',
    });
  }

  /**
   * Creates a file with this content, and any missing parent folders. It fails if the file exists.
   *
   * @param name the file's path, relative to the export folder
   */
  writeFile(name: string, content: Uint8Array | string): void {
    const descriptor = this.#createFile(name);
    try {
      writeFileSync(descriptor, content);
    } finally {
      closeSync(descriptor);
    }
  }

  /** The file stays open until {@link close}. */
  appendToFile(name: string, text: string): void {
    if (!this.#openFiles.has(name)) this.#openFiles.set(name, this.#createFile(name));
    writeFileSync(this.#openFiles.get(name)!, text);
  }

  close(): void {
    for (const descriptor of this.#openFiles.values()) closeSync(descriptor);
    this.#openFiles.clear();
  }

  #createFile(name: string): number {
    const file = path.join(this.#folder, name);
    const parent = path.dirname(file);
    if (!this.#createdFolders.has(parent)) mkdirSync(parent, { recursive: true, mode: 0o700 });
    this.#createdFolders.add(parent);
    return openSync(file, 'wx', 0o600);
  }
}
