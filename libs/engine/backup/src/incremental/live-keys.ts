import { type EtcdClient, type KeyPage, readRangeInPages, type StoredKey } from '@etcd-kloset/etcd';
import {
  computeEncodedKeyValueSize,
  REVISION_KEY_SIZE,
  writeKeyValue,
  writeRevisionKey,
} from '@etcd-kloset/mvcc';

/** Each page costs a member more than its keys, so a few large pages are fastest. */
const PAGE_KEYS = 10_000;
/**
 * Limits the size of a page including its values, because the member loads the values into memory even though it does
 * not send them.
 */
const PAGE_BYTES = 64 * 1024 * 1024;

/**
 * Lists the keys of a cluster at one revision, without values, page by page.
 * @param rowBytes the average size of a row
 */
export async function* listLiveKeys(
  client: Pick<EtcdClient, 'readKeysOnlyPage'>,
  revision: number,
  rowBytes: number,
  signal: AbortSignal | undefined,
): AsyncGenerator<KeyPage> {
  const limit = Math.max(1, Math.min(PAGE_KEYS, Math.floor(PAGE_BYTES / rowBytes)));
  for await (const page of readRangeInPages({}, (range) =>
    client.readKeysOnlyPage({ ...range, revision: BigInt(revision), limit }),
  )) {
    signal?.throwIfAborted();
    if (page.count > 0) yield page;
  }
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
