import { listDueCopies } from './due-copies.ts';

const [OLDEST, OLDER, NEWEST] = ['01', '02', '03'].map((day) => `202603${day}t000000000z-00000000`) as [
  string,
  string,
  string,
];

describe('listDueCopies', () => {
  const list = (pinnedIds: readonly string[]): string[] => [
    ...listDueCopies([OLDEST, OLDER, NEWEST], [], { last: 1 }, () => undefined, { pinnedIds }),
  ];

  it("omits the snapshots that the target's rules would remove", () => {
    expect(list([])).toEqual([NEWEST]);
  });

  it('includes an old snapshot that is pinned', () => {
    expect(list([OLDEST])).toEqual([OLDEST, NEWEST]);
  });
});
