import { chooseNewMembers } from './choose-members.ts';

const member = (name: string, more = {}) => ({
  id: name,
  name,
  learner: false,
  peerUrls: [`https://${name}:2380`],
  ...more,
});
const host = { name: 'a', peerUrls: ['https://new-address:2380'] };
const choices = { initialCluster: undefined, alone: false };

describe('the members of the new cluster', () => {
  it('are the voters of the first member list that includes this host, with its current address', () => {
    const known = [
      [member('x'), member('y')],
      [
        member('b'),
        member('a'),
        member('c', { learner: true }),
        member('', { peerUrls: ['https://d:2380'] }),
      ],
    ];
    expect([...chooseNewMembers(known, host, choices)]).toEqual([
      ['a', ['https://new-address:2380']],
      ['b', ['https://b:2380']],
    ]);
  });

  it('must be given when no member list includes this host', () => {
    expect(() => chooseNewMembers([[], [member('b')]], host, choices)).toThrow(
      /lists the members of the cluster of a/,
    );
    expect([...chooseNewMembers([], host, { ...choices, alone: true }).keys()]).toEqual(['a']);
  });
});
