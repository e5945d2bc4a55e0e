import { listCurrentHosts } from './current-hosts.ts';

const MEMBERS = [
  { name: 'cp1', address: '10.0.0.1' },
  { name: 'cp2', address: '10.0.0.2' },
  { name: 'cp4', address: '10.0.0.4' },
];
const INSTALLATION = { atMs: 1, store: '/store', memberNames: ['cp1', 'cp2', 'cp3'] };

describe('the hosts after cp4 has replaced cp3', () => {
  const list = (ssh: string, installation?: typeof INSTALLATION, members = MEMBERS): string =>
    listCurrentHosts({ ssh: ssh.split(' '), installation }, { membership: { members, sinceMs: 2 } }).join(
      ' ',
    );

  it.each([
    ['cp1 cp2 cp3', 'cp1 cp2 cp4'],
    ['core@cp1 core@cp2 core@cp3', 'core@cp1 core@cp2 core@cp4'],
    ['core@10.0.0.1 core@10.0.0.2 core@10.0.0.3', 'core@10.0.0.1 core@10.0.0.2 core@10.0.0.4'],
  ])('are named as %s were', (remembered, current) => {
    expect([list(remembered, INSTALLATION), list(remembered)]).toEqual([current, current]);
  });

  it('keep their aliases, which only `setup` can relate to members', () => {
    expect([list('a b c', INSTALLATION), list('a b c')]).toEqual(['a b 10.0.0.4', 'a b c']);
  });

  it('are the remembered ones if `setup` has run since', () => {
    expect(list('cp1 cp2 cp3', { ...INSTALLATION, atMs: 3 })).toBe('cp1 cp2 cp3');
  });

  it('are the remembered ones if the roster has a name that is no host name', () => {
    expect(list('cp1 cp2 cp3', INSTALLATION, [{ name: '-v', address: '10.0.0.4' }])).toBe('cp1 cp2 cp3');
  });
});
