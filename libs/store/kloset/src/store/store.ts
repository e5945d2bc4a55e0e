import { type Storage } from '@etcd-kloset/storage';
import { HOUR_MS } from '@etcd-kloset/timing';
import { type ObjectCache } from '../cache/disk-cache.ts';
import type { AccessRecord } from '../format/access-record.ts';
import type { ReadMemo } from './read-memo.ts';

/** A handle for an opened store. It holds no keys. */
export interface Store {
  readonly storage: Storage;
  /** 32 hex digits. */
  readonly id: string;
  readonly created: string;
  /** A local cache of objects. It does not show whether an object still exists. */
  readonly cache?: ObjectCache | undefined;
  /**
   * If set, an overwritten or deleted object is read from an older version, and this is called for each.
   * Backups must not set it, because a snapshot has to be readable without older versions.
   */
  readonly onRecovered?: ((recoveredObject: RecoveredObject) => void) | undefined;
  /** What one operation has read so far. See `withReadMemo`. */
  readonly memo?: ReadMemo | undefined;
  /** Overrides the deletion protocol's timings. Only tests set it. */
  readonly pace?: DeletionTimings | undefined;
  /**
   * Called with warnings about `kloset.json`, key files and announcements, such as a lost or restored file.
   */
  readonly warn?: ((sentence: string) => void) | undefined;
  /**
   * Set if the store was opened from a copy of `kloset.json`. It restores the lost root files. Call it after
   * a key has confirmed the store's identity; further calls wait for the first one.
   */
  readonly restoreRootFiles?: (() => Promise<void>) | undefined;
  /** Set by `withMarkersBufferedIfFull`. It writes the markers of a cluster's folder that are only in memory. */
  readonly writeDeferredMarkers?: ((cluster: string) => Promise<void>) | undefined;
  /** Set by `withMarkersBufferedIfFull`. It says whether the store has rejected a marker for lack of space. */
  readonly hasDeferredMarkers?: (() => boolean) | undefined;
  /** Set if the storage is read-only, and the API writes the records of this reader. */
  readonly recorder?: Recorder | undefined;
}

/** Writes the only two kinds of journal entry that a reader of one cluster needs. */
interface Recorder {
  readonly recordAccess: (record: AccessRecord) => Promise<string>;
  readonly confirmIncidents: (incidents: readonly string[]) => Promise<void>;
}

/** An object that was read from an intact older version. */
export interface RecoveredObject {
  readonly name: string;
  /**
   * What happened to the object. etcd-kloset never overwrites objects or leaves old versions, so something
   * else did this.
   */
  readonly was: 'overwritten' | 'deleted';
  /** The storage's version id. */
  readonly version: string;
  /** When the intact older version was written, by the store's clock. */
  readonly modified: Date;
}

/**
 * The time limits that make concurrent backups and prunes safe without locks, measured by the store's clock.
 * See "Deletion protocol" in docs/reference/store-format.md.
 */
export interface DeletionTimings {
  /** The grace period: how long an object must have been unneeded before it is deleted. */
  readonly graceMs: number;
  /** A backup that takes longer is not committed. At most half of the grace period. */
  readonly maxBackupMs: number;
  /** The maximum age of the listing that a deletion relies on, and the timeout of a deletion. */
  readonly maxListingAgeMs: number;
  /** A prune finishes all announced deletions within this time, which must exceed twice `maxListingAgeMs`. */
  readonly deletionWindowMs: number;
}

const DEFAULT_TIMINGS: DeletionTimings = {
  graceMs: 48 * HOUR_MS,
  maxBackupMs: 24 * HOUR_MS,
  maxListingAgeMs: 60_000,
  deletionWindowMs: 5 * 60_000,
};

export function getDeletionTimings({ pace: timingsOverride }: Pick<Store, 'pace'>): DeletionTimings {
  return timingsOverride ?? DEFAULT_TIMINGS;
}

/**
 * Reads the store's clock after a fresh request. A storage may extrapolate the time from its last response
 * using the local clock, which stops while the host is suspended.
 */
export async function readStoreClock({ storage }: Pick<Store, 'storage'>): Promise<Date> {
  await storage.stat('kloset.json');
  return storage.now();
}
