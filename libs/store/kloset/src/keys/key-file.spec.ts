import { Decrypter, Encrypter } from 'age-encryption';
import { KlosetStoreError } from '../errors.ts';
import { generateIdentity } from './secret-file.ts';
import {
  requireKeyFileMatchesDigest,
  type KeyFileFor,
  readRecipientKinds,
  keyFileName,
  parseKeyFileLabel,
  type NamedKeyFile,
  decryptMasterKeys,
  unlockNewestMasterKeys,
  type OwnerSecrets,
  encryptMasterKeys,
} from './key-file.ts';
import { createMasterBundle, encodeMasterBundle, type MasterBundle } from './master-bundle.ts';

/** A low scrypt cost keeps the tests fast. */
const workFactor = 5;
const bundle = createMasterBundle();
const hybrid = await generateIdentity();
const classic = await generateIdentity('x25519');

const fileFor = async (
  label: string,
  keyFor: KeyFileFor,
  of: MasterBundle = bundle,
): Promise<NamedKeyFile> => {
  const bytes = await encryptMasterKeys(of, keyFor);
  return { name: keyFileName(label, bytes), bytes };
};
const named = (label: string, bytes: Uint8Array): NamedKeyFile => ({
  name: keyFileName(label, bytes),
  bytes,
});
const secrets = (given: Partial<OwnerSecrets>): OwnerSecrets => ({
  identities: [],
  passphrases: [],
  ...given,
});

const byHybrid = await fileFor('hybrid', { recipient: hybrid.recipient });
const byClassic = await fileFor('classic', { recipient: classic.recipient });
const byPassphrase = await fileFor('words', { passphrase: 'correct horse', workFactor });

const refusal = async (opening: Promise<unknown>): Promise<KlosetStoreError> => {
  const error: unknown = await opening.then(
    () => new Error('it should have failed'),
    (reason: unknown) => reason,
  );
  if (error instanceof KlosetStoreError) return error;
  throw error;
};

