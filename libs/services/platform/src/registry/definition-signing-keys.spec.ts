import { generateKeyPairSync } from 'node:crypto';
import { parseDefinitionKeys, generateDefinitionKeyPair } from './definition-signing-keys.ts';

const [one, other] = [generateDefinitionKeyPair(), generateDefinitionKeyPair()];
const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
const ofRsa = privateKey.export({ type: 'pkcs8', format: 'pem' });

describe('the keys for definitions', () => {
  it('require signatures if one or two public keys are configured', () => {
    expect(parseDefinitionKeys(undefined, undefined)).toEqual({
      signing: undefined,
      known: [],
      isRequired: false,
    });
    expect(parseDefinitionKeys(one.signingKey, undefined)).toMatchObject({ isRequired: false });
    expect(parseDefinitionKeys(undefined, one.publicKey)).toMatchObject({
      signing: undefined,
      isRequired: true,
    });
    const both = parseDefinitionKeys(one.signingKey, `${other.publicKey}\n# the new one\n${one.publicKey}`);
    expect(both.known).toHaveLength(2);
  });

  it.each([
    ['is none', 'x', undefined],
    ['is a public one', one.publicKey, undefined],
    ['is of another kind', ofRsa, undefined],
    ['is missing in its file', undefined, ''],
    ['does not go with the other', one.signingKey, other.publicKey],
  ])('are refused when one %s', (_, signing, known) => {
    expect(() => parseDefinitionKeys(signing, known)).toThrow(
      expect.objectContaining({ code: 'definitions.bad-key' }) as Error,
    );
  });
});
