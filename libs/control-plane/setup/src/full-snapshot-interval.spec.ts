import { chooseFullSnapshotInterval } from './full-snapshot-interval.ts';

const BLANK = { variables: {} };
const ALWAYS_FULL = { variables: { ETCD_KLOSET_STORE: '/store' } };
const TWICE_A_DAY = { variables: { ...ALWAYS_FULL.variables, ETCD_KLOSET_FULL_EVERY: '12h' } };
const DAILY_POLICY = { managedBy: 'setup', fullEveryMs: 86_400_000 } as const;

describe('the interval between full snapshots', () => {
  it("is a day in a cluster's first installation, unless backup.env already has another choice", () => {
    expect(chooseFullSnapshotInterval([BLANK, BLANK], undefined)).toBe('1d');
    expect(chooseFullSnapshotInterval([BLANK], { managedBy: 'cli' })).toBe('1d');
    const optedOut = { variables: { ETCD_KLOSET_FULL_EVERY: '' } };
    expect(chooseFullSnapshotInterval([optedOut], undefined)).toBeUndefined();
  });

  it('stays as it is on an installed host', () => {
    expect(chooseFullSnapshotInterval([ALWAYS_FULL], undefined)).toBeUndefined();
    expect(chooseFullSnapshotInterval([ALWAYS_FULL, TWICE_A_DAY], DAILY_POLICY)).toBeUndefined();
    expect(chooseFullSnapshotInterval([TWICE_A_DAY, ALWAYS_FULL], DAILY_POLICY)).toBe('12h');
  });

  it('is that of the other hosts on a new host, or else that of the stored policy', () => {
    expect(chooseFullSnapshotInterval([BLANK, ALWAYS_FULL], DAILY_POLICY)).toBeUndefined();
    expect(chooseFullSnapshotInterval([BLANK, TWICE_A_DAY], DAILY_POLICY)).toBe('12h');
    expect(chooseFullSnapshotInterval([BLANK], DAILY_POLICY)).toBe('1d');
    expect(chooseFullSnapshotInterval([BLANK], { managedBy: 'setup' })).toBeUndefined();
  });
});
