import { closeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { openAnonymousTempFile, readFully, writeFully } from '@etcd-kloset/snapshot-io';

/** Text beyond this many characters is moved to a temporary file. */
const MAX_CHARACTERS_IN_MEMORY = 4 * 1024 * 1024;

/** Buffers output of any length that cannot be printed yet. Long text spills to a private temporary file. */
export class TextBuffer {
  readonly #spillFolder: string;
  #bufferedTexts: string[] = [];
  #bufferedCharacterCount = 0;
  #spillFileDescriptor: number | undefined;
  /** The size in bytes of each piece in the file. */
  readonly #spilledPieceSizes: number[] = [];
  #spilledBytes = 0;

  constructor(folder: string = tmpdir()) {
    this.#spillFolder = folder;
  }

  add(text: string): void {
    this.#bufferedTexts.push(text);
    this.#bufferedCharacterCount += text.length;
    if (this.#bufferedCharacterCount < MAX_CHARACTERS_IN_MEMORY) return;
    this.#spillFileDescriptor ??= openAnonymousTempFile(this.#spillFolder);
    const piece = Buffer.from(this.#bufferedTexts.join(''));
    writeFully(this.#spillFileDescriptor, piece, this.#spilledBytes);
    this.#spilledPieceSizes.push(piece.length);
    this.#spilledBytes += piece.length;
    this.#bufferedTexts = [];
    this.#bufferedCharacterCount = 0;
  }

  *readPieces(): Generator<string> {
    let offset = 0;
    for (const size of this.#spilledPieceSizes) {
      const piece = Buffer.allocUnsafe(size);
      readFully(this.#spillFileDescriptor!, piece, offset);
      offset += size;
      yield piece.toString();
    }
    yield this.#bufferedTexts.join('');
  }

  close(): void {
    if (this.#spillFileDescriptor !== undefined) closeSync(this.#spillFileDescriptor);
    this.#spillFileDescriptor = undefined;
  }
}
