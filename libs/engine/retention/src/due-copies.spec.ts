import { DEFAULT_POLICY } from '@etcd-kloset/kloset';
import { listDueCopies } from './due-copies.ts';

const [OLDEST, OLDER, NEWEST] = ['01', '02', '03'].map((day) => `202603${day}t000000000z-00000000`) as [
  string,
  string,
  string,
];

describe('listDueCopies', () => {
  const list = (pinnedIds: readonly string[], isHeld = false): string[] => [
    ...listDueCopies(
      [OLDEST, OLDER, NEWEST],
      [],
      { ...DEFAULT_POLICY, retention: { last: 1 } },
      () => undefined,
      { pinnedIds, isHeld },
    ),
  ];

  it("omits the snapshots that the target's rules would remove", () => {
    expect(list([])).toEqual([NEWEST]);
  });

  it('includes all listed snapshots during a hold', () => {
    expect(list([], true)).toEqual([OLDEST, OLDER, NEWEST]);
  });

  it('includes an old snapshot that is pinned', () => {
    expect(list([OLDEST])).toEqual([OLDEST, NEWEST]);
  });
});
