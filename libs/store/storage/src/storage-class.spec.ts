import { isFrozenClass, getMinimumStorageDays } from './storage-class.ts';

describe('a storage class', () => {
  it.each([
    ['GLACIER', true, 90],
    ['GLACIER_IR', false, 90],
    // ARCHIVE is Google's class, and Archive is Azure's tier.
    ['ARCHIVE', false, 365],
    ['Archive', true, 180],
    ['COLDLINE', false, 90],
    ['SOME_CLASS', false, 0],
  ])('is classified by retrieval need and minimum storage duration: %s', (storageClass, isFrozen, days) => {
    expect([isFrozenClass(storageClass), getMinimumStorageDays(storageClass)]).toEqual([isFrozen, days]);
  });
});