describe('a key file', () => {
  it.each([
    ['a hybrid identity', byHybrid, secrets({ identities: [hybrid.identity] }), ['hybrid']],
    ['an X25519 identity', byClassic, secrets({ identities: [classic.identity] }), ['x25519']],
    ['a passphrase', byPassphrase, secrets({ passphrases: ['correct horse'] }), ['passphrase']],
  ])('opens with %s, and its kind is readable without a key', async (_with, file, given, kinds) => {
    expect(await decryptMasterKeys(file, given)).toEqual(bundle);
    expect(readRecipientKinds(file)).toEqual(kinds);
  });

  it('opens with any of several identities or passphrases', async () => {
    const other = await generateIdentity();
    const many = secrets({
      identities: [other.identity, classic.identity, hybrid.identity],
      passphrases: ['wrong', 'correct horse'],
    });
    for (const file of [byHybrid, byClassic, byPassphrase]) {
      expect(await decryptMasterKeys(file, many)).toEqual(bundle);
    }
  });

  it('opens with a passphrase typed in another Unicode normalization form', async () => {
    const [composed, apart] = ['Größe', 'Gro\u0308ße'];
    for (const [set, typed] of [
      [composed, apart],
      [apart, composed],
    ] as const) {
      const file = await fileFor('words', { passphrase: set, workFactor });
      expect(await decryptMasterKeys(file, secrets({ passphrases: [typed] }))).toEqual(bundle);
    }
  });

  it('does not open with a wrong identity or passphrase, or with the wrong kind of secret', async () => {
    const other = secrets({ identities: [(await generateIdentity()).identity] });
    expect((await refusal(decryptMasterKeys(byHybrid, other))).code).toBe('key.wrong-identity');
    expect((await refusal(decryptMasterKeys(byClassic, other))).code).toBe('key.wrong-identity');
    const wrong = secrets({ passphrases: ['correct horse '] });
    expect(await refusal(decryptMasterKeys(byPassphrase, wrong))).toMatchObject({
      code: 'key.wrong-passphrase',
      advice: expect.stringMatching(/exactly as it is in its file; it ends with a space\.$/) as string,
    });
    expect((await refusal(decryptMasterKeys(byPassphrase, other))).advice).toMatch(/--passphrase-file/);
    expect((await refusal(decryptMasterKeys(byHybrid, wrong))).advice).toMatch(/--key-file/);
  });

  it('is verified against the digest in its name, without a key', () => {
    for (const file of [byHybrid, byPassphrase]) {
      expect(() => requireKeyFileMatchesDigest(file.name, file.bytes)).not.toThrow();
      for (const at of [0, 30, 200, file.bytes.length - 1]) {
        const bytes = Uint8Array.from(file.bytes);
        bytes[at]! ^= 1;
        expect(() => requireKeyFileMatchesDigest(file.name, bytes)).toThrow(KlosetStoreError);
      }
      expect(() => requireKeyFileMatchesDigest('words.age', file.bytes)).toThrow(KlosetStoreError);
    }
  });

  it('does not open if it was altered and renamed to match', async () => {
    const all = secrets({
      identities: [hybrid.identity, classic.identity],
      passphrases: ['correct horse'],
    });
    for (const file of [byHybrid, byClassic, byPassphrase]) {
      for (let at = 0; at < file.bytes.length; at += 29) {
        const bytes = Uint8Array.from(file.bytes);
        bytes[at]! ^= 4;
        const { code } = await refusal(decryptMasterKeys(named('altered', bytes), all));
        expect(['key.unreadable', 'key.wrong-identity', 'key.wrong-passphrase']).toContain(code);
      }
      const cut = file.bytes.subarray(0, file.bytes.length - 20);
      expect((await refusal(decryptMasterKeys(named('cut', cut), all))).code).toBe('key.unreadable');
    }
  });

  it('is rejected if it is an age file with other content', async () => {
    const encrypter = new Encrypter();
    encrypter.addRecipient(hybrid.recipient);
    const file = named('notes', await encrypter.encrypt('{"shopping":"milk"}'));
    const opening = decryptMasterKeys(file, secrets({ identities: [hybrid.identity] }));
    expect((await refusal(opening)).code).toBe('key.wrong-kind');
  });

  it('is rejected if it is not an age file', async () => {
    const opening = decryptMasterKeys(named('text', Buffer.from('hello')), secrets({ passphrases: ['x'] }));
    expect((await refusal(opening)).message).toMatch(/not an age file/);
  });

  it('is rejected before any memory is allocated if its scrypt cost is too high', async () => {
    const text = Buffer.from(byPassphrase.bytes).toString('latin1');
    const greedy = Buffer.from(text.replace(/^(-> scrypt \S+) 5$/m, '$1 30'), 'latin1');
    const opening = decryptMasterKeys(named('greedy', greedy), secrets({ passphrases: ['correct horse'] }));
    const error = await refusal(opening);
    expect(error.code).toBe('key.unreadable');
    expect(error.message).toMatch(/work factor of 30/);
  });

  it('cannot be created for an invalid recipient', async () => {
    const making = encryptMasterKeys(bundle, { recipient: 'age1qqqq' });
    expect((await refusal(making)).code).toBe('key.bad-recipient');
  });
});

describe('our scrypt implementation', () => {
  it('interoperates with the age library in both directions', async () => {
    const decrypter = new Decrypter();
    decrypter.addPassphrase('correct horse');
    expect(Buffer.from(await decrypter.decrypt(byPassphrase.bytes))).toEqual(
      Buffer.from(encodeMasterBundle(bundle)),
    );

    const encrypter = new Encrypter();
    encrypter.setPassphrase('Pferd für 馬');
    encrypter.setScryptWorkFactor(workFactor);
    const file = named('theirs', await encrypter.encrypt(encodeMasterBundle(bundle)));
    expect(await decryptMasterKeys(file, secrets({ passphrases: ['Pferd für 馬'] }))).toEqual(bundle);
  });
});

