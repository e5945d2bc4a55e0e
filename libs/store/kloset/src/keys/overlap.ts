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
