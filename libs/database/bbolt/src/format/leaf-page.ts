import { damagedFileError } from '../bolt-error.ts';
import { compareRanges, toDataView } from './bytes.ts';
import { BUCKET_ELEMENT, LEAF_ELEMENT_BYTES, LEAF_PAGE, MAX_KEY_BYTES, PAGE_HEADER_BYTES } from './layout.ts';
import { readPageHeader, requireNoUnusedOverflowPage, requirePageIdAndType } from './page-header.ts';

/**
 * The rows of one leaf page, as offsets into its bytes. `parse` validates the page once, and nothing is
 * allocated per row. A LeafPage does not copy the bytes, so it is valid only while they are.
 */
export class LeafPage {
  readonly bytes: Uint8Array;
  /** The number of rows on the page. It can be 0 if this is the only leaf of its tree. */
  readonly count: number;
  /** True if the value of at least one row is a bucket. */
  readonly hasBuckets: boolean;
  private readonly view: DataView;

  private constructor(bytes: Uint8Array, count: number, hasBuckets: boolean, view: DataView) {
    this.bytes = bytes;
    this.count = count;
    this.hasBuckets = hasBuckets;
    this.view = view;
  }

  /**
   * Checks that the keys are in ascending order, and that every row is inside the page and directly follows
   * the previous row, which is how every version of bbolt writes them.
   * @param bytes the page with its overflow pages, (1 + overflow) × page size long, or exactly the bytes of
   * an inline page
   * @param expectedId the page's id, or undefined for an inline page, whose header has no meaningful id
   * @throws BoltError `bbolt.page-header`, `bbolt.page-type`, `bbolt.page-count`, `bbolt.page-overflow`,
   * `bbolt.element`, `bbolt.key-order`, `bbolt.truncated`
   */
  static parse(bytes: Uint8Array, expectedId: number | undefined): LeafPage {
    const header = readPageHeader(bytes, 0);
    requirePageIdAndType(header, LEAF_PAGE, expectedId);
    const { count } = header;
    let usedEndOffset = PAGE_HEADER_BYTES + count * LEAF_ELEMENT_BYTES;
    if (usedEndOffset > bytes.length) {
      throw damagedFileError('bbolt.page-count', `Page ${header.id} is too short for its ${count} rows.`, {
        page: header.id,
      });
    }
    const view = toDataView(bytes);
    let combinedFlags = 0;
    let previousKeyOffset = 0;
    let previousKeyEnd = 0;
    for (
      let rowIndex = 0, elementOffset = PAGE_HEADER_BYTES;
      rowIndex < count;
      rowIndex++, elementOffset += LEAF_ELEMENT_BYTES
    ) {
      const keyOffset = elementOffset + view.getUint32(elementOffset + 4, true);
      const keyLength = view.getUint32(elementOffset + 8, true);
      const keyEnd = keyOffset + keyLength;
      if (keyOffset !== usedEndOffset || keyLength === 0 || keyLength > MAX_KEY_BYTES)
        throw invalidRowError(header.id, rowIndex);
      usedEndOffset = keyEnd + view.getUint32(elementOffset + 12, true);
      if (usedEndOffset > bytes.length) throw invalidRowError(header.id, rowIndex);
      if (
        rowIndex > 0 &&
        compareRanges(bytes, previousKeyOffset, previousKeyEnd, bytes, keyOffset, keyEnd) >= 0
      ) {
        throw damagedFileError(
          'bbolt.key-order',
          `The keys on page ${header.id} are not in ascending order.`,
          {
            page: header.id,
            row: rowIndex,
          },
        );
      }
      combinedFlags |= view.getUint32(elementOffset, true);
      previousKeyOffset = keyOffset;
      previousKeyEnd = keyEnd;
    }
    if ((combinedFlags & ~BUCKET_ELEMENT) !== 0) {
      throw damagedFileError('bbolt.element', `Page ${header.id} has rows with unknown flags.`, {
        page: header.id,
      });
    }
    requireNoUnusedOverflowPage(header, bytes.length, usedEndOffset, expectedId === undefined);
    return new LeafPage(bytes, count, combinedFlags !== 0, view);
  }

  /** Where row `i`'s key begins in `bytes`. */
  keyStart(i: number): number {
    const elementOffset = PAGE_HEADER_BYTES + i * LEAF_ELEMENT_BYTES;
    return elementOffset + this.view.getUint32(elementOffset + 4, true);
  }

  /** Where row `i`'s key ends and its value begins. */
  keyEnd(i: number): number {
    const elementOffset = PAGE_HEADER_BYTES + i * LEAF_ELEMENT_BYTES;
    return (
      elementOffset +
      this.view.getUint32(elementOffset + 4, true) +
      this.view.getUint32(elementOffset + 8, true)
    );
  }

  valueEnd(i: number): number {
    return this.keyEnd(i) + this.view.getUint32(PAGE_HEADER_BYTES + i * LEAF_ELEMENT_BYTES + 12, true);
  }

  isBucket(i: number): boolean {
    return this.view.getUint32(PAGE_HEADER_BYTES + i * LEAF_ELEMENT_BYTES, true) === BUCKET_ELEMENT;
  }

  /** A view of row `i`'s key. */
  key(i: number): Uint8Array {
    return this.bytes.subarray(this.keyStart(i), this.keyEnd(i));
  }

  /** A view of row `i`'s value. */
  value(i: number): Uint8Array {
    return this.bytes.subarray(this.keyEnd(i), this.valueEnd(i));
  }
}

function invalidRowError(page: number, row: number): Error {
  return damagedFileError('bbolt.element', `Row ${row} of page ${page} has an invalid offset or size.`, {
    page,
    row,
  });
}
