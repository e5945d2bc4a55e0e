import { readFileSync } from 'node:fs';
import path from 'node:path';
import { createSecretReadCheck } from './secret-read-check.ts';

const KEY = '/registry/secrets/shop/web';
const fixture = readFileSync(
  path.join(import.meta.dirname, '../spec-support/encrypted-by-apiserver.json'),
  'utf8',
);
const ENCRYPTED = Buffer.from(
  (JSON.parse(fixture) as { values: Record<string, string> }).values[KEY]!,
  'base64',
);
const PLAIN = Buffer.from('k8s\0secret');
const BY_KMS = Buffer.from('k8s:enc:kms:v2:vault:data');

const aescbc = (name: string, letter: string): object => ({
  aescbc: { keys: [{ name, secret: btoa(letter.repeat(32)) }] },
});
const entry = (resource: string, ...providers: object[]): object => ({ resources: [resource], providers });
const RIGHT = aescbc('key1', 'a');
const IDENTITY = { identity: {} };

it.each<[string, object[] | undefined, Buffer, RegExp]>([
  ['an older key after a rotation', [entry('secrets', aescbc('key2', 'b'), RIGHT)], ENCRYPTED, /^yes/],
  ['a key for all resources', [entry('*.*', RIGHT)], ENCRYPTED, /^yes/],
  ['a key for the core group', [entry('*.', RIGHT)], ENCRYPTED, /^yes/],
  ['another key of the same name', [entry('secrets', aescbc('key1', 'b'))], ENCRYPTED, /^no.*another secret/],
  ['a renamed key', [entry('secrets', aescbc('key2', 'a'))], ENCRYPTED, /^no.*"key1" is missing/],
  ['a key for other resources', [entry('secrets', IDENTITY), entry('*.*', RIGHT)], ENCRYPTED, /^no/],
  ['no configuration', undefined, ENCRYPTED, /^no/],
  ['plaintext without a configuration', undefined, PLAIN, /^yes/],
  ['plaintext with identity', [entry('secrets', RIGHT, IDENTITY)], PLAIN, /^yes/],
  ['plaintext without identity', [entry('secrets', RIGHT)], PLAIN, /^no.*identity/],
  [
    'a configured KMS',
    [entry('secrets', { kms: { name: 'vault' } })],
    BY_KMS,
    /^unknown.*KMS plugin "vault"/,
  ],
  ['another KMS', [entry('secrets', { kms: { name: 'aws' } })], BY_KMS, /^no.*"vault" is missing/],
])('the check of a stored Secret judges %s', (_, resources, value, expected) => {
  const problem = createSecretReadCheck(resources && JSON.stringify({ resources }))(Buffer.from(KEY), value);
  expect(problem === undefined ? 'yes' : `${problem.answer}: ${problem.reason}`).toMatch(expected);
});
