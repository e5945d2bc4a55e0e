import { setTimeout as sleep } from 'node:timers/promises';
import { type EtcdClient, EtcdError, type KeyWrite, type StoredKey } from '@etcd-kloset/etcd';
import { LEASE_SECONDS } from '@etcd-kloset/restore';
import type { KeyView } from '../keys/key-view.ts';
import { type KeyPair } from './plan-write-back.ts';

export type WriteOutcome =
  | 'written'
  /** Another client wrote the key after the plan was made, so it was skipped. */
  | 'changed'
  /** The request exceeds the members' size limit. */
  | 'too large'
  /** etcd did not respond, so the key may or may not have been written. */
  | 'not known';

export interface WriteBackOptions {
  /** The TTLs in seconds, by lease id, for restoring keys with their leases. By default keys get no lease, also if they have one now. */
  readonly leases?: ReadonlyMap<bigint, number> | undefined;
  /** Called as soon as each transaction has ended, even if a later one fails. */
  readonly onOutcome: (pairs: readonly KeyPair[], outcome: WriteOutcome) => void;
  /** Checked between transactions. A transaction in progress is always completed. */
  readonly signal?: AbortSignal | undefined;
}

/** etcd's default for `--max-txn-ops`. */
const MAX_TXN_KEYS = 128;

/** Leaves a margin below etcd's request limit of 1.5 MiB, which includes keys and conditions. */
const MAX_TXN_BYTES = 1024 * 1024;

/** How many bytes of values are in memory at a time. */
const PORTION_BYTES = 64 * 1024 * 1024;

interface Write {
  readonly pair: KeyPair;
  readonly value: Uint8Array | undefined;
}

/**
 * Writes keys from a backup to a live cluster, batching adjacent keys into transactions. Each transaction is
 * conditional on the revisions in the plan, so it never overwrites another client's write. An expired lease
 * is granted again with the same id, so a client that still renews it keeps its keys.
 *
 * @param client must not have a signal that could abort a transaction in progress
 */
export async function writeBack(
  client: EtcdClient,
  snapshotView: KeyView,
  pairs: readonly KeyPair[],
  options: WriteBackOptions,
): Promise<void> {
  for (const pairBatch of splitIntoBatches(pairs, PORTION_BYTES, Infinity, estimateRequestBytes)) {
    const backupValuesByKey = new Map<string, Uint8Array>();
    const backedUpEntries = pairBatch.flatMap((pair) => pair.backupEntry ?? []);
    // Copy each value, so that a small value does not keep its whole chunk in memory.
    const rememberValue = (at: number, value: Uint8Array): void =>
      void backupValuesByKey.set(backedUpEntries[at]!.latin1Key, Buffer.from(value));
    await snapshotView.readValues(backedUpEntries, rememberValue, options.signal);
    const writes = pairBatch.map((pair): Write => ({ pair, value: backupValuesByKey.get(pair.latin1Key) }));
    for (const transactionWrites of splitIntoBatches(writes, MAX_TXN_BYTES, MAX_TXN_KEYS, ({ pair }) =>
      estimateRequestBytes(pair),
    )) {
      options.signal?.throwIfAborted();
      await writeKeysInTransaction(client, transactionWrites, options);
    }
  }
}

function* splitIntoBatches<T>(
  items: readonly T[],
  maxBytes: number,
  maxItems: number,
  bytesOf: (item: T) => number,
): Generator<readonly T[]> {
  let batch: T[] = [];
  let batchSizeBytes = 0;
  for (const item of items) {
    const itemBytes = bytesOf(item);
    if (batch.length > 0 && (batchSizeBytes + itemBytes > maxBytes || batch.length >= maxItems)) {
      yield batch;
      batch = [];
      batchSizeBytes = 0;
    }
    batch.push(item);
    batchSizeBytes += itemBytes;
  }
  if (batch.length > 0) yield batch;
}

/**
 * The key appears three times: in the condition, in the write, and in the read that runs if the condition
 * fails.
 */
function estimateRequestBytes({ latin1Key, backupEntry }: KeyPair): number {
  return 3 * latin1Key.length + (backupEntry?.valueSize ?? 0) + 64;
}

