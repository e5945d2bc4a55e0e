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
  type SecretHider,
  toJson,
  type ValueDecryptor,
  withoutManagedFields,
} from '@etcd-kloset/kubernetes';
import { ApiError } from '../api-error.ts';

type Place = Pick<KeyEntry, 'key' | 'latin1Key'>;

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

/** @param kubernetesPrefixes the key prefixes that Kubernetes uses */
export function decodeValue(
  entry: Place,
  value: Uint8Array,
  decryptor: ValueDecryptor,
  kubernetesPrefixes: readonly string[],
): DecodedValue {
  const plaintextOrError = tryDecrypt(decryptor, entry, value);
  if (plaintextOrError instanceof KubernetesError)
    return { bytes: value, object: undefined, isSecret: true, remark: plaintextOrError.message };
  const bytesAndSecretFlag = {
    bytes: plaintextOrError,
    isSecret: mayBeSecret(entry, plaintextOrError, kubernetesPrefixes),
  };
  const object = decodeObject(plaintextOrError);
  if (object !== undefined) return { ...bytesAndSecretFlag, object, remark: undefined };
  const kubernetesType = readObjectType(plaintextOrError);
  const hasKubernetesType = typeof kubernetesType === 'object';
  const decodeFailureReason = hasKubernetesType
    ? `It is a ${kubernetesType.kind} of ${kubernetesType.apiVersion}, which cannot be decoded.`
    : 'The key is under the Kubernetes prefix, but its value is not a Kubernetes object.';
  const isKubernetesObjectKey = parseObjectKey(entry.latin1Key, kubernetesPrefixes) !== undefined;
  return {
    ...bytesAndSecretFlag,
    object,
    remark: hasKubernetesType || isKubernetesObjectKey ? decodeFailureReason : undefined,
  };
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
          const plaintextOrError = tryDecrypt(decryptor, entries[at]!, value);
          const mayHoldSecret =
            plaintextOrError instanceof KubernetesError ||
            mayBeSecret(entries[at]!, plaintextOrError, view.kubernetesPrefixes);
          if (mayHoldSecret) onLeftOut(entries[at]!);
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
function mayBeSecret(
  { latin1Key }: Place,
  bytes: Uint8Array,
  kubernetesPrefixes: readonly string[],
): boolean {
  const kubernetesType = readObjectType(bytes);
  return typeof kubernetesType === 'object'
    ? typeHasSecretFields(kubernetesType)
    : parseObjectKey(latin1Key, kubernetesPrefixes) !== undefined;
}

interface ShowOptions {
  readonly as: 'object' | 'yaml' | 'value';
  readonly showSecrets: boolean;
}

/** The fields that describe a value in a response. */
export function toValueFields(
  { bytes, object, isSecret: hasSecrets, remark: decodeFailureReason }: DecodedValue,
  { as: outputFormat, showSecrets }: ShowOptions,
): JsonObject {
  const mustMaskSecrets = hasSecrets && !showSecrets;
  const maskedAndRemarkFields = {
    masked: mustMaskSecrets,
    ...(decodeFailureReason !== undefined && { remark: decodeFailureReason }),
  };
  if (object === undefined || outputFormat === 'value')
    return mustMaskSecrets
      ? maskedAndRemarkFields
      : { ...maskedAndRemarkFields, ...toTextOrBase64Field('value', bytes) };
  const shownObject = mustMaskSecrets ? maskSecrets(object.object) : object.object;
  return {
    ...maskedAndRemarkFields,
    ...(outputFormat === 'yaml'
      ? { yaml: toYaml(withoutManagedFields(shownObject)) }
      : { object: shownObject }),
    ...(object.unknownFields.length > 0 && { unknownFields: object.unknownFields }),
  };
}

/** Also hides variables and passwords in an object that is not a Secret. */
export function toComparedValueFields(
  value: DecodedValue,
  options: ShowOptions,
  hideSecrets: SecretHider,
): JsonObject {
  if (options.showSecrets || value.object === undefined) return toValueFields(value, options);
  const object = hideSecrets(value.object.object);
  return {
    ...toValueFields({ ...value, object: { ...value.object, object }, isSecret: false }, options),
    masked: value.isSecret || toJson(object) !== toJson(value.object.object),
  };
}

/**
 * The manifest as YAML, preceded by comments about what was removed.
 *
 * @throws ApiError `look.no-object`, `look.masked`
 */
export function renderManifest(
  { latin1Key }: KeyEntry,
  { object, isSecret: hasSecrets, remark: decodeFailureReason }: DecodedValue,
  showSecrets: boolean,
  types: KnownTypes,
): string {
  const printableKey = formatKey(latin1Key);
  if (hasSecrets && !showSecrets) {
    throw new ApiError(
      'look.masked',
      `${printableKey} contains secrets, and applying a masked manifest would overwrite them.`,
      {
        advice: 'Use showSecrets=true with an API key that allows it.',
      },
    );
  }
  if (object === undefined) {
    throw new ApiError(
      'look.no-object',
      decodeFailureReason ?? `${printableKey} is not a Kubernetes object.`,
      {
        advice: 'GET /v1/snapshots/{snapshot}/value returns the raw value.',
      },
    );
  }
  const { manifest, removed: removedFields, remarks: manifestRemarks } = toManifest(object.object, { types });
  const comments = [
    ...removedFields.map((field) => `without ${field}`),
    ...object.unknownFields.map((field) => `without the unknown field ${field}`),
    ...manifestRemarks,
  ];
  return formatYamlComments(comments) + toYaml(manifest);
}

/** Formats remarks as YAML comments, one per line. */
export function formatYamlComments(remarks: readonly string[]): string {
  return remarks.map((remark) => `# ${escapeForTerminal(remark.replaceAll(/\s+/g, ' '))}\n`).join('');
}
