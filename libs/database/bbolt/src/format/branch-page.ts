import { damagedFileError } from '../bolt-error.ts';
import { compareRanges, readU64, toDataView } from './bytes.ts';
import { BRANCH_ELEMENT_BYTES, BRANCH_PAGE, MAX_KEY_BYTES, PAGE_HEADER_BYTES } from './layout.ts';
import { readPageHeader, requireNoUnusedOverflowPage, requirePageIdAndType } from './page-header.ts';

/**
 * The children of a branch page, in key order. The keys are copies, so they stay valid while the pages below
 * are read.
 */
export interface BranchPage {
  readonly ids: readonly number[];
  /** The lowest key that child `i` may hold. */
  readonly keys: readonly Uint8Array[];
}

/**
 * @param bytes the page with its overflow pages; they are copied
 * @throws BoltError `bbolt.page-header`, `bbolt.page-type`, `bbolt.page-count`, `bbolt.page-overflow`,
 *   `bbolt.element`, `bbolt.key-order`, `bbolt.truncated`
 */
export function parseBranchPage(bytes: Uint8Array, expectedId: number): BranchPage {
  const header = readPageHeader(bytes, 0);
  requirePageIdAndType(header, BRANCH_PAGE, expectedId);
  const { id: pageId, count: childCount } = header;
  let usedEndOffset = PAGE_HEADER_BYTES + childCount * BRANCH_ELEMENT_BYTES;
  if (childCount === 0 || usedEndOffset > bytes.length) {
    throw damagedFileError('bbolt.page-count', `Branch page ${pageId} cannot have ${childCount} children.`, {
      page: pageId,
      count: childCount,
    });
  }
  const pageBytesCopy = new Uint8Array(bytes);
  const view = toDataView(pageBytesCopy);
  const childPageIds: number[] = [];
  const keys: Uint8Array[] = [];
  let previousKeyStart = 0;
  for (
    let childIndex = 0, elementOffset = PAGE_HEADER_BYTES;
    childIndex < childCount;
    childIndex++, elementOffset += BRANCH_ELEMENT_BYTES
  ) {
    const keyStart = elementOffset + view.getUint32(elementOffset, true);
    const keyLength = view.getUint32(elementOffset + 4, true);
    const keyEnd = keyStart + keyLength;
    if (
      keyStart !== usedEndOffset ||
      keyLength === 0 ||
      keyLength > MAX_KEY_BYTES ||
      keyEnd > pageBytesCopy.length
    ) {
      throw damagedFileError(
        'bbolt.element',
        `Child ${childIndex} of branch page ${pageId} has an invalid offset or size.`,
        {
          page: pageId,
          child: childIndex,
        },
      );
    }
    if (
      childIndex > 0 &&
      compareRanges(pageBytesCopy, previousKeyStart, usedEndOffset, pageBytesCopy, keyStart, keyEnd) >= 0
    ) {
      throw damagedFileError(
        'bbolt.key-order',
        `The keys on branch page ${pageId} are not in ascending order.`,
        { page: pageId, child: childIndex },
      );
    }
    childPageIds.push(readU64(view, elementOffset + 8));
    keys.push(pageBytesCopy.subarray(keyStart, keyEnd));
    previousKeyStart = keyStart;
    usedEndOffset = keyEnd;
  }
  requireNoUnusedOverflowPage(header, pageBytesCopy.length, usedEndOffset, false);
  return { ids: childPageIds, keys };
}
