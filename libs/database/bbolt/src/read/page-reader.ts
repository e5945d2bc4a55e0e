import { damagedFileError } from '../bolt-error.ts';
import {
  BRANCH_PAGE,
  FIRST_TREE_PAGE,
  LEAF_PAGE,
  MAX_BRANCH_BYTES,
  MAX_LEAF_BYTES,
} from '../format/layout.ts';
import { type BoltMeta } from '../format/meta.ts';
import { readPageHeader } from '../format/page-header.ts';
import { type ByteSource } from './byte-source.ts';

interface PageExtent {
  readonly id: number;
  readonly kind: 'leaf' | 'branch';
  readonly overflow: number;
}

/** Reads pages by id, and rejects invalid ids and headers. */
export class PageReader {
  readonly pageSize: number;
  /** The number of reads so far. When it changes, the bytes from earlier reads are no longer valid. */
  reads = 0;
  private readonly source: ByteSource;
  private readonly highWater: number;

  constructor(source: ByteSource, meta: BoltMeta) {
    this.source = source;
    this.pageSize = meta.pageSize;
    this.highWater = meta.highWater;
  }

  /** @throws BoltError `bbolt.page-id`, `bbolt.page-header`, `bbolt.page-type`, `bbolt.page-overflow`, `bbolt.truncated` */
  readPageKindAndOverflow(id: number): PageExtent {
    this.requirePagesInRange(id, 0);
    const { id: storedId, flags, overflow } = readPageHeader(this.read(id, 0), 0);
    if (storedId !== id) {
      throw damagedFileError('bbolt.page-header', `Page ${id} has the wrong id ${storedId} in its header.`, {
        page: id,
      });
    }
    if (flags !== LEAF_PAGE && flags !== BRANCH_PAGE) {
      throw damagedFileError(
        'bbolt.page-type',
        `Page ${id} is neither a leaf nor a branch (type 0x${flags.toString(16)}).`,
        {
          page: id,
          flags,
        },
      );
    }
    const kind = flags === LEAF_PAGE ? 'leaf' : 'branch';
    this.requirePagesInRange(id, overflow);
    if ((1 + overflow) * this.pageSize > (kind === 'leaf' ? MAX_LEAF_BYTES : MAX_BRANCH_BYTES)) {
      throw damagedFileError(
        'bbolt.page-overflow',
        `Page ${id} spans ${1 + overflow} pages, which is more than is supported.`,
        {
          page: id,
          overflow,
        },
      );
    }
    return { id, kind, overflow };
  }

  /** Reads a page with its overflow pages. The bytes are valid until the next read. */
  read(id: number, overflow: number): Uint8Array {
    this.reads++;
    return this.source.read(id * this.pageSize, (1 + overflow) * this.pageSize);
  }

  /** @throws BoltError `bbolt.page-id`, `bbolt.truncated` */
  requirePagesInRange(id: number, overflow: number): void {
    if (id < FIRST_TREE_PAGE || id + overflow >= this.highWater) {
      throw damagedFileError(
        'bbolt.page-id',
        `Page ${id} is out of range: the file has ${this.highWater} pages.`,
        {
          page: id,
          overflow,
          highWater: this.highWater,
        },
      );
    }
    if ((id + overflow + 1) * this.pageSize > this.source.size) {
      throw damagedFileError(
        'bbolt.truncated',
        `The file ends before page ${id + overflow}, which it needs.`,
        {
          page: id,
          overflow,
          size: this.source.size,
        },
      );
    }
  }
}
