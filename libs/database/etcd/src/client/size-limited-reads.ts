import { mapConcurrentlyInOrder } from '@etcd-kloset/timing';
import { EtcdError, type EtcdErrorCode } from './etcd-error.ts';
import { type KeyQuery, type StoredKey } from './key-value-types.ts';
import { type Session } from './auth-session.ts';
import { TXN } from './wire/key-messages.ts';

/** etcd's default limit on the operations in one transaction (--max-txn-ops). */
const MAX_TXN_OPS = 128;
/** The number of concurrent read transactions. Each response is limited to 16 MiB. */
const READS_AT_ONCE = 3;
const SIZE_LIMIT_CODES: readonly EtcdErrorCode[] = ['etcd.too-much', 'etcd.request-too-large'];

/** Reads keys in transactions, and halves a batch whose request or response is too large. */
export async function* readKeysInBatches(
  session: Session,
  keys: readonly Uint8Array[],
  revision: bigint,
): AsyncGenerator<readonly StoredKey[], void, undefined> {
  const keyBatches = Array.from({ length: Math.ceil(keys.length / MAX_TXN_OPS) }, (_, part) =>
    keys.slice(part * MAX_TXN_OPS, (part + 1) * MAX_TXN_OPS),
  );
  const readKeyBatch = (part: readonly Uint8Array[]) => readBatchUnlessTooLarge(session, part, revision);
  for await (const { item: keyBatch, result: storedKeys } of mapConcurrentlyInOrder(
    keyBatches,
    READS_AT_ONCE,
    readKeyBatch,
  )) {
    if (storedKeys !== undefined) yield storedKeys;
    else {
      const halfCount = keyBatch.length >> 1;
      yield* readKeysInBatches(session, keyBatch.slice(0, halfCount), revision);
      yield* readKeysInBatches(session, keyBatch.slice(halfCount), revision);
    }
  }
}

/** @returns undefined if the keys do not fit into one request or response */
async function readBatchUnlessTooLarge(
  session: Session,
  keys: readonly Uint8Array[],
  revision: bigint,
): Promise<readonly StoredKey[] | undefined> {
  const request = { conditions: [], writes: [], reads: keys.map((key) => ({ key, revision })) };
  try {
    const { found: foundKeys } = await session.callAnyEndpoint('read keys', TXN, request, {
      requireLeader: true,
    });
    return foundKeys.filter((key) => key !== undefined);
  } catch (error) {
    if (!(error instanceof EtcdError) || !SIZE_LIMIT_CODES.includes(error.code) || keys.length === 1)
      throw error;
    return undefined;
  }
}

export type PageQuery = KeyQuery & { readonly limit: number };

/** Reads a page, and lowers its limit until the response fits. */
export async function readPageWithShrinkingLimit<Page>(
  query: PageQuery,
  read: (query: PageQuery) => Promise<Page>,
): Promise<Page> {
  for (let { limit } = query; ; limit = limit >> 2 || 1) {
    try {
      return await read({ ...query, limit });
    } catch (error) {
      if (!(error instanceof EtcdError) || error.code !== 'etcd.too-much' || limit === 1) throw error;
    }
  }
}
