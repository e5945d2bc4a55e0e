import { BoltError } from '../bolt-error.ts';
import { compareRanges, toDataView, writeU64 } from '../format/bytes.ts';
import {
  BRANCH_ELEMENT_BYTES,
  BRANCH_PAGE,
  LEAF_ELEMENT_BYTES,
  LEAF_PAGE,
  MAX_KEY_BYTES,
  PAGE_HEADER_BYTES,
} from '../format/layout.ts';
import { type PlannedTree } from './page-layout-planner.ts';
import { type Child } from './branch-levels.ts';
import { type PageOutput } from './page-output.ts';
import { BATCH_BYTES, SHARED_LEAF_BYTES, TreePacker, type PackedPages } from './tree-packer.ts';
import { outOfOrderError } from './write-checks.ts';

/** Writes a row's key, then its value, at an offset of `output`. */
export type WriteRow = (output: Uint8Array, at: number) => void;

/** Writes the pages of one tree as its rows arrive. */
export class TreeWriter implements PackedPages {
  private readonly pageSize: number;
  private readonly plan: PlannedTree;
  private readonly output: PageOutput;
  private readonly packer: TreePacker;
  private readonly lastKey = new Uint8Array(MAX_KEY_BYTES);
  private lastKeyBytes = 0;
  private leaf = 0;
  /**
   * Offsets into the output buffer: the start of the leaf, its next element, its next key, and the end of its
   * reserved space.
   */
  private leafAt = 0;
  private elementAt = 0;
  private dataAt = 0;
  private leafEnd = 0;
  /**
   * False while a row is being written, and after writing it has failed. The space reserved for that row then
   * holds no valid data.
   */
  private isConsistent = true;

  constructor(pageSize: number, plan: PlannedTree, output: PageOutput) {
    this.pageSize = pageSize;
    this.plan = plan;
    this.output = output;
    this.packer = new TreePacker(pageSize, plan.firstPage, this);
  }

  /** @throws BoltError `bbolt.write-order`, `bbolt.plan-mismatch` */
  writeRow(key: Uint8Array, value: Uint8Array, flags: number): void {
    this.writeRowInPlace(key.length, value.length, flags, (output, at) => {
      output.set(key, at);
      output.set(value, at + key.length);
    });
  }

  /** @throws BoltError `bbolt.write-order`, `bbolt.plan-mismatch`, and any error from `write` */
  writeRowInPlace(keyBytes: number, valueBytes: number, flags: number, write: WriteRow): void {
    const { packer } = this;
    if (keyBytes > MAX_KEY_BYTES) throw planMismatchError();
    this.isConsistent = false;
    const isFirstRowOfLeaf = packer.add(keyBytes, valueBytes);
    if (isFirstRowOfLeaf) {
      if (packer.leafPages * this.pageSize > BATCH_BYTES) {
        const row = new Uint8Array(keyBytes + valueBytes);
        write(row, 0);
        this.checkKeyOrder(row, 0, keyBytes, isFirstRowOfLeaf);
        this.writeLongLeaf(row.subarray(0, keyBytes), row.subarray(keyBytes), flags);
        this.isConsistent = true;
        return;
      }
      this.openLeaf(Math.max(packer.leafPages * this.pageSize, SHARED_LEAF_BYTES));
    }
    const { elementAt, dataAt } = this;
    const end = dataAt + keyBytes + valueBytes;
    if (end > this.leafEnd) throw planMismatchError();
    const { buffer, view } = this.output;
    view.setUint32(elementAt, flags, true);
    view.setUint32(elementAt + 4, dataAt - elementAt, true);
    view.setUint32(elementAt + 8, keyBytes, true);
    view.setUint32(elementAt + 12, valueBytes, true);
    write(buffer, dataAt);
    this.checkKeyOrder(buffer, dataAt, keyBytes, isFirstRowOfLeaf);
    this.elementAt = elementAt + LEAF_ELEMENT_BYTES;
    this.dataAt = end;
    this.isConsistent = true;
  }

  /** Checks that the key sorts after the previous key, and remembers it. */
  private checkKeyOrder(bytes: Uint8Array, at: number, keyBytes: number, isFirstRowOfLeaf: boolean): void {
    const { lastKey } = this;
    if (this.packer.rows > 1 && compareRanges(lastKey, 0, this.lastKeyBytes, bytes, at, at + keyBytes) >= 0) {
      throw outOfOrderError('The key of a row does not sort after the previous key.');
    }
    for (let i = 0; i < keyBytes; i++) lastKey[i] = bytes[at + i]!;
    this.lastKeyBytes = keyBytes;
    if (isFirstRowOfLeaf) this.packer.keepFirstKey(lastKey.slice(0, keyBytes));
  }

