import { readFileSync } from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { decodeObject } from '../decode/decode-object.ts';
import { KubernetesError } from '../kubernetes-error.ts';
import { toYaml } from '../to-yaml.ts';
import { findEncryptionConfigs } from './encryption-config.ts';
import { createDecryptor } from './value-decryptor.ts';

/** Values that kube-apiserver 1.36 wrote to etcd, and its encryption configuration. */
const { config, values } = JSON.parse(
  readFileSync(path.join(import.meta.dirname, '../spec-support/encrypted-by-apiserver.json'), 'utf8'),
) as { readonly config: object; readonly values: Readonly<Record<string, string>> };

const SECRET = '/registry/secrets/shop/web';
const CONFIG_MAP = '/registry/configmaps/shop/web';

function encryptedValue(key: string): Buffer {
  return Buffer.from(values[key]!, 'base64');
}

function decrypt(configs: readonly string[], key: string, value = encryptedValue(key)): Uint8Array {
  return createDecryptor(configs).decrypt(Buffer.from(key), value);
}

function catchError(act: () => unknown): unknown {
  try {
    act();
  } catch (error) {
    expect(error).toBeInstanceOf(KubernetesError);
    const { code, message, advice } = error as KubernetesError;
    return { code, message, advice };
  }
  return undefined;
}

it.each([
  ['aescbc', SECRET, { kind: 'Secret', data: { password: Buffer.from('correct horse').toString('base64') } }],
  ['aesgcm', CONFIG_MAP, { kind: 'ConfigMap', data: { greeting: 'hello' } }],
  ['secretbox', '/registry/serviceaccounts/shop/web', { kind: 'ServiceAccount' }],
])('the value decryptor decrypts a value that an API server encrypted with %s', (provider, key, object) => {
  expect(encryptedValue(key).toString('latin1')).toContain(`k8s:enc:${provider}:v1:key1:`);
  for (const text of [JSON.stringify(config), stringify(config)])
    expect(decodeObject(decrypt([text], key))?.object).toMatchObject({
      ...object,
      metadata: { name: 'web' },
    });
});

it('the value decryptor decrypts values with the keys in a Talos machine configuration', () => {
  const { resources } = config as {
    resources: { providers: Record<string, { keys: { secret: string }[] }>[] }[];
  };
  const makeSecret = (provider: string): string =>
    resources.flatMap(({ providers }) => providers).find((each) => provider in each)![provider]!.keys[0]!
      .secret;
  const machine = `
version: v1alpha1
machine: { type: controlplane }
cluster:
  secretboxEncryptionSecret: ${makeSecret('secretbox')}
  aescbcEncryptionSecret: ${makeSecret('aescbc')}
---
apiVersion: v1alpha1
kind: HostnameConfig`;
  expect(findEncryptionConfigs(machine)).toEqual([machine]);
  expect(findEncryptionConfigs('machine: { type: worker }')).toEqual([]);
  const account = '/registry/serviceaccounts/shop/web';
  const named = Buffer.from(encryptedValue(account).toString('latin1').replace(':key1:', ':key2:'), 'latin1');
  expect(decodeObject(decrypt([machine], account, named))?.kind).toBe('ServiceAccount');
  expect(decodeObject(decrypt([machine], SECRET))?.kind).toBe('Secret');
});

it('the value decryptor decrypts values of a hosted control plane, whose configuration is in a Secret', () => {
  const makeSecret = (text: string): string =>
    toYaml({
      apiVersion: 'v1',
      kind: 'Secret',
      data: { 'config.yaml': Buffer.from(text).toString('base64') },
    });
  const found = findEncryptionConfigs([makeSecret('no keys'), makeSecret(stringify(config))].join('---\n'));
  expect(found).toEqual([stringify(config)]);
  expect(decodeObject(decrypt(found, SECRET))?.kind).toBe('Secret');
});

it('an EncryptionConfiguration is found in one line of JSON, in any order of its fields', () => {
  const text = JSON.stringify({ apiVersion: 'v1', kind: 'EncryptionConfiguration', resources: [] });
  expect(findEncryptionConfigs(text)).toEqual([text]);
});

it('the value decryptor returns an unencrypted value unchanged', () => {
  const value = Buffer.from('k8s\0 and more');
  expect(decrypt([], SECRET, value)).toBe(value);
});

it('the value decryptor tries every configuration when several have a key with the same name', () => {
  const old = JSON.stringify(config).replaceAll(/"secret":"..../g, '"secret":"AAAA');
  for (const key of [SECRET, CONFIG_MAP])
    expect(decodeObject(decrypt([old, JSON.stringify(config)], key))).toBeDefined();
});

it('the value decryptor does not decrypt a value that was moved to another etcd key', () => {
  expect(
    catchError(() =>
      decrypt([JSON.stringify(config)], '/registry/configmaps/shop/other', encryptedValue(CONFIG_MAP)),
    ),
  ).toEqual({
    code: 'value.encrypted',
    message:
      'The value is encrypted with the aesgcm key "key1", but the given key with that name does not decrypt it.',
    advice: 'Provide the EncryptionConfiguration that the API server used when the value was written.',
  });
});

it.each([
  ['k8s:enc:aescbc:v1:key7:x', 'The value is encrypted with the aescbc key "key7".'],
  ['k8s:enc:kms:v2:cloud:x', 'The value is encrypted by the KMS plugin "cloud" (v2).'],
  ['k8s:enc:kms:v1:vault:x', 'The value is encrypted by the KMS plugin "vault" (v1).'],
  ['k8s:enc:', 'The value is encrypted, but its header does not name a key.'],
])('the value decryptor explains what is needed to decrypt %j', (value, message) => {
  expect(catchError(() => decrypt([JSON.stringify(config)], SECRET, Buffer.from(value)))).toMatchObject({
    code: 'value.encrypted',
    message,
  });
});

const KEY = 'resources: [{ providers: [{ secretbox: { keys: [{ name: a, secret: c2VjcmV0 }] } }] }]';

it.each([
  ['resources: [', 'The EncryptionConfiguration is not valid YAML at line 1, column 13.'],
  ['kind: Pod', 'The file is not an EncryptionConfiguration: it has no resources.'],
  ['', 'The file is not an EncryptionConfiguration: it has no resources.'],
  [KEY, 'The secretbox key "a" has 6 bytes, but must have 32.'],
  [KEY.replace('secretbox', 'aesgcm'), 'The aesgcm key "a" has 6 bytes, but must have 16, 24 or 32.'],
  [
    KEY.replace('secret:', 'text:'),
    'The EncryptionConfiguration has a key without a name or a secret for the provider secretbox.',
  ],
])('the value decryptor rejects the configuration %j', (text, message) => {
  expect(catchError(() => createDecryptor([text]))).toMatchObject({ code: 'encryption-config.bad', message });
});
