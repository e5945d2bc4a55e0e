import { type Source } from '../options/resolve-options.ts';
import { chooseKeyRole, type GivenKeys, type KeyPurpose } from './open-keys-from-options.ts';

const none: GivenKeys = {
  writerKeyFile: undefined,
  keeperKeyFile: undefined,
  identityFile: [],
  passphraseFile: [],
  storeId: undefined,
};

function chosen(typed: Partial<GivenKeys>, environment: Partial<GivenKeys>, need: KeyPurpose) {
  const sourceOf = (option: keyof GivenKeys): Source =>
    option in typed ? 'command line' : option in environment ? 'environment' : 'default';
  return chooseKeyRole({ ...none, ...environment, ...typed }, sourceOf, need);
}

describe('chooseKeyRole', () => {
  const writer = { writerKeyFile: 'w' };
  const maintenanceOptions = { keeperKeyFile: 'k' };
  const owner = { identityFile: ['i'] };
  const phrase = { passphraseFile: ['p'] };

  it('chooses the least privileged key that is sufficient', () => {
    expect(chosen({ ...writer, ...owner }, {}, 'backup')).toBe('writer');
    expect(chosen({ ...writer, ...maintenanceOptions, ...owner }, {}, 'read')).toBe('keeper');
    expect(chosen({ ...writer, ...phrase }, {}, 'decrypt')).toBe('owner');
  });

  it('prefers a key on the command line to one in the environment', () => {
    expect(chosen(owner, writer, 'backup')).toBe('owner');
    expect(chosen(writer, owner, 'read')).toBe('writer');
  });

  it('falls back to an insufficient key, so that its error can say which key is needed', () => {
    expect(chosen(writer, {}, 'decrypt')).toBe('writer');
    expect(chosen({}, maintenanceOptions, 'backup')).toBe('keeper');
  });

  it('returns undefined if no key is given', () => {
    expect(chosen({}, {}, 'read')).toBeUndefined();
    expect(chosen({ identityFile: [] }, {}, 'decrypt')).toBeUndefined();
  });
});
