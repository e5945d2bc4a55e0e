import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { createEmptyFields, type KeyValueFields, parseCanonicalKeyValue } from '@etcd-kloset/mvcc';
import { listFirstKeySegmentsOfKind } from '@etcd-kloset/kubernetes/resources';

/**
 * The default key prefixes of kube-apiserver and of OpenShift's API servers. Every key under them counts as a
 * Kubernetes key, whatever its value.
 */
export const KNOWN_PREFIXES: readonly string[] = ['/registry/', '/kubernetes.io/', '/openshift.io/'];

/**
 * Whether a snapshot is of a Kubernetes cluster. This also works for older records, which do not list
 * prefixes and recognised only `/registry`.
 */
export function isKubernetesSnapshot({ kubernetes }: Pick<SnapshotSummary, 'kubernetes'>): boolean {
  return (kubernetes?.keys ?? 0) > 0;
}

/** The prefixes of the Kubernetes keys in a snapshot, each with a slash at both ends. */
export function listKubernetesKeyPrefixes({
  kubernetes,
}: {
  readonly kubernetes?: { readonly prefixes?: readonly string[] | undefined } | undefined;
}): readonly string[] {
  return kubernetes?.prefixes?.map((prefix) => (prefix === '/' ? '/' : `${prefix}/`)) ?? KNOWN_PREFIXES;
}

/** The classification of a row. */
type RowClass =
  | { readonly prefix: string; readonly encryption: EncryptedValues | undefined }
  /**
   * The row matched none of the `knownPrefixes` known at the time, but it may match one that is discovered
   * later.
   */
  | { readonly prefix: undefined; readonly knownPrefixes: number };

/** The class of rows that cannot belong to Kubernetes under any prefix. */
const FOREIGN = 0;

/**
 * Limits the distinct kinds of encrypted values, to bound the size of the record. A real cluster has a
 * handful.
 */
const MAX_ENCRYPTIONS = 1000;

const OTHER_CLASS = { provider: 'other', key: '', resource: '' };

/** Limits how many API servers with different prefixes are recognised in one etcd. */
const MAX_PREFIXES = 256;

const SLASH = 0x2f;

interface Prefix {
  readonly text: string;
  readonly bytes: Uint8Array;
  readonly plainClass: number;
}

/**
 * Classifies streamed rows as Kubernetes rows or others. Default prefixes are known in advance. Other
 * prefixes are discovered from values, possibly after some of their rows have passed: see `needsReclassification`.
 */
export class KubernetesRows {
  /** Indexed by the number that `classify` returns. */
  readonly classes: RowClass[] = [{ prefix: undefined, knownPrefixes: Infinity }];
  readonly #fields = createEmptyFields();
  readonly #classNumberByEncryption = new Map<string, number>();
  #prefixes: readonly Prefix[] = [];
  #undecidedClassNumber = FOREIGN;

  constructor() {
    for (const prefix of KNOWN_PREFIXES) this.#registerPrefix(prefix);
  }

