import { isDeepStrictEqual } from 'node:util';
import {
  decodeObject,
  isNoisyResource,
  KubernetesError,
  type KubernetesObject,
  findExternalStateAdvice,
  type ObjectKey,
  parseObjectKey,
  readObjectType,
  type ValueDecryptor,
  withoutNoise,
} from '@etcd-kloset/kubernetes';
import {
  type CompareOptions,
  compareViews,
  listEntriesForComparison,
  type KeyWithValue,
} from './compare-views.ts';
import { tryDecodeUtf8 } from './key-text.ts';
import { type KeyView } from './key-view.ts';

/** A value, decoded as far as possible: a Kubernetes object, UTF-8 text or raw bytes. */
export type Content =
  | { readonly is: 'object'; readonly object: KubernetesObject }
  | { readonly is: 'text'; readonly text: string }
  /** `what` is a sentence that explains why the bytes could not be decoded, if the reason is known. */
  | { readonly is: 'bytes'; readonly what: string | undefined };

export interface ReadValue {
  /** The value exactly as etcd stores it. */
  readonly bytes: Uint8Array;
  readonly content: Content;
}

/** A key that differs between two views. */
export interface Change {
  readonly change: 'added' | 'removed' | 'changed';
  /** The key as Latin-1, one character per byte. */
  readonly key: string;
  /** The Kubernetes resource, namespace and name. Undefined for keys that do not belong to Kubernetes. */
  readonly place: ObjectKey | undefined;
  readonly before: ReadValue | undefined;
  readonly after: ReadValue | undefined;
  /** A sentence about external state of this object that a restore does not revert, such as a volume. */
  readonly lookAfter: string | undefined;
}

export interface ChangesOptions extends Pick<
  CompareOptions,
  'prefix' | 'signal' | 'isWanted' | 'spoolSpace'
> {
  /** Decrypts values that Kubernetes encrypted at rest. */
  readonly opener: ValueDecryptor;
  /** Also reports changes to events, leases and heartbeats. */
  readonly withNoise?: boolean | undefined;
  /** Called for each noisy key that is skipped, and for each object in which only noisy fields changed. */
  readonly onNoise?: ((noiseKind: 'key' | 'object') => void) | undefined;
}

/**
 * Yields the changes between two views in key order. By default it omits noise, such as events and
 * heartbeats.
 */
export async function* iterateChangesBetween(
  before: KeyView,
  after: KeyView,
  options: ChangesOptions,
): AsyncGenerator<Change> {
  const {
    opener: decryptor,
    withNoise: includesNoisyChanges = false,
    onNoise: onNoisyChangeSkipped,
  } = options;
  const kubernetesPrefixes = listKubernetesPrefixes(before, after);
  const differences = compareViews(before, after, buildNoiseFilteringOptions(kubernetesPrefixes, options));
  for await (const difference of differences) {
    const [oldValue, newValue] = [
      decodeValueIfPresent(difference.before, decryptor),
      decodeValueIfPresent(difference.after, decryptor),
    ];
    if (!includesNoisyChanges && differsOnlyInNoisyFields(oldValue?.content, newValue?.content)) {
      onNoisyChangeSkipped?.('object');
      continue;
    }
    const key = (difference.before ?? difference.after)!.entry.latin1Key;
    const newestContent = (newValue ?? oldValue)!.content;
    yield {
      change: oldValue === undefined ? 'added' : newValue === undefined ? 'removed' : 'changed',
      key,
      place: parseObjectKey(key, kubernetesPrefixes),
      before: oldValue,
      after: newValue,
      lookAfter:
        newestContent.is === 'object' ? findExternalStateAdvice(newestContent.object.object) : undefined,
    };
  }
}

/** Lists the entries whose values `iterateChangesBetween` may read, so that a caller can thaw their chunks first. */
export function listEntriesToThawForChanges(
  before: KeyView,
  after: KeyView,
  options: Omit<ChangesOptions, 'opener' | 'onNoise'>,
): ReturnType<typeof listEntriesForComparison> {
  return listEntriesForComparison(
    before,
    after,
    buildNoiseFilteringOptions(listKubernetesPrefixes(before, after), options),
  );
}

function listKubernetesPrefixes(...views: readonly KeyView[]): readonly string[] {
  return [...new Set(views.flatMap(({ kubernetesPrefixes }) => kubernetesPrefixes))];
}

function buildNoiseFilteringOptions(
  prefixes: readonly string[],
  {
    prefix,
    signal,
    spoolSpace,
    isWanted: isKeyWanted,
    withNoise: includesNoisyChanges = false,
    onNoise: onNoisyChangeSkipped,
  }: Omit<ChangesOptions, 'opener'>,
): CompareOptions {
  if (includesNoisyChanges) return { prefix, signal, spoolSpace, isWanted: isKeyWanted };
  return {
    prefix,
    signal,
    spoolSpace,
    isWanted: (key) => {
      if (isKeyWanted?.(key) === false) return false;
      const parsedKey = parseObjectKey(key, prefixes);
      if (parsedKey === undefined || !isNoisyResource(parsedKey)) return true;
      onNoisyChangeSkipped?.('key');
      return false;
    },
  };
}

function decodeValueIfPresent(
  keyWithValue: KeyWithValue | undefined,
  decryptor: ValueDecryptor,
): ReadValue | undefined {
  return (
    keyWithValue && {
      bytes: keyWithValue.value,
      content: decryptAndDecodeValue(keyWithValue.entry.key, keyWithValue.value, decryptor),
    }
  );
}

/** Compares decrypted objects, because Kubernetes may have re-encrypted an object without changing it. */
function differsOnlyInNoisyFields(before: Content | undefined, after: Content | undefined): boolean {
  if (before?.is !== 'object' || after?.is !== 'object') return false;
  return isDeepStrictEqual(withoutNoise(before.object.object), withoutNoise(after.object.object));
}

/** Decrypts a value if necessary, and decodes it as a Kubernetes object or as text where possible. */
export function decryptAndDecodeValue(
  key: Uint8Array,
  value: Uint8Array,
  decryptor: ValueDecryptor,
): Content {
  let plaintext = value;
  try {
    plaintext = decryptor.decrypt(key, value);
  } catch (error) {
    if (!(error instanceof KubernetesError)) throw error;
    return { is: 'bytes', what: error.message };
  }
  const object = decodeObject(plaintext);
  if (object !== undefined) return { is: 'object', object };
  const apiVersionAndKind = readObjectType(plaintext);
  if (apiVersionAndKind !== undefined && apiVersionAndKind !== 'encrypted')
    return {
      is: 'bytes',
      what: `It is a ${apiVersionAndKind.kind} of ${apiVersionAndKind.apiVersion}, which this version cannot decode.`,
    };
  // Text never contains a zero byte, but binary numbers that happen to be valid UTF-8 often do.
  const text = plaintext.includes(0) ? undefined : tryDecodeUtf8(plaintext);
  return text === undefined ? { is: 'bytes', what: undefined } : { is: 'text', text };
}
