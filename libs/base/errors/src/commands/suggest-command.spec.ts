import { suggestCommand } from './suggest-command.ts';

describe('suggestCommand', () => {
  it('prints arguments, values, repeated options and flags, and leaves out undefined options', () => {
    const options = {
      keyFile: ['my key.txt', 'other.txt'],
      revision: 7,
      time: undefined,
      dropOtherMembers: true,
      requireChecks: false,
    };
    expect(suggestCommand('recover', ['latest'], options)).toBe(
      "etcd-kloset recover latest --key-file 'my key.txt' --key-file other.txt --revision 7 --drop-other-members --no-require-checks",
    );
  });

  it('separates an argument that begins with a dash from the options', () => {
    expect(suggestCommand('get', ['latest', '-key'], { store: 'STORE' })).toBe(
      'etcd-kloset get --store STORE -- latest -key',
    );
  });

  it('prints a subcommand as two words', () => {
    expect(suggestCommand('keys writer', [])).toBe('etcd-kloset keys writer');
  });
});