  /** Returns the class number of a row whose encoded KeyValue spans `valueStart` to `end`. */
  classify(bytes: Uint8Array, keyStart: number, keyEnd: number, valueStart: number, end: number): number {
    // An API server's prefix always starts with a slash, even if its --etcd-prefix option does not.
    if (bytes[keyStart] !== SLASH || keyStart === keyEnd) return FOREIGN;
    const keyValueFields = this.#fields;
    const knownPrefix = this.#matchPrefix(bytes, keyStart, keyEnd);
    if (knownPrefix === undefined && !mayBeKubernetesValue(bytes, keyEnd, end))
      return this.#undecidedClassNumber;
    if (!parseCanonicalKeyValue(bytes, valueStart, end, keyValueFields))
      return knownPrefix?.plainClass ?? this.#undecidedClassNumber;
    const matchedPrefix =
      knownPrefix ?? this.#discoverPrefix(bytes, { start: keyStart, end: keyEnd }, keyValueFields);
    if (matchedPrefix === undefined) return this.#undecidedClassNumber;
    if (!isEncrypted(bytes, keyValueFields.valueStart, keyValueFields.valueEnd))
      return matchedPrefix.plainClass;
    const keyPathSpan = { start: keyStart + matchedPrefix.bytes.length, end: keyEnd };
    return this.#findOrAddEncryptedRowClass(
      matchedPrefix.text,
      parseEncryptionPrefix(bytes, keyPathSpan, getValueSpan(keyValueFields)),
    );
  }

  /**
   * Whether rows of this class must be classified again, because more prefixes have been discovered since.
   */
  needsReclassification(classNumber: number): boolean {
    const rowClass = this.classes[classNumber]!;
    return rowClass.prefix === undefined && rowClass.knownPrefixes < this.#prefixes.length;
  }

  #matchPrefix(bytes: Uint8Array, start: number, end: number): Prefix | undefined {
    const prefixes = this.#prefixes;
    for (let i = 0; i < prefixes.length; i++)
      if (startsWith(bytes, start, end, prefixes[i]!.bytes)) return prefixes[i];
    return undefined;
  }

  #discoverPrefix(bytes: Uint8Array, key: Span, fields: KeyValueFields): Prefix | undefined {
    if (this.#prefixes.length >= MAX_PREFIXES) return undefined;
    const inferredPrefix = inferApiServerPrefix(bytes, key, getValueSpan(fields));
    return inferredPrefix === undefined ? undefined : this.#registerPrefix(inferredPrefix);
  }

  #registerPrefix(text: string): Prefix {
    const unencryptedClassNumber = this.classes.push({ prefix: text, encryption: undefined }) - 1;
    const prefix = { text, bytes: Buffer.from(text, 'latin1'), plainClass: unencryptedClassNumber };
    // Keep the prefix "/" last, so that it does not capture the rows of more specific prefixes.
    this.#prefixes =
      this.#prefixes.at(-1)?.text === '/'
        ? this.#prefixes.toSpliced(-1, 0, prefix)
        : [...this.#prefixes, prefix];
    this.#undecidedClassNumber =
      this.classes.push({ prefix: undefined, knownPrefixes: this.#prefixes.length }) - 1;
    return prefix;
  }

  #findOrAddEncryptedRowClass(prefix: string, encryptedValues: EncryptedValues): number {
    const existingClassNumber = this.#classNumberByEncryption.get(
      buildEncryptionClassKey(prefix, encryptedValues),
    );
    if (existingClassNumber !== undefined) return existingClassNumber;
    const encryption = this.#classNumberByEncryption.size < MAX_ENCRYPTIONS ? encryptedValues : OTHER_CLASS;
    const classKey = buildEncryptionClassKey(prefix, encryption);
    const classNumber =
      this.#classNumberByEncryption.get(classKey) ?? this.classes.push({ prefix, encryption }) - 1;
    this.#classNumberByEncryption.set(classKey, classNumber);
    return classNumber;
  }
}

function getValueSpan({ valueStart, valueEnd }: KeyValueFields): Span {
  return { start: valueStart, end: valueEnd };
}

function buildEncryptionClassKey(
  prefix: string,
  { provider, key: encryptionKeyName, resource }: EncryptedValues,
): string {
  return JSON.stringify([prefix, provider, encryptionKeyName, resource]);
}

const ENCRYPTED = Buffer.from('k8s:enc:');

/** This many bytes of a value are enough to read its type, because type names are short. */
const HEAD_BYTES = 512;

/** The prefix is stored in the snapshot record, so its length must be bounded. */
const MAX_PREFIX_BYTES = 256;

const PROTOBUF = Buffer.from('k8s\0');

const JSON_OBJECT = Buffer.from('{"apiVersion":"');

/**
 * Matches the start of a built-in kind: runtime.Unknown with TypeMeta
 * (apimachinery/pkg/runtime/generated.proto).
 */
const TYPE_META = /^k8s\0\n[^]\n[^]([\w./-]+)\x12[^]([A-Z]\w*)/;

/**
 * Matches a custom resource, whose JSON keys Go sorts. Typed structs of other programs start with `kind`
 * instead.
 */
