import { RowCursor } from '../format/rows-payload-reader.ts';
import { ROW_RAW, ROW_TOMBSTONE, computeSharedPrefixLength } from '../format/rows-payload.ts';
import { isRowLive } from './live-map.ts';

/** The index section of a chunk of rows, and its live map. */
export interface IndexedChunk {
  readonly index: Uint8Array;
  /** As in `RowChunk`. */
  readonly live: Uint8Array | undefined;
}

/** A key range. Keys are Latin-1 strings with one character per byte, so they compare like bytes. */
export interface KeyBounds {
  /** The inclusive lower bound. Default: none. */
  readonly from?: string;
  /** The exclusive upper bound. Default: none. */
  readonly to?: string;
}

/** A row, without its value. */
export interface KeyRow {
  readonly key: string;
  /** The key in a reused buffer. Only the first `keySize` bytes are valid. */
  readonly keyBytes: Uint8Array;
  readonly keySize: number;
  /** Whether the previous row had a different key. */
  readonly isNewKey: boolean;
  readonly main: number;
  readonly sub: number;
  readonly isTombstone: boolean;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: bigint;
  /** The index of the row's chunk. `valueStart` and `valueEnd` are offsets in that chunk's values section. */
  readonly chunk: number;
  readonly valueStart: number;
  readonly valueEnd: number;
}

/**
 * Yields a snapshot's live rows by key and then by revision, by merging its chunks. The yielded objects are
 * reused, so each is valid only until the next one.
 *
 * Raw rows have no decoded key and are skipped; `onUndecodedRow` is called for each. An empty row, which a restore
 * with a revision bump leaves behind, is skipped silently.
 *
 * @throws KlosetStoreError `object.malformed`
 */
export function* iterateRowsByKey(
  chunks: readonly IndexedChunk[],
  { from = '', to }: KeyBounds = {},
  onUndecodedRow?: () => void,
): Generator<KeyRow> {
  const startKey = Buffer.from(from, 'latin1');
  const endKey = to === undefined ? undefined : Buffer.from(to, 'latin1');
  const loserTree = new LoserTree(
    chunks
      .map((chunk, at) => new Cursor(chunk, at, onUndecodedRow))
      .filter((cursor) => cursor.next() !== ENDED && cursor.skipTo(startKey)),
  );
  let previousKeySize = ENDED;
  for (
    let smallestCursor = loserTree.smallestRun;
    smallestCursor !== undefined;
    smallestCursor = loserTree.smallestRun
  ) {
    smallestCursor.isNewKey =
      smallestCursor.keySize !== previousKeySize || loserTree.sharedPrefixLength !== previousKeySize;
    if (smallestCursor.isNewKey && endKey !== undefined && !isKeyBefore(smallestCursor, endKey)) return;
    previousKeySize = smallestCursor.keySize;
    yield smallestCursor;
    loserTree.replayAfterAdvance(smallestCursor.next());
  }
}

/** A version of a key, and its rank: its index in revision order within the chunk, as live maps use it. */
interface RankedRow {
  /** A reused object that is valid only until the next row. */
  readonly row: KeyRow;
  readonly rank: number;
}

/** Yields all versions of one key in a chunk, live or not. */
export function* iterateRowsOfKey(indexSection: Uint8Array, key: string): Generator<RankedRow> {
  const cursor = new Cursor({ index: indexSection, live: undefined }, 0, undefined);
  if (cursor.next() === ENDED || !cursor.skipTo(Buffer.from(key, 'latin1')) || cursor.key !== key) return;
  const revisionRankByRow = computeRevisionRanks(indexSection);
  do yield { row: cursor, rank: revisionRankByRow[cursor.at]! };
  while (cursor.next() !== ENDED && cursor.key === key);
}

function isKeyBefore({ keyBytes, keySize }: KeyRow, otherKey: Uint8Array): boolean {
  const shorterKeyLength = Math.min(keySize, otherKey.length);
  const sharedLength = computeSharedPrefixLength(keyBytes, otherKey, shorterKeyLength);
  return sharedLength < shorterKeyLength
    ? keyBytes[sharedLength]! < otherKey[sharedLength]!
    : keySize < otherKey.length;
}

const FIRST_KEY_BYTES = 512;

