import { parseAllDocuments } from 'yaml';
import { getAtPath, type Json, getStringAtPath } from '../json.ts';
import { KubernetesError } from '../kubernetes-error.ts';

/** The providers whose keys are contained in the configuration file. */
export type KeyProvider = 'aescbc' | 'aesgcm' | 'secretbox';

export interface EncryptionKey {
  readonly provider: KeyProvider;
  readonly name: string;
  readonly secret: Buffer;
}

const SIZES: Readonly<Record<KeyProvider, readonly number[]>> = {
  aescbc: [16, 24, 32],
  aesgcm: [16, 24, 32],
  secretbox: [32],
};

/**
 * Talos keeps no EncryptionConfiguration on disk. It generates one from these fields of the machine
 * configuration, with these key names.
 */
const TALOS_KEYS = [
  { provider: 'secretbox', name: 'key2', field: 'secretboxEncryptionSecret' },
  { provider: 'aescbc', name: 'key1', field: 'aescbcEncryptionSecret' },
] as const;

/**
 * Returns all keys of an EncryptionConfiguration, regardless of the resources they apply to, because each
 * encrypted value names its key. The machine configuration of a Talos control-plane node is accepted too.
 * @param text YAML or JSON.
 * @throws {@link KubernetesError} `encryption-config.bad`
 */
export function parseEncryptionKeys(text: string): readonly EncryptionKey[] {
  const documents = parseYamlDocuments(text);
  const talosKeys = documents.flatMap((document) =>
    TALOS_KEYS.flatMap(({ provider, name, field }) => {
      const secret = getAtPath(document, 'cluster', field);
      return secret === undefined ? [] : [parseKey(provider, { name, secret })];
    }),
  );
  if (talosKeys.length > 0) return talosKeys;
  return listResourceEntries(documents).flatMap(listProviders).flatMap(parseProviderKeys);
}

/**
 * Returns the providers that apply to Secrets. An entry that names them takes precedence over a wildcard.
 * @throws {@link KubernetesError} `encryption-config.bad`
 */
export function listSecretProviders(text: string): readonly Json[] {
  const entries = listResourceEntries(parseYamlDocuments(text));
  const matches = ['secrets', 'secrets.', '*.', '*.*'].map((name) =>
    entries.filter((entry) => asList(getAtPath(entry, 'resources')).includes(name)),
  );
  return (matches.find(({ length }) => length > 0) ?? []).flatMap(listProviders);
}

function listProviders(entry: Json): readonly Json[] {
  return asList(getAtPath(entry, 'providers'));
}

function listResourceEntries(documents: readonly Json[]): readonly Json[] {
  const resources = documents.flatMap((document) => asList(getAtPath(document, 'resources')));
  // The kind is not checked, because it was EncryptionConfig before Kubernetes 1.13.
  if (resources.length === 0)
    throw invalidConfigError('The file is not an EncryptionConfiguration: it has no resources.');
  return resources;
}

/**
 * Finds the encryption configurations in an arbitrary file: either the file itself, or the values of the
 * Secret manifests in it.
 */
export function findEncryptionConfigs(text: string): readonly string[] {
  if (isEncryptionConfig(text)) return [text];
  if (!/^kind: Secret$/m.test(text)) return [];
  return parseAllDocuments(text, { uniqueKeys: false })
    .filter(({ errors }) => errors.length === 0)
    .map((document) => getAtPath(document.toJS() as Json, 'data'))
    .flatMap((data) => Object.keys(data ?? {}).map((name) => getStringAtPath(data, name)))
    .map((value) => Buffer.from(value, 'base64').toString())
    .filter(isEncryptionConfig);
}

function isEncryptionConfig(text: string): boolean {
  return /(^|^\{.*,)["'{\s]*kind["']?\s*:\s*["']?EncryptionConfig|^\s*(secretbox|aescbc)EncryptionSecret\s*:/m.test(
    text,
  );
}

function parseYamlDocuments(text: string): readonly Json[] {
  try {
    return parseAllDocuments(text, { uniqueKeys: false }).map((document) => {
      if (document.errors.length > 0) throw document.errors[0]!;
      return document.toJS() as Json;
    });
  } catch (error) {
    // The cause is dropped because it would quote the file, which is secret.
    const locationText = /at line \d+, column \d+/.exec(String(error))?.[0];
    throw invalidConfigError(
      `The EncryptionConfiguration is not valid YAML${locationText === undefined ? '' : ` ${locationText}`}.`,
    );
  }
}

export function parseProviderKeys(provider: Json): EncryptionKey[] {
  return (Object.keys(SIZES) as KeyProvider[]).flatMap((name) =>
    asList(getAtPath(provider, name, 'keys')).map((key) => parseKey(name, key)),
  );
}

function parseKey(provider: KeyProvider, key: Json): EncryptionKey {
  const name = getAtPath(key, 'name');
  const secretBase64 = getAtPath(key, 'secret');
  if (typeof name !== 'string' || typeof secretBase64 !== 'string')
    throw invalidConfigError(
      `The EncryptionConfiguration has a key without a name or a secret for the provider ${provider}.`,
    );
  const decodedSecret = Buffer.from(secretBase64, 'base64');
  if (!SIZES[provider].includes(decodedSecret.length))
    throw invalidConfigError(
      `The ${provider} key "${name}" has ${decodedSecret.length} bytes, but must have ${SIZES[provider].join(', ').replace(/, (\d+)$/, ' or $1')}.`,
    );
  return { provider, name, secret: decodedSecret };
}

function asList(json: Json | undefined): readonly Json[] {
  return Array.isArray(json) ? (json as readonly Json[]) : [];
}

function invalidConfigError(message: string): KubernetesError {
  return new KubernetesError('encryption-config.bad', message, {
    advice: 'Use the file that the API server gets with --encryption-provider-config.',
  });
}
