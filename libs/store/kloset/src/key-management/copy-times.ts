/*
 * `cp -r`, rclone and `aws s3 sync` give all objects new timestamps, so the objects of earlier epochs seem to come from retired
 * keys. The announcement of an epoch is copied with them, and therefore shows when that happened.
 */
import { ignoreObjectError } from '../errors.ts';
import { epochAnnouncementName } from '../format/object-names.ts';
import { type EpochStart, type KeyRing } from '../keys/key-ring.ts';
import { type Store } from '../store/store.ts';

/** The longest time that a copy of a store is assumed to take. */
const MAX_COPY_MS = 86_400_000;

/** Adds to a key ring when each epoch reached this store. It makes no request unless the keys were rotated. @throws StorageError */
export async function withCopyTimes(store: Pick<Store, 'storage'>, ring: KeyRing): Promise<KeyRing> {
  return ring.epochs.length === 1 ? ring : { ...ring, epochs: await readCopyTimes(store, ring.epochs) };
}

export function readCopyTimes(
  { storage }: Pick<Store, 'storage'>,
  epochs: readonly EpochStart[],
): Promise<EpochStart[]> {
  return Promise.all(
    epochs.map(async (start) => {
      const name = epochAnnouncementName(start.epoch);
      const current = start.epoch === 1 ? undefined : await ignoreObjectError(storage.stat(name));
      if (current === undefined || +current.modified <= Date.parse(start.created)) return start;
      // The oldest version counts, because the holder of a retired key could store the announcement again.
      const versions = storage.versions && (await ignoreObjectError(storage.versions.list(name)));
      const storedAtMs = Math.min(+current.modified, ...(versions ?? []).map(({ modified }) => +modified));
      // In the original store, the delay is a few seconds, and leaves a thief no time.
      return {
        ...start,
        copiedUntilMs: storedAtMs + Math.min(storedAtMs - Date.parse(start.created), MAX_COPY_MS),
      };
    }),
  );
}
