/**
 * Constants of the bbolt file format, version 2.
 * Sources: bbolt `internal/common/page.go`, `meta.go`, `bucket.go`, `types.go`. bbolt writes in the machine's
 * byte order. This library supports only little-endian files, which is what etcd's main platforms write.
 */

/** id u64, flags u16, count u16, overflow u32. */
export const PAGE_HEADER_BYTES = 16;
/** flags u32, pos u32, ksize u32, vsize u32. `pos` counts from the element's own first byte. */
export const LEAF_ELEMENT_BYTES = 16;
/** pos u32, ksize u32, pgid u64. */
export const BRANCH_ELEMENT_BYTES = 16;
/** root pgid u64, sequence u64; an inline page follows when the root is 0. */
export const BUCKET_HEADER_BYTES = 16;

export const BRANCH_PAGE = 0x01;
export const LEAF_PAGE = 0x02;
export const META_PAGE = 0x04;

/** The flag of a leaf element whose value is a bucket. */
export const BUCKET_ELEMENT = 0x01;

/** Pages 0 and 1 are the meta pages. */
export const FIRST_TREE_PAGE = 2;

/**
 * bbolt uses the machine's page size, which is 4, 8, 16 or 64 KiB in practice. When it has to guess the size,
 * it starts at 1 KiB.
 */
export const MIN_PAGE_BYTES = 1024;
export const MAX_PAGE_BYTES = 64 * 1024;

/** bbolt's `MaxKeySize`; a key has at least one byte. */
export const MAX_KEY_BYTES = 32768;

/**
 * The maximum size of a leaf, including its overflow pages, that this library reads or writes. bbolt allows
 * values of 2 GiB, but etcd limits requests to 1.5 MiB by default. A leaf is read into memory as a whole, so
 * the limit keeps a damaged header from exhausting memory.
 */
export const MAX_LEAF_BYTES = 256 * 1024 * 1024;

/**
 * The maximum size of a branch. A branch that overflows its page holds at most five keys, so this limit is
 * generous.
 */
export const MAX_BRANCH_BYTES = 1024 * 1024;

/** Every branch has at least two children, so even a tree of 2^53 pages is not deeper than this. */
export const MAX_DEPTH = 56;

export function isValidPageSize(bytes: number): boolean {
  return bytes >= MIN_PAGE_BYTES && bytes <= MAX_PAGE_BYTES && (bytes & (bytes - 1)) === 0;
}
