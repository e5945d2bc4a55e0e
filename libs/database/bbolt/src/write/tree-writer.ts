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
  private leafOffset = 0;
  private nextElementOffset = 0;
  private nextKeyOffset = 0;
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
    const isFirstRowOfLeaf = packer.placeRow(keyBytes, valueBytes);
    if (isFirstRowOfLeaf) {
      if (packer.leafPages * this.pageSize > BATCH_BYTES) {
        const oversizedRowBuffer = new Uint8Array(keyBytes + valueBytes);
        write(oversizedRowBuffer, 0);
        this.checkOrderAndRememberKey(oversizedRowBuffer, 0, keyBytes, isFirstRowOfLeaf);
        this.writeOversizedLeaf(
          oversizedRowBuffer.subarray(0, keyBytes),
          oversizedRowBuffer.subarray(keyBytes),
          flags,
        );
        this.isConsistent = true;
        return;
      }
      this.openLeaf(Math.max(packer.leafPages * this.pageSize, SHARED_LEAF_BYTES));
    }
    const { nextElementOffset, nextKeyOffset } = this;
    const rowEndOffset = nextKeyOffset + keyBytes + valueBytes;
    if (rowEndOffset > this.leafEnd) throw planMismatchError();
    const { buffer, view } = this.output;
    view.setUint32(nextElementOffset, flags, true);
    view.setUint32(nextElementOffset + 4, nextKeyOffset - nextElementOffset, true);
    view.setUint32(nextElementOffset + 8, keyBytes, true);
    view.setUint32(nextElementOffset + 12, valueBytes, true);
    write(buffer, nextKeyOffset);
    this.checkOrderAndRememberKey(buffer, nextKeyOffset, keyBytes, isFirstRowOfLeaf);
    this.nextElementOffset = nextElementOffset + LEAF_ELEMENT_BYTES;
    this.nextKeyOffset = rowEndOffset;
    this.isConsistent = true;
  }

  /** Checks that the key sorts after the previous key, and remembers it. */
  private checkOrderAndRememberKey(
    bytes: Uint8Array,
    at: number,
    keyBytes: number,
    isFirstRowOfLeaf: boolean,
  ): void {
    const { lastKey } = this;
    if (this.packer.rows > 1 && compareRanges(lastKey, 0, this.lastKeyBytes, bytes, at, at + keyBytes) >= 0) {
      throw outOfOrderError('The key of a row does not sort after the previous key.');
    }
    for (let i = 0; i < keyBytes; i++) lastKey[i] = bytes[at + i]!;
    this.lastKeyBytes = keyBytes;
    if (isFirstRowOfLeaf) this.packer.setFirstKeyOfLeaf(lastKey.slice(0, keyBytes));
  }

  /** @throws BoltError `bbolt.plan-mismatch` */
  finish(): void {
    const { packer, plan: plannedTreeLayout } = this;
    if (!this.isConsistent) throw planMismatchError();
    if (packer.rows === 0) this.openLeaf(this.pageSize);
    const rootPageId = packer.finishAndGetRootPageId();
    // Different rows can have the same fingerprint by chance, so also compare the page layout, on which the
    // file depends.
    if (
      rootPageId !== plannedTreeLayout.root ||
      packer.nextPage !== plannedTreeLayout.endPage ||
      packer.rows !== plannedTreeLayout.rows ||
      packer.fingerprint !== plannedTreeLayout.fingerprint
    ) {
      throw planMismatchError();
    }
  }

  onLeafClosed(rows: number): void {
    if (this.plan.leafRows[this.leaf] !== rows) throw planMismatchError();
    this.leaf++;
    if (this.leafEnd === 0) return;
    const { output, packer, leafOffset } = this;
    const leafEndOffset = leafOffset + packer.leafPages * this.pageSize;
    writePageHeader(output.view, leafOffset, {
      id: packer.leafId,
      flags: LEAF_PAGE,
      count: rows,
      pages: packer.leafPages,
    });
    output.buffer.fill(0, this.nextKeyOffset, leafEndOffset);
    output.unreserve(this.leafEnd - leafEndOffset);
  }

  onBranchClosed(id: number, children: readonly Child[], pages: number): void {
    const { output, pageSize } = this;
    const start = output.reserve(pages * pageSize);
    const page = output.buffer.subarray(start, start + pages * pageSize);
    page.fill(0);
    const view = toDataView(page);
    writePageHeader(view, 0, { id, flags: BRANCH_PAGE, count: children.length, pages });
    let elementOffset = PAGE_HEADER_BYTES;
    let keyOffset = PAGE_HEADER_BYTES + children.length * BRANCH_ELEMENT_BYTES;
    for (const { id: childId, key } of children) {
      view.setUint32(elementOffset, keyOffset - elementOffset, true);
      view.setUint32(elementOffset + 4, key!.length, true);
      writeU64(view, elementOffset + 8, childId);
      page.set(key!, keyOffset);
      elementOffset += BRANCH_ELEMENT_BYTES;
      keyOffset += key!.length;
    }
  }

  /**
   * Reserves space for a leaf of up to `bytes` bytes. The offset of the row data depends on the planned
   * number of rows.
   */
  private openLeaf(bytes: number): void {
    const plannedRowCount = this.plan.leafRows[this.leaf];
    if (plannedRowCount === undefined) throw planMismatchError();
    this.leafOffset = this.output.reserve(bytes);
    this.nextElementOffset = this.leafOffset + PAGE_HEADER_BYTES;
    this.nextKeyOffset = this.nextElementOffset + plannedRowCount * LEAF_ELEMENT_BYTES;
    this.leafEnd = this.leafOffset + bytes;
  }

  /**
   * Writes a leaf that is larger than the output buffer. Such a leaf has one row, which is streamed in
   * pieces.
   */
  private writeOversizedLeaf(key: Uint8Array, value: Uint8Array, flags: number): void {
    const { output, packer } = this;
    const pageAndElementHeader = new Uint8Array(PAGE_HEADER_BYTES + LEAF_ELEMENT_BYTES);
    const view = toDataView(pageAndElementHeader);
    writePageHeader(view, 0, { id: packer.leafId, flags: LEAF_PAGE, count: 1, pages: packer.leafPages });
    view.setUint32(PAGE_HEADER_BYTES, flags, true);
    view.setUint32(PAGE_HEADER_BYTES + 4, LEAF_ELEMENT_BYTES, true);
    view.setUint32(PAGE_HEADER_BYTES + 8, key.length, true);
    view.setUint32(PAGE_HEADER_BYTES + 12, value.length, true);
    output.append(pageAndElementHeader);
    output.append(key);
    output.append(value);
    output.writeZeros(
      packer.leafPages * this.pageSize - pageAndElementHeader.length - key.length - value.length,
    );
    this.leafEnd = 0;
  }
}

interface Header {
  readonly id: number;
  readonly flags: number;
  readonly count: number;
  readonly pages: number;
}

function writePageHeader(view: DataView, at: number, { id, flags, count, pages: pageCount }: Header): void {
  writeU64(view, at, id);
  view.setUint16(at + 8, flags, true);
  view.setUint16(at + 10, count, true);
  view.setUint32(at + 12, pageCount - 1, true);
}

export function planMismatchError(): BoltError {
  return new BoltError('bbolt.plan-mismatch', 'The written rows differ from the planned rows.', {
    advice: 'Discard the output, and pass the same rows to the planner and the writer.',
  });
}
