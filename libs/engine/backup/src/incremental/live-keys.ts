import { type EtcdClient, type KeyPage, type StoredKey } from '@etcd-kloset/etcd';
import {
  computeEncodedKeyValueSize,
  REVISION_KEY_SIZE,
  writeKeyValue,
  writeRevisionKey,
} from '@etcd-kloset/mvcc';
import {
  continueAfterFullPage,
  continueAfterShortPage,
  FIRST_PAGE_RANGE,
  type PageRange,
} from './page-ranges.ts';

/** Each page costs a member more than its keys, so a few large pages are fastest. */
const PAGE_KEYS = 10_000;
/**
 * Limits the size of a page including its values, because the member loads the values into memory even though it does
 * not send them.
 */
const PAGE_BYTES = 64 * 1024 * 1024;

/**
 * Lists the keys of a cluster at one revision, without values, page by page. The next page is prefetched.
 * @param rowBytes the average size of a row
 */
export async function* listLiveKeys(
  client: Pick<EtcdClient, 'readKeysOnlyPage'>,
  revision: number,
  rowBytes: number,
  signal: AbortSignal | undefined,
): AsyncGenerator<KeyPage> {
  const keysPerPage = Math.max(1, Math.min(PAGE_KEYS, Math.floor(PAGE_BYTES / rowBytes)));
  const requestPage = (range: PageRange) => {
    const { key, rangeEnd } = range;
    const pagePromise = client.readKeysOnlyPage({
      key,
      rangeEnd,
      revision: BigInt(revision),
      limit: keysPerPage,
    });
    // Avoid an unhandled rejection, because the prefetched page is never awaited if the consumer stops early.
    pagePromise.catch(() => undefined);
    return { range, pagePromise };
  };
  for (
    let request: ReturnType<typeof requestPage> | undefined = requestPage(FIRST_PAGE_RANGE);
    request !== undefined;
  ) {
    signal?.throwIfAborted();
    const page: KeyPage = await request.pagePromise;
    const nextRange: PageRange | undefined = page.more
      ? continueAfterFullPage(getKeyAtIndex(page, 0), getKeyAtIndex(page, page.count - 1))
      : continueAfterShortPage(request.range);
    request = nextRange && requestPage(nextRange);
    if (page.count > 0) yield page;
  }
}

/** Returns a key of the page, without copying. */
export function getKeyAtIndex({ bytes, places: keyOffsets }: KeyPage, i: number): Uint8Array {
  return bytes.subarray(keyOffsets[i * 2], keyOffsets[i * 2 + 1]);
}

/** Encodes a key as the row that etcd stores in its database. */
export function encodeKeyAsRow(
  { key, createRevision, modRevision, version, lease, value }: StoredKey,
  sub: number,
): { readonly key: Uint8Array; readonly value: Uint8Array } {
  const numericFields = {
    createRevision: Number(createRevision),
    modRevision: Number(modRevision),
    version: Number(version),
    lease,
  };
  const revisionKey = Buffer.alloc(REVISION_KEY_SIZE);
  writeRevisionKey(revisionKey, 0, numericFields.modRevision, sub, false);
  const rowValue = Buffer.alloc(computeEncodedKeyValueSize(numericFields, key.length, value.length));
  writeKeyValue(rowValue, 0, key, numericFields, value);
  return { key: revisionKey, value: rowValue };
}
