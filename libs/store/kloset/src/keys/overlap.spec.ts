import { addEpoch, createMasterBundle, createOwnerRing } from './master-bundle.ts';
import { withWritingEpoch } from './overlap.ts';

describe('the writing epoch during an overlap', () => {
  const overlapEnd = new Date('2030-01-08T00:00:00Z');
  const firstBundle = createMasterBundle();
  const ring = createOwnerRing(addEpoch(firstBundle, overlapEnd));
  const chooseAt = (minutesBeforeEnd: number) =>
    withWritingEpoch(ring, 1, new Date(+overlapEnd - minutesBeforeEnd * 60_000));

  it('can be the old one, and then verifies the announcement of the rotation as the old key does', () => {
    expect(chooseAt(11).epoch).toBe(1);
    expect(chooseAt(11).announcingPublicKey()).toEqual(createOwnerRing(firstBundle).announcingPublicKey());
  });

  it('is the new one from ten minutes before the end, whatever is requested', () => {
    expect([chooseAt(9).epoch, chooseAt(-1).epoch]).toEqual([2, 2]);
  });
});
