import { escapeForTerminal } from '@etcd-kloset/errors';
import { toTextOrBase64Field, type KeyEntry, formatKey, type KeyView } from '@etcd-kloset/inspect';
import {
  decodeObject,
  typeHasSecretFields,
  type JsonObject,
  KubernetesError,
  type KnownTypes,
  type KubernetesObject,
  toManifest,
  maskSecrets,
  parseObjectKey,
  toYaml,
  readObjectType,
  type ValueDecryptor,
  withoutManagedFields,
} from '@etcd-kloset/kubernetes';
import { ApiError } from '../api-error.ts';

type Place = Pick<KeyEntry, 'key' | 'latin1'>;

/** A value, decrypted and decoded as far as possible. */
export interface DecodedValue {
  /** Decrypted if Kubernetes encrypted the value and the key is available. */
  readonly bytes: Uint8Array;
  readonly object: KubernetesObject | undefined;
  /** Whether the value may contain secrets. A value that cannot be decrypted or decoded counts as secret. */
  readonly isSecret: boolean;
  /** Explains why an expected Kubernetes object could not be decoded. */
  readonly remark: string | undefined;
}

/** @param prefixes the key prefixes that Kubernetes uses */
export function decodeValue(
  entry: Place,
  value: Uint8Array,
  decryptor: ValueDecryptor,
  prefixes: readonly string[],
): DecodedValue {
  const bytes = tryDecrypt(decryptor, entry, value);
  if (bytes instanceof KubernetesError)
    return { bytes: value, object: undefined, isSecret: true, remark: bytes.message };
  const sharedFields = { bytes, isSecret: mayBeSecret(entry, bytes, prefixes) };
  const object = decodeObject(bytes);
  if (object !== undefined) return { ...sharedFields, object, remark: undefined };
  const type = readObjectType(bytes);
  const hasKubernetesType = typeof type === 'object';
  const remark = hasKubernetesType
    ? `It is a ${type.kind} of ${type.apiVersion}, which cannot be decoded.`
    : 'The key is under the Kubernetes prefix, but its value is not a Kubernetes object.';
  const isKubernetesObjectKey = parseObjectKey(entry.latin1, prefixes) !== undefined;
  return { ...sharedFields, object, remark: hasKubernetesType || isKubernetesObjectKey ? remark : undefined };
}

/**
 * Wraps a view so that reads skip values that may contain secrets. @param onLeftOut called for each skipped
 * value
 */
export function withoutSecrets(
  view: KeyView,
  decryptor: ValueDecryptor,
  onLeftOut: (entry: KeyEntry) => void,
): KeyView {
  return {
    ...view,
    readValues: (entries, take, signal) =>
      view.readValues(
        entries,
        (at, value) => {
          const bytes = tryDecrypt(decryptor, entries[at]!, value);
          const isHidden =
            bytes instanceof KubernetesError || mayBeSecret(entries[at]!, bytes, view.kubernetes);
          if (isHidden) onLeftOut(entries[at]!);
          else return take(at, value);
        },
        signal,
      ),
  };
}

function tryDecrypt(
  decryptor: ValueDecryptor,
  { key }: Place,
  value: Uint8Array,
): Uint8Array | KubernetesError {
  try {
    return decryptor.decrypt(key, value);
  } catch (error) {
    if (error instanceof KubernetesError) return error;
    throw error;
  }
}

/** An unrecognized value under a Kubernetes prefix is treated as a secret. */
function mayBeSecret({ latin1 }: Place, bytes: Uint8Array, prefixes: readonly string[]): boolean {
  const type = readObjectType(bytes);
  return typeof type === 'object'
    ? typeHasSecretFields(type)
    : parseObjectKey(latin1, prefixes) !== undefined;
}

interface ShowOptions {
  readonly as: 'object' | 'yaml' | 'value';
  readonly showSecrets: boolean;
}

/** The fields that describe a value in a response. */
export function toValueFields(
  { bytes, object, isSecret: hasSecrets, remark }: DecodedValue,
  { as: outputFormat, showSecrets }: ShowOptions,
): JsonObject {
  const isHidden = hasSecrets && !showSecrets;
  const sharedFields = { masked: isHidden, ...(remark !== undefined && { remark }) };
  if (object === undefined || outputFormat === 'value')
    return isHidden ? sharedFields : { ...sharedFields, ...toTextOrBase64Field('value', bytes) };
  const shownObject = isHidden ? maskSecrets(object.object) : object.object;
  return {
    ...sharedFields,
    ...(outputFormat === 'yaml'
      ? { yaml: toYaml(withoutManagedFields(shownObject)) }
      : { object: shownObject }),
    ...(object.unknownFields.length > 0 && { unknownFields: object.unknownFields }),
  };
}

/**
 * The manifest as YAML, preceded by comments about what was removed.
 *
 * @throws ApiError `look.no-object`, `look.masked`
 */
export function renderManifest(
  { latin1 }: KeyEntry,
  { object, isSecret: hasSecrets, remark }: DecodedValue,
  showSecrets: boolean,
  types: KnownTypes,
): string {
  const name = formatKey(latin1);
  if (hasSecrets && !showSecrets) {
    throw new ApiError(
      'look.masked',
      `${name} contains secrets, and applying a masked manifest would overwrite them.`,
      {
        advice: 'Use showSecrets=true with an API key that allows it.',
      },
    );
  }
  if (object === undefined) {
    throw new ApiError('look.no-object', remark ?? `${name} is not a Kubernetes object.`, {
      advice: 'GET /v1/snapshots/{snapshot}/value returns the raw value.',
    });
  }
  const { manifest, removed: removedFields, remarks } = toManifest(object.object, { types });
  const comments = [
    ...removedFields.map((field) => `without ${field}`),
    ...object.unknownFields.map((field) => `without the unknown field ${field}`),
    ...remarks,
  ];
  return formatYamlComments(comments) + toYaml(manifest);
}

/** Formats remarks as YAML comments, one per line. */
export function formatYamlComments(remarks: readonly string[]): string {
  return remarks.map((remark) => `# ${escapeForTerminal(remark.replaceAll(/\s+/g, ' '))}\n`).join('');
}
