import { DAY_MS } from '@etcd-kloset/timing';
import { type ProbedMember } from './probe-host.ts';
import {
  listMemberFaults,
  markDepartures,
  parseRoster,
  recordMembership,
  removeHost,
  type Roster,
} from './roster.ts';

const ROSTER: Roster = { host: 'cp1', atMs: 1, installed: [{ name: 'cp1', memberId: 'a1' }] };
const CP1: ProbedMember = { name: 'cp1', id: 'a1', isAnswering: true };

describe('the roster', () => {
  it.each<[string, ProbedMember[], string[]]>([
    ['a member that does not answer', [{ ...CP1, isAnswering: false }], ['cp1 down']],
    ['a replaced host', [{ ...CP1, name: 'cp4', id: 'a4' }], ['cp4 not-installed', 'cp1 departed']],
    ['a host that was rebuilt under its name', [{ ...CP1, id: 'b1' }], ['cp1 not-installed']],
    ['a renamed member', [{ ...CP1, name: 'cp1-5e' }], []],
    ['a member that has not started yet', [CP1, { name: '', id: 'a4', isAnswering: false }], []],
  ])('is compared with %s', (_situation, members, faults) => {
    const found = listMemberFaults(markDepartures(ROSTER, members, 1), members, 1);
    expect(found.map(({ host, fault }) => `${host} ${fault}`)).toEqual(faults);
  });

  it('keeps a departure after its report has ended, and until the member returns', () => {
    const departed = markDepartures(markDepartures(ROSTER, [], 1), [], 2 * DAY_MS);
    expect([departed.installed[0]!.leftAtMs, listMemberFaults(departed, [], 2 * DAY_MS)]).toEqual([1, []]);
    expect(markDepartures(departed, [CP1], 2 * DAY_MS)).toEqual(ROSTER);
  });

  it.each([
    ['a replacement', 'cp1 cp2 cp4', 'cp1 cp2 cp4'],
    ['a removal', 'cp1 cp2', 'cp1 cp2'],
    ['a recovery on one new host', 'cp7', 'cp7'],
    ['the start of one member as a cluster of its own', 'cp1', 'cp1 cp2 cp3'],
  ])('has the members that `recover` needs after %s', (_change, probed, recorded) => {
    const toMembers = (names: string): ProbedMember[] => names.split(' ').map((name) => ({ ...CP1, name }));
    const roster = recordMembership(
      recordMembership(ROSTER, toMembers('cp1 cp2 cp3'), 1),
      toMembers(probed),
      2,
    );
    expect(
      removeHost(roster, 'cp1')
        .membership!.members.map(({ name }) => name)
        .join(' '),
    ).toBe(recorded);
  });

  it('has no active host after that host is removed', () => {
    expect(removeHost(ROSTER, 'cp1')).toEqual({ installed: [] });
  });

  it("takes the active host from an earlier release's record", () => {
    expect(parseRoster({ host: 'cp1', atMs: 1 })).toEqual({ ...ROSTER, installed: [] });
  });
});
