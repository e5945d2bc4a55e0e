import { type KeyRing } from './key-ring.ts';

/** An object must arrive before its epoch ends. */
const MARGIN_MS = 10 * 60_000;

/**
 * While the keys of two epochs overlap, a holder of the new key writes journal entries and markers with the old one, which
 * all others can still read. Backups use the new key at once.
 */
export function withOldestValidEpoch(ring: KeyRing, now: Date): KeyRing {
  const endingIndex = ring.epochs.findIndex(
    ({ created }, index) => index > 0 && Date.parse(created) > +now + MARGIN_MS,
  );
  return endingIndex === -1 ? ring : { ...ring, epoch: ring.epochs[endingIndex - 1]!.epoch };
}

/**
 * Returns a ring that writes in the given epoch, or in the oldest valid one if the given one is about to end. If the ring
 * lacks that epoch, its keys throw `key.epoch`.
 */
export function withWritingEpoch(ring: KeyRing, requestedEpoch: number, now: Date): KeyRing {
  const epoch = Math.max(requestedEpoch, withOldestValidEpoch(ring, now).epoch);
  return epoch === ring.epoch
    ? ring
    : { ...ring, epoch, announcingPublicKey: () => ring.ownerPublicKey(epoch) };
}