  /** @throws BoltError `bbolt.plan-mismatch` */
  finish(): void {
    const { packer, plan } = this;
    if (!this.isConsistent) throw planMismatchError();
    if (packer.rows === 0) this.openLeaf(this.pageSize);
    const root = packer.finish();
    // Different rows can have the same fingerprint by chance, so also compare the page layout, on which the
    // file depends.
    if (
      root !== plan.root ||
      packer.nextPage !== plan.endPage ||
      packer.rows !== plan.rows ||
      packer.fingerprint !== plan.fingerprint
    ) {
      throw planMismatchError();
    }
  }

  onLeafClosed(rows: number): void {
    if (this.plan.leafRows[this.leaf] !== rows) throw planMismatchError();
    this.leaf++;
    if (this.leafEnd === 0) return;
    const { output, packer, leafAt } = this;
    const end = leafAt + packer.leafPages * this.pageSize;
    writeHeader(output.view, leafAt, {
      id: packer.leafId,
      flags: LEAF_PAGE,
      count: rows,
      pages: packer.leafPages,
    });
    output.buffer.fill(0, this.dataAt, end);
    output.unreserve(this.leafEnd - end);
  }

  onBranchClosed(id: number, children: readonly Child[], pages: number): void {
    const { output, pageSize } = this;
    const start = output.reserve(pages * pageSize);
    const page = output.buffer.subarray(start, start + pages * pageSize);
    page.fill(0);
    const view = toDataView(page);
    writeHeader(view, 0, { id, flags: BRANCH_PAGE, count: children.length, pages });
    let elementAt = PAGE_HEADER_BYTES;
    let keyAt = PAGE_HEADER_BYTES + children.length * BRANCH_ELEMENT_BYTES;
    for (const { id: childId, key } of children) {
      view.setUint32(elementAt, keyAt - elementAt, true);
      view.setUint32(elementAt + 4, key!.length, true);
      writeU64(view, elementAt + 8, childId);
      page.set(key!, keyAt);
      elementAt += BRANCH_ELEMENT_BYTES;
      keyAt += key!.length;
    }
  }

  /**
   * Reserves space for a leaf of up to `bytes` bytes. The offset of the row data depends on the planned
   * number of rows.
   */
  private openLeaf(bytes: number): void {
    const rows = this.plan.leafRows[this.leaf];
    if (rows === undefined) throw planMismatchError();
    this.leafAt = this.output.reserve(bytes);
    this.elementAt = this.leafAt + PAGE_HEADER_BYTES;
    this.dataAt = this.elementAt + rows * LEAF_ELEMENT_BYTES;
    this.leafEnd = this.leafAt + bytes;
  }

  /**
   * Writes a leaf that is larger than the output buffer. Such a leaf has one row, which is streamed in
   * pieces.
   */
  private writeLongLeaf(key: Uint8Array, value: Uint8Array, flags: number): void {
    const { output, packer } = this;
    const head = new Uint8Array(PAGE_HEADER_BYTES + LEAF_ELEMENT_BYTES);
    const view = toDataView(head);
    writeHeader(view, 0, { id: packer.leafId, flags: LEAF_PAGE, count: 1, pages: packer.leafPages });
    view.setUint32(PAGE_HEADER_BYTES, flags, true);
    view.setUint32(PAGE_HEADER_BYTES + 4, LEAF_ELEMENT_BYTES, true);
    view.setUint32(PAGE_HEADER_BYTES + 8, key.length, true);
    view.setUint32(PAGE_HEADER_BYTES + 12, value.length, true);
    output.append(head);
    output.append(key);
    output.append(value);
    output.writeZeros(packer.leafPages * this.pageSize - head.length - key.length - value.length);
    this.leafEnd = 0;
  }
}

interface Header {
  readonly id: number;
  readonly flags: number;
  readonly count: number;
  readonly pages: number;
}

function writeHeader(view: DataView, at: number, { id, flags, count, pages }: Header): void {
  writeU64(view, at, id);
  view.setUint16(at + 8, flags, true);
  view.setUint16(at + 10, count, true);
  view.setUint32(at + 12, pages - 1, true);
}

export function planMismatchError(): BoltError {
  return new BoltError('bbolt.plan-mismatch', 'The written rows differ from the planned rows.', {
    advice: 'Discard the output, and pass the same rows to the planner and the writer.',
  });
}
