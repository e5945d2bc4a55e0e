import {
  createMemoryStorage,
  type MemoryStorage,
  type MemoryStorageOptions,
  type MemoryVersion,
} from '@etcd-kloset/kloset/testing';
import { type RequestOptions, StorageError } from '@etcd-kloset/storage';
import { scheduler } from '../runtime/scheduler.ts';
import { HostProcess } from './host-process.ts';

export interface StoredObject extends MemoryVersion {
  readonly writer: HostProcess;
  /** Differs from `bytes` once the object is corrupt. */
  readonly original: Buffer;
  /** Differs from `modified` if the store was moved, or its clock was wrong. */
  readonly writtenAt: number;
  /** When the object was lost or corrupted. */
  damagedAt?: number;
}

export interface SimulatedBucket extends MemoryStorage {
  readonly objects: ReadonlyMap<string, StoredObject>;
  /** Every object that was ever written, in order. */
  readonly written: StoredObject[];
  unavailableUntil: number;
  /** How far the store's clock is ahead. */
  clockErrorMs: number;
  onPut: (object: StoredObject) => void;
}

/** Returns a bucket. A request that is under way when an outage begins may take effect and still fail. */
export function createSimulatedBucket(
  settings: Pick<MemoryStorageOptions, 'isVersioned' | 'lockDays'>,
): SimulatedBucket {
  async function send<T>(handle: () => T, options: RequestOptions | undefined): Promise<T> {
    // The simulation never reads the request log, which would grow without limit.
    storage.requests.length = 0;
    const process = HostProcess.current;
    const travel = async (): Promise<void> => {
      await process.travel();
      options?.signal?.throwIfAborted();
      if (scheduler.now < bucket.unavailableUntil && !process.isInstant)
        throw new StorageError('storage.unreachable', 'The store is unavailable.', { retryable: true });
    };
    await travel();
    try {
      return handle();
    } finally {
      await travel();
      process.storeClockOffsetMs = scheduler.now + bucket.clockErrorMs - Date.now();
      process.wallMinusMonotonicMs = Date.now() - performance.now();
    }
  }

  const storage = createMemoryStorage({
    ...settings,
    clock: {
      get now() {
        return new Date(scheduler.now + bucket.clockErrorMs);
      },
    },
    send,
    onPut(version) {
      const object = Object.assign(version, {
        writer: HostProcess.current,
        original: version.bytes,
        writtenAt: scheduler.now,
      });
      bucket.written.push(object);
      bucket.onPut(object);
    },
  });
  const bucket: SimulatedBucket = {
    ...storage,
    objects: storage.objects as SimulatedBucket['objects'],
    written: [],
    unavailableUntil: 0,
    clockErrorMs: 0,
    onPut: () => undefined,
    async now() {
      const process = HostProcess.current;
      const hasJumped = Math.abs(Date.now() - performance.now() - process.wallMinusMonotonicMs) > 1000;
      if (process.storeClockOffsetMs === undefined || hasJumped) await send(() => undefined, undefined);
      return new Date(Date.now() + process.storeClockOffsetMs!);
    },
  };
  return bucket;
}
