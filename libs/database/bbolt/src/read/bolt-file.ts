import { damagedFileError } from '../bolt-error.ts';
import { META_AREA_BYTES, readNewestValidMeta, type BoltMeta } from '../format/meta.ts';
import { openBucket, type BoltBucket } from './bolt-bucket.ts';
import { type ByteSource } from './byte-source.ts';
import { PageClaims } from './page-ownership.ts';
import { PageReader } from './page-reader.ts';
import { walkLeaves } from './walk-leaves.ts';

const TREE_OF_BUCKETS = 1;

/**
 * A bbolt file that is read page by page. Pages are validated when they are read, so damage in a page that is
 * never visited is not detected. The file may have any length, as long as it contains every page that is
 * needed.
 */
export class BoltFile {
  readonly meta: BoltMeta;
  private readonly reader: PageReader;
  private readonly claims = new PageClaims();

  private constructor(source: ByteSource, meta: BoltMeta) {
    this.meta = meta;
    this.reader = new PageReader(source, meta);
  }

  /** @throws BoltError the same errors as {@link readNewestValidMeta} */
  static open(source: ByteSource): BoltFile {
    return new BoltFile(source, readNewestValidMeta(source.read(0, Math.min(source.size, META_AREA_BYTES))));
  }

  /**
   * Iterates over the top-level buckets in name order. A bucket stays usable after the iteration advances.
   * @throws BoltError any of the codes of a damaged file
   */
  *buckets(): Generator<BoltBucket, void, undefined> {
    let treeNumber = TREE_OF_BUCKETS;
    const leaves = walkLeaves(this.reader, this.claims.startWalk(TREE_OF_BUCKETS), this.meta.root);
    for (const { id, position: leafFileOffset, page } of leaves) {
      // Open all buckets of the page first, because the caller's reads between two buckets invalidate the
      // page's bytes.
      const buckets: BoltBucket[] = [];
      for (let i = 0; i < page!.count; i++) {
        if (!page!.isBucket(i)) {
          throw damagedFileError('bbolt.bucket', 'The list of top-level buckets contains a plain row.', {
            page: id,
            row: i,
          });
        }
        const entry = { bytes: page!.value(i), position: leafFileOffset + page!.keyEnd(i) };
        buckets.push(openBucket(this.reader, this.claims, ++treeNumber, page!.key(i), entry));
      }
      yield* buckets;
    }
  }
}