describe('the key files of a store', () => {
  const files = [byPassphrase, byClassic, byHybrid];

  it('open with a secret that matches any one of them', async () => {
    for (const given of [
      secrets({ identities: [hybrid.identity] }),
      secrets({ identities: [classic.identity] }),
      secrets({ passphrases: ['correct horse'] }),
    ]) {
      expect(await unlockNewestMasterKeys(files, given, bundle.store)).toEqual(bundle);
    }
  });

  it('ask for a key when none is given', async () => {
    const error = await refusal(unlockNewestMasterKeys(files, secrets({}), bundle.store));
    expect(error.code).toBe('key.needs-owner');
    expect(error.advice).toMatch(/--key-file or --passphrase-file/);
  });

  it('are all named in the error if the secret is wrong', async () => {
    const wrong = secrets({ identities: [(await generateIdentity()).identity] });
    const error = await refusal(unlockNewestMasterKeys(files, wrong, bundle.store));
    expect(error.code).toBe('key.wrong-identity');
    for (const { name } of files) expect(error.message).toContain(name);
    const passphrase = await refusal(
      unlockNewestMasterKeys(files, secrets({ passphrases: ['no'] }), bundle.store),
    );
    expect(passphrase.code).toBe('key.wrong-passphrase');
  });

  it('skip a damaged file, and report it only if no other file opens', async () => {
    const corruptFile = { name: byClassic.name, bytes: Uint8Array.from(byClassic.bytes).fill(0, 50, 60) };
    const good = secrets({ identities: [classic.identity, hybrid.identity] });
    expect(await unlockNewestMasterKeys([corruptFile, byHybrid], good, bundle.store)).toEqual(bundle);

    const only = secrets({ identities: [classic.identity] });
    const error = await refusal(unlockNewestMasterKeys([corruptFile, byHybrid], only, bundle.store));
    expect(error.code).toBe('key.wrong-identity');
    expect(error.message).toContain(`${corruptFile.name} is damaged`);
    expect((await refusal(unlockNewestMasterKeys([corruptFile], only, bundle.store))).code).toBe(
      'object.rotten',
    );
  });

  it('reject a file from another store, or skip it if a valid file exists', async () => {
    const planted = await fileFor('planted', { recipient: hybrid.recipient }, createMasterBundle());
    const given = secrets({ identities: [hybrid.identity] });
    expect((await refusal(unlockNewestMasterKeys([planted], given, bundle.store))).code).toBe(
      'key.wrong-store',
    );
    expect(await unlockNewestMasterKeys([planted, byHybrid], given, bundle.store)).toEqual(bundle);
  });

  it('reject a file forged with only the store id', async () => {
    const forged = { ...createMasterBundle(), store: bundle.store };
    const planted = await fileFor('planted', { recipient: hybrid.recipient }, forged);
    const opening = unlockNewestMasterKeys(
      [planted],
      secrets({ identities: [hybrid.identity] }),
      bundle.store,
    );
    expect((await refusal(opening)).code).toBe('key.wrong-store');
  });

  it('report that there is no key file', async () => {
    const opening = unlockNewestMasterKeys([], secrets({ identities: [hybrid.identity] }), bundle.store);
    expect((await refusal(opening)).message).toMatch(/no key file/);
  });
});

describe('the name of a key file', () => {
  it('begins with a label that can be read from it', () => {
    const name = keyFileName('alice-2', Buffer.from('bytes'));
    expect(name).toMatch(/^alice-2-[0-9a-f]{16}\.age$/);
    expect(parseKeyFileLabel(name)).toBe('alice-2');
    expect(parseKeyFileLabel('alice.age')).toBeUndefined();
  });

  it.each(['', 'Alice', 'a/b', '../a', '.a', 'a b', 'ä', 'x'.repeat(64)])('cannot begin with %j', (label) => {
    expect(() => keyFileName(label, Buffer.of())).toThrow(KlosetStoreError);
  });
});