class Cursor implements KeyRow, KeyRun {
  readonly chunk: number;
  keyBytes = Buffer.allocUnsafe(FIRST_KEY_BYTES);
  keySize = 0;
  isNewKey = true;
  main = 0;
  sub = 0;
  /** The current row's index in the chunk's stored order. */
  at = -1;
  readonly #rowCursor: RowCursor;
  readonly #liveRowBitmap: Uint8Array | undefined;
  /** Each row's index in revision order, which the live map uses. */
  readonly #ranks: Uint32Array | undefined;
  readonly #onUndecodedRow: (() => void) | undefined;

  constructor(
    { index: indexSection, live }: IndexedChunk,
    chunk: number,
    onUndecodedRow: (() => void) | undefined,
  ) {
    this.chunk = chunk;
    this.#rowCursor = new RowCursor(indexSection);
    this.#liveRowBitmap = live;
    this.#ranks = live === undefined ? undefined : computeRevisionRanks(indexSection);
    this.#onUndecodedRow = onUndecodedRow;
  }

  get key(): string {
    return this.keyBytes.toString('latin1', 0, this.keySize);
  }
  get isTombstone(): boolean {
    return (this.#rowCursor.flags & ROW_TOMBSTONE) !== 0;
  }
  get createRevision(): number {
    return this.#rowCursor.createRevision;
  }
  get version(): number {
    return this.#rowCursor.version;
  }
  get lease(): bigint {
    return this.#rowCursor.lease;
  }
  get valueStart(): number {
    return this.#rowCursor.valueStart;
  }
  get valueEnd(): number {
    return this.#rowCursor.valueEnd;
  }

  /**
   * Moves to the next live row that has a key.
   * @returns the length of the prefix that its key shares with the previous one, or `ENDED`
   */
  next(): number {
    const rowCursor = this.#rowCursor;
    let commonLength = this.keySize;
    while (rowCursor.next()) {
      this.at++;
      if (rowCursor.isNewKey) commonLength = Math.min(commonLength, this.#decodePrefixCompressedKey());
      if (this.#liveRowBitmap !== undefined && !isRowLive(this.#liveRowBitmap, this.#ranks![this.at]!))
        continue;
      if (rowCursor.flags & ROW_RAW) {
        if (rowCursor.valueEnd > rowCursor.valueStart) this.#onUndecodedRow?.();
        continue;
      }
      this.main = rowCursor.main;
      this.sub = rowCursor.sub;
      return commonLength;
    }
    return ENDED;
  }

  /** Moves to the first row whose key is at least `key`, and returns false if there is none. */
  skipTo(key: Uint8Array): boolean {
    while (isKeyBefore(this, key)) if (this.next() === ENDED) return false;
    return true;
  }

  #decodePrefixCompressedKey(): number {
    const rowCursor = this.#rowCursor;
    const [previousSize, size] = [this.keySize, rowCursor.sharedPrefixLength + rowCursor.keySuffixLength];
    if (size > this.keyBytes.length) {
      const grownKey = Buffer.allocUnsafe(size * 2);
      this.keyBytes.copy(grownKey, 0, 0, previousSize);
      this.keyBytes = grownKey;
    }
    this.keySize = size;
    return rowCursor.overwriteWithCurrentKey(this.keyBytes, previousSize);
  }
}

function computeRevisionRanks(indexSection: Uint8Array): Uint32Array {
  const rowCursor = new RowCursor(indexSection);
  const { count } = rowCursor;
  const mainRevisions = new Float64Array(count);
  const subRevisions = new Uint32Array(count);
  for (let i = 0; rowCursor.next(); i++) {
    mainRevisions[i] = rowCursor.main;
    subRevisions[i] = rowCursor.sub;
  }
  const rowIndexesByRevision = Uint32Array.from({ length: count }, (_, i) => i).sort(
    (a, b) => mainRevisions[a]! - mainRevisions[b]! || subRevisions[a]! - subRevisions[b]!,
  );
  const revisionRankByRow = new Uint32Array(count);
  rowIndexesByRevision.forEach((row, rank) => (revisionRankByRow[row] = rank));
  return revisionRankByRow;
}

/** The current row of a run of rows that are sorted by key and then by revision. */
interface KeyRun {
  /** Only the first `keySize` bytes are valid. */
  readonly keyBytes: Uint8Array;
  readonly keySize: number;
  readonly main: number;
  readonly sub: number;
}

/** Used as the common prefix length of an exhausted run, so that the run loses every match. */
const ENDED = -1;

/**
 * A loser tree that finds the run with the smallest key. Each node stores the loser of its match, so after
 * the winner advances, only the matches on its path are replayed.
 *
 * etcd keys have long common prefixes. A match therefore first compares how long a prefix each key shares
 * with the last winner. It compares bytes only on a tie, and only those after that prefix.
 */
class LoserTree<Run extends KeyRun> {
  readonly #runs: readonly Run[];
  /** For each run, the length of the prefix that its key shares with the key that it last lost to. */
  readonly #commonLengths: Int32Array;
  /**
   * Index 0 is the winner, and index `n` the loser of match `n`. The inputs of match `n` are `2n` and `2n +
   * 1`; higher indexes denote the runs.
   */
  readonly #runIndexByNode: Int32Array;

  /** @param runs each positioned at its first row */
  constructor(runs: readonly Run[]) {
    this.#runs = runs;
    this.#commonLengths = new Int32Array(runs.length);
    this.#runIndexByNode = new Int32Array(Math.max(1, runs.length));
    this.#runIndexByNode[0] = this.#buildSubtreeAndGetWinner(1);
  }

  /** Undefined when all runs are exhausted. */
  get smallestRun(): Run | undefined {
    return this.sharedPrefixLength === ENDED ? undefined : this.#runs[this.#runIndexByNode[0]!];
  }

  /** The length of the prefix that the smallest key shares with the previous smallest key. */
  get sharedPrefixLength(): number {
    return this.#commonLengths[this.#runIndexByNode[0]!] ?? ENDED;
  }

  /**
   * Call this after advancing the smallest run.
   * @param commonLength the length of the prefix that its old and new keys share, or {@link ENDED}
   */
  replayAfterAdvance(commonLength: number): void {
    const runIndexByNode = this.#runIndexByNode;
    const commonLengths = this.#commonLengths;
    let winnerRunIndex = runIndexByNode[0]!;
    commonLengths[winnerRunIndex] = commonLength;
    for (let nodeIndex = (commonLengths.length + winnerRunIndex) >>> 1; nodeIndex > 0; nodeIndex >>>= 1) {
      const opponentRunIndex = runIndexByNode[nodeIndex]!;
      if (this.#runPrecedes(winnerRunIndex, opponentRunIndex)) continue;
      runIndexByNode[nodeIndex] = winnerRunIndex;
      winnerRunIndex = opponentRunIndex;
    }
    runIndexByNode[0] = winnerRunIndex;
  }

  #buildSubtreeAndGetWinner(nodeIndex: number): number {
    const runCount = this.#runs.length;
    if (nodeIndex >= runCount) return nodeIndex - runCount;
    const [leftWinner, rightWinner] = [
      this.#buildSubtreeAndGetWinner(2 * nodeIndex),
      this.#buildSubtreeAndGetWinner(2 * nodeIndex + 1),
    ];
    const leftPrecedes = this.#runPrecedes(leftWinner, rightWinner);
    this.#runIndexByNode[nodeIndex] = leftPrecedes ? rightWinner : leftWinner;
    return leftPrecedes ? leftWinner : rightWinner;
  }

  #runPrecedes(a: number, b: number): boolean {
    const commonLengths = this.#commonLengths;
    const [commonLengthA, commonLengthB] = [commonLengths[a]!, commonLengths[b]!];
    return commonLengthA === commonLengthB
      ? commonLengthA === ENDED || this.#precedesByKeyAndRevision(a, b, commonLengthA)
      : commonLengthA > commonLengthB;
  }

  #precedesByKeyAndRevision(a: number, b: number, from: number): boolean {
    const [leftRun, rightRun] = [this.#runs[a]!, this.#runs[b]!];
    const { keyBytes: leftKey, keySize: leftSize } = leftRun;
    const { keyBytes: rightKey, keySize: rightSize } = rightRun;
    const shorterKeyLength = Math.min(leftSize, rightSize);
    const sharedLength = computeSharedPrefixLength(leftKey, rightKey, shorterKeyLength, from);
    let leftPrecedes: boolean;
    if (sharedLength < shorterKeyLength) leftPrecedes = leftKey[sharedLength]! < rightKey[sharedLength]!;
    else if (leftSize !== rightSize) leftPrecedes = leftSize < rightSize;
    else
      leftPrecedes =
        leftRun.main === rightRun.main ? leftRun.sub < rightRun.sub : leftRun.main < rightRun.main;
    this.#commonLengths[leftPrecedes ? b : a] = sharedLength;
    return leftPrecedes;
  }
}