const CUSTOM = /^\{"apiVersion":"([\w.-]+)\/\w+",[^]*?"kind":"[A-Z]/;

const ENCRYPTED_WHOLE = /^k8s:enc:[\w.-]+:v\d+:[\w./-]+:/;

/**
 * Infers an API server's `--etcd-prefix` from one row. The value must be a Kubernetes object, and the key
 * must have the path for that type, such as `PREFIX/pods/default/web`. A value that only resembles an object
 * is not enough.
 *
 * @returns the prefix with a slash at both ends
 */
export function inferApiServerPrefix(bytes: Uint8Array, key: Span, value: Span): string | undefined {
  const expectedKeyPaths = findExpectedKeyPaths(bytes, value);
  if (expectedKeyPaths === undefined) return undefined;
  const keySegments = toLatin1(bytes, key.start, key.end).split('/');
  const maxResourceIndex = keySegments.length - 1 - expectedKeyPaths.partsBelow;
  const isKnownResourceSegment = (part: string, i: number): boolean =>
    i <= maxResourceIndex && expectedKeyPaths.names.includes(part);
  // Prefer to treat the first component as the prefix, even if it is named like a resource. Otherwise the
  // prefix is "/".
  const resourceIndex = keySegments.findIndex((part, i) => i >= 2 && isKnownResourceSegment(part, i));
  if (resourceIndex < 0) return isKnownResourceSegment(keySegments[1] ?? '', 1) ? '/' : undefined;
  const prefix = `${keySegments.slice(0, resourceIndex).join('/')}/`;
  return prefix.length > MAX_PREFIX_BYTES ? undefined : prefix;
}

const VALUE_TAG = 0x2a;

/**
 * A fast check of the first bytes of the value. It rules out nearly all non-Kubernetes rows without parsing
 * them.
 *
 * @param keyEnd the offset of the row's fields that follow the key
 */
function mayBeKubernetesValue(bytes: Uint8Array, keyEnd: number, end: number): boolean {
  let offset = keyEnd;
  // Skip the numeric fields, each a tag and a varint. The last varint skipped is the length of the value.
  for (let tag = 0; tag !== VALUE_TAG; offset++) {
    if (offset >= end) return false;
    tag = bytes[offset++]!;
    while (bytes[offset]! >= 0x80) offset++;
  }
  const secondByte = bytes[offset + 1];
  return bytes[offset] === PROTOBUF[0]
    ? secondByte === PROTOBUF[1]
    : secondByte === JSON_OBJECT[1] && bytes[offset + 2] === JSON_OBJECT[2];
}

interface ExpectedKeyPaths {
  readonly names: readonly string[];
  /** The minimum number of path components that follow the name in the key. */
  readonly partsBelow: number;
}

function findExpectedKeyPaths(bytes: Uint8Array, { start, end }: Span): ExpectedKeyPaths | undefined {
  const readValueHead = (): string => toLatin1(bytes, start, Math.min(end, start + HEAD_BYTES));
  if (startsWith(bytes, start, end, PROTOBUF)) {
    const [, apiVersion, kind] = TYPE_META.exec(readValueHead()) ?? [];
    if (apiVersion === undefined || kind === undefined) return undefined;
    const group = apiVersion.split('/', 1)[0]!;
    return {
      names: [...listFirstKeySegmentsOfKind(kind), ...(group.includes('.') ? [group] : [])],
      partsBelow: 1,
    };
  }
  if (startsWith(bytes, start, end, JSON_OBJECT)) {
    const group = CUSTOM.exec(readValueHead())?.[1];
    return group === undefined ? undefined : { names: [group], partsBelow: 2 };
  }
  // An encrypted value hides its type, so assume one of two resources. Nearly every cluster that encrypts includes
  // these two namespaced resources.
  if (startsWith(bytes, start, end, ENCRYPTED) && ENCRYPTED_WHOLE.test(readValueHead()))
    return { names: ['secrets', 'configmaps'], partsBelow: 2 };
  return undefined;
}

/** What the prefix of a value that Kubernetes encrypted at rest reveals. */
interface EncryptedValues {
  /** `aescbc`, `aesgcm`, `secretbox`, `kms` …; `unknown` when the prefix is not as Kubernetes writes it. */
  readonly provider: string;
  readonly key: string;
  /** The first path component after the API server's prefix. */
  readonly resource: string;
}

/** Only this many bytes are searched, because the names of providers and keys are short. */
const MAX_ENCRYPTION_PREFIX_BYTES = 300;

const WHOLE_PREFIX = /^k8s:enc:([\w.-]{1,64}):v\d{1,3}:([\w./-]{1,128}):/;

const UNKNOWN = 'unknown';

export function isEncrypted(bytes: Uint8Array, start: number, end: number): boolean {
  return startsWith(bytes, start, end, ENCRYPTED);
}

/**
 * Reads the prefix that Kubernetes puts before values it encrypted itself: `k8s:enc:PROVIDER:vN:KEY:`
 * (kubernetes apiserver/pkg/storage/value/encrypt). The identity provider writes none.
 *
 * @param path the key below the prefix of the API server
 */
export function parseEncryptionPrefix(bytes: Uint8Array, path: Span, value: Span): EncryptedValues {
  const valueHead = toLatin1(
    bytes,
    value.start,
    Math.min(value.end, value.start + MAX_ENCRYPTION_PREFIX_BYTES),
  );
  // If the prefix is malformed, report `unknown`. No part of a value may enter the record, which can be read without
  // the owner key.
  const [, provider = UNKNOWN, keyName = UNKNOWN] = WHOLE_PREFIX.exec(valueHead) ?? [];
  const resource = toLatin1(bytes, path.start, path.end).split('/', 1)[0] ?? '';
  return { provider, key: keyName, resource };
}

/** A range of byte offsets. */
interface Span {
  readonly start: number;
  readonly end: number;
}

export function startsWith(bytes: Uint8Array, start: number, end: number, prefix: Uint8Array): boolean {
  if (end - start < prefix.length) return false;
  for (let i = 0; i < prefix.length; i++) if (bytes[start + i] !== prefix[i]) return false;
  return true;
}

/** Decodes a byte range as Latin-1, which gives one character for each byte. */
function toLatin1(bytes: Uint8Array, start: number, end: number): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1', start, end);
}
