import { findParameter } from './address-parameters.ts';
import { detectStorageKind } from './backends.ts';

const MINIMUM_DAYS: Readonly<Record<string, number>> = {
  STANDARD_IA: 30,
  ONEZONE_IA: 30,
  GLACIER_IR: 90,
  GLACIER: 90,
  DEEP_ARCHIVE: 180,
  // Google Cloud Storage classes.
  NEARLINE: 30,
  COLDLINE: 90,
  ARCHIVE: 365,
  // Azure's access tiers.
  Cool: 30,
  Cold: 90,
  Archive: 180,
};

/**
 * Returns the minimum storage duration that providers charge for in this class, even if an object is deleted
 * earlier. Returns zero for unknown classes and those without a minimum.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/storage-class-intro.html
 * @see https://learn.microsoft.com/azure/storage/blobs/access-tiers-overview
 * @see https://cloud.google.com/storage/docs/storage-classes
 */
export function getMinimumStorageDays(storageClass: string | undefined): number {
  return storageClass !== undefined && Object.hasOwn(MINIMUM_DAYS, storageClass)
    ? MINIMUM_DAYS[storageClass]!
    : 0;
}

/**
 * This class moves objects between tiers automatically, so each object must be checked to see whether it is
 * archived.
 */
export const INTELLIGENT_TIERING = 'INTELLIGENT_TIERING';

/** Whether reading an object in this class costs a retrieval fee, or moves it to a more expensive tier. */
export function isColdClass(storageClass: string | undefined): boolean {
  return getMinimumStorageDays(storageClass) > 0 || storageClass === INTELLIGENT_TIERING;
}

const FROZEN_CLASSES: readonly (string | undefined)[] = [
  ...['GLACIER', 'DEEP_ARCHIVE'],
  // The archive tiers of `INTELLIGENT_TIERING`. They appear in lifecycle rules, but not as an object's class.
  ...['ARCHIVE_ACCESS', 'DEEP_ARCHIVE_ACCESS'],
  // Azure's archive tier. Google's `ARCHIVE` class is readable immediately.
  'Archive',
];

/** Whether objects in this class must be retrieved from cold storage before they can be read. */
export function isFrozenClass(storageClass: string | undefined): boolean {
  return FROZEN_CLASSES.includes(storageClass);
}

/** Returns the `chunk-class` of an address, if its chunks must be retrieved before they can be read. */
export function findFrozenClass(address: string): string | undefined {
  const given = findParameter(address, 'chunk-class');
  // An Azure address may spell its tier in any case.
  const chunkClass =
    detectStorageKind(address) === 'azblob' ? given?.replace(/^archive$/i, 'Archive') : given;
  return isFrozenClass(chunkClass) ? chunkClass : undefined;
}
