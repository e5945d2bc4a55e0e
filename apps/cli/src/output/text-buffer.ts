import { closeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { openAnonymousTempFile, readFully, writeFully } from '@etcd-kloset/snapshot-io';

/** Text beyond this many characters is moved to a temporary file. */
const MAX_CHARACTERS_IN_MEMORY = 4 * 1024 * 1024;

/** Buffers output of any length that cannot be printed yet. Long text spills to a private temporary file. */
export class TextBuffer {
  readonly #folder: string;
  #text: string[] = [];
  #characters = 0;
  #file: number | undefined;
  /** The size in bytes of each piece in the file. */
  readonly #pieces: number[] = [];
  #size = 0;

  constructor(folder: string = tmpdir()) {
    this.#folder = folder;
  }

  add(text: string): void {
    this.#text.push(text);
    this.#characters += text.length;
    if (this.#characters < MAX_CHARACTERS_IN_MEMORY) return;
    this.#file ??= openAnonymousTempFile(this.#folder);
    const piece = Buffer.from(this.#text.join(''));
    writeFully(this.#file, piece, this.#size);
    this.#pieces.push(piece.length);
    this.#size += piece.length;
    this.#text = [];
    this.#characters = 0;
  }

  *readPieces(): Generator<string> {
    let offset = 0;
    for (const size of this.#pieces) {
      const piece = Buffer.allocUnsafe(size);
      readFully(this.#file!, piece, offset);
      offset += size;
      yield piece.toString();
    }
    yield this.#text.join('');
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }
}