async function writeKeysInTransaction(
  client: EtcdClient,
  transactionWrites: readonly Write[],
  options: WriteBackOptions,
): Promise<void> {
  const { onOutcome, leases } = options;
  let remainingWrites = transactionWrites;
  while (remainingWrites.length > 0) {
    const pairs = remainingWrites.map(({ pair }) => pair);
    const keyWrites: KeyWrite[] = remainingWrites.map(({ pair, value }) => ({
      key: toKeyBytes(pair),
      value,
      lease: chooseLease(pair, leases),
    }));
    const conditions = pairs.map((pair) => ({
      key: toKeyBytes(pair),
      modRevision: getExpectedModRevision(pair),
    }));
    if (leases !== undefined)
      await Promise.all(
        listLeasesToAttach(pairs, leases).map((id) => ensureLease(client, id, getLeaseTtl(id, leases))),
      );
    let currentKeys: readonly (StoredKey | undefined)[];
    try {
      const transactionResult = await client.writeIf(conditions, keyWrites);
      if (transactionResult.isWritten) {
        onOutcome(pairs, 'written');
        return;
      }
      ({ found: currentKeys } = transactionResult);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.code !== 'etcd.request-too-large') {
        if (
          wasRejectedByAnyMember(error) &&
          (await hasAnyLeaseExpired(client, listLeasesToAttach(pairs, leases)))
        )
          continue;
        if (error.retryable) onOutcome(pairs, 'not known');
        throw error;
      }
      if (remainingWrites.length === 1) {
        onOutcome(pairs, 'too large');
        return;
      }
      const halfCount = remainingWrites.length >> 1;
      await writeKeysInTransaction(client, remainingWrites.slice(0, halfCount), options);
      remainingWrites = remainingWrites.slice(halfCount);
      continue;
    }
    const isModRevisionUnchanged = (_: unknown, at: number): boolean =>
      (currentKeys[at]?.modRevision ?? 0n) === conditions[at]!.modRevision;
    if (remainingWrites.every(isModRevisionUnchanged)) {
      throw new EtcdError(
        'etcd.bad-response',
        'etcd rejected a transaction although all its conditions hold.',
        {
          advice: 'Check that the endpoints are etcd members and not another service.',
        },
      );
    }
    for (const [index, write] of remainingWrites.entries()) {
      if (isModRevisionUnchanged(write, index)) continue;
      onOutcome([write.pair], (await hasTargetValue(client, write)) ? 'written' : 'changed');
    }
    remainingWrites = remainingWrites.filter(isModRevisionUnchanged);
  }
}

/**
 * Whether the key already has the target value, as happens when a transaction is retried after a lost
 * response.
 */
async function hasTargetValue(client: EtcdClient, { pair, value }: Write): Promise<boolean> {
  const { keys: liveKeys } = await client.readKeys({ key: toKeyBytes(pair) });
  const liveValue = liveKeys[0]?.value;
  return liveValue === undefined || value === undefined
    ? liveValue === value
    : Buffer.compare(liveValue, value) === 0;
}

function toKeyBytes({ latin1Key }: KeyPair): Buffer {
  return Buffer.from(latin1Key, 'latin1');
}

function getExpectedModRevision({ liveEntry }: KeyPair): bigint {
  return BigInt(liveEntry?.modRevision ?? 0);
}

function chooseLease({ backupEntry }: KeyPair, leaseTtls: WriteBackOptions['leases']): bigint {
  return leaseTtls === undefined ? 0n : (backupEntry?.lease ?? 0n);
}

function listLeasesToAttach(
  pairs: readonly KeyPair[],
  leaseTtls: WriteBackOptions['leases'],
): readonly bigint[] {
  return [...new Set(pairs.map((pair) => chooseLease(pair, leaseTtls)))].filter((id) => id !== 0n);
}

/** Whether any member rejected the request, regardless of how the attempts on other members ended. */
function wasRejectedByAnyMember(error: EtcdError): boolean {
  return [error, ...error.failures].some(({ code }) => code === 'etcd.failed');
}

async function hasAnyLeaseExpired(client: EtcdClient, leaseIds: readonly bigint[]): Promise<boolean> {
  try {
    for (const id of leaseIds) if ((await client.leaseTimeToLive(id)) === undefined) return true;
  } catch {
    // Ignore this error: the caller reports its original one.
  }
  return false;
}

/** For a second or two while a lease expires, etcd neither attaches it to a key nor grants its id again. */
const ENDING_MS = 200;
const MOST_TRIES = 100;

async function ensureLease(client: EtcdClient, id: bigint, ttlSeconds: number): Promise<void> {
  let lastGrantError: EtcdError | undefined;
  for (let attempts = 0; (await client.leaseTimeToLive(id)) === undefined; attempts++) {
    if (lastGrantError !== undefined) {
      // Fail only after checking again, because a request whose response was lost may have granted the lease.
      if (!wasRejectedByAnyMember(lastGrantError) || attempts === MOST_TRIES) throw lastGrantError;
      await sleep(ENDING_MS);
    }
    try {
      await client.grantLease(id, ttlSeconds);
      return;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      lastGrantError = error;
    }
  }
}

/**
 * Returns the TTL in seconds for granting a lease again. It is unknown if the lease expired before the
 * snapshot.
 */
export function getLeaseTtl(leaseId: bigint, leaseTtls: ReadonlyMap<bigint, number>): number {
  const ttl = leaseTtls.get(leaseId) ?? 0;
  return ttl > 0 ? ttl : LEASE_SECONDS;
}

/** The TTL for a Kubernetes object whose lease had already expired when the snapshot was taken. */
const EXPIRED_LEASE_TTL_SECONDS = 60;

/**
 * Adds a short TTL for each lease of these Kubernetes objects that the snapshot lacks. Kubernetes uses leases for objects that must
 * expire, such as events and API server addresses. Without a lease, clients would be sent to such an address indefinitely.
 */
export function withShortTtlsForMissingLeases(
  storedTtls: ReadonlyMap<bigint, number>,
  kubernetesPairs: readonly KeyPair[],
): ReadonlyMap<bigint, number> {
  const leaseIds = kubernetesPairs.flatMap(({ backupEntry }) =>
    backupEntry === undefined || backupEntry.lease === 0n ? [] : [backupEntry.lease],
  );
  return new Map([...leaseIds.map((id) => [id, EXPIRED_LEASE_TTL_SECONDS] as const), ...storedTtls]);
}
