import { getHeapStatistics } from 'node:v8';
import { KlosetStoreError } from '../errors.ts';
import { ByteReader } from '../format/byte-reader-writer.ts';
import { compress, decompress, decompressAsync, releaseBuffer } from '../format/compress.ts';
import { type PayloadSections } from '../format/rows-payload.ts';
import { decodeHeader, encodeHeader, FORMAT_VERSION, HEADER_BYTES } from './header.ts';
import { decryptWithOneTimeKey, encryptWithOneTimeKey, TAG_BYTES } from '../crypto/encrypt-metadata.ts';
import { CHUNK_SUITE, createHpkeExporter, type HpkeExporter } from '../crypto/hpke-exporter.ts';
import {
  decryptionError,
  encodeContext,
  joinLengthPrefixed,
  type ObjectContext,
  encodeU32,
} from '../crypto/object-context.ts';
import {
  expandXWingSeed,
  parseXWingPublicKey,
  xWingDecapsulate,
  xWingEncapsulate,
  type XWingPrivateKey,
  type XWingPublicKey,
} from '../crypto/x-wing.ts';
import { type KeyRing } from '../keys/key-ring.ts';

/** What the sections of a chunk hold. */
export const CHUNK_KINDS = ['rows', 'buckets', 'blocks'] as const;
export type ChunkKind = (typeof CHUNK_KINDS)[number];

/** The bytes that encryption adds to a section. */
const SECTION_OVERHEAD = TAG_BYTES;

const ENC_BYTES = 1120;
/** A chunk has an index section and a values section. */
const SECTION_COUNT = 2;
/** The header, the kind, and the plain and encrypted size of each of the two sections. */
const HEAD_BYTES = HEADER_BYTES + 1 + 16;
/**
 * The limit in bytes for a section's uncompressed size, far above any real section. A larger declared size is rejected
 * before memory is allocated.
 */
const MAX_PLAIN = 1024 * 1024 * 1024;
/** The size limit in bytes for a chunk's index section. It is enough for a million rows with keys of a few hundred bytes. */
const MAX_INDEX = 256 * 1024 * 1024;
/**
 * The share of the heap that one decompressed chunk may use. Several chunks are decrypted at a time, and their
 * encrypted bytes are in memory too.
 */
const HEAP_SHARE = 1 / 4;
/**
 * A decompressed chunk of this size is allowed regardless of the heap limit. The largest real chunk holds the buckets
 * other than `key`, at most 64 MiB.
 */
const ALWAYS_ALLOWED_BYTES = 96 * 1024 * 1024;

interface ChunkKey {
  readonly store: string;
  readonly cluster: string;
  readonly epoch: number;
}

/** Sections of which the values section is already compressed. */
export interface PrecompressedSections {
  readonly index: Uint8Array;
  /** `length` is the uncompressed size. */
  readonly values: { readonly frame: Uint8Array; readonly length: number };
}

/**
 * Compresses and encrypts a chunk:
 *
 * ```
 *    9  header `KLC` (see header.ts)
 *    1  kind: 1 rows, 2 buckets, 3 blocks
 *   16  index section: plain bytes, encrypted bytes; values section: the same (u32 each, little-endian)
 * 1120  HPKE's encapsulated key
 *    …  index section, values section: Zstandard, then encrypted, each with the first 26 bytes as AAD
 * ```
 *
 * @param level Zstandard's level
 * @returns parts of the object, to be put one after the other
 */
export function encryptChunk(
  publicKey: Uint8Array,
  key: ChunkKey,
  kind: ChunkKind,
  { index: indexSection, values: valuesSection }: PayloadSections | PrecompressedSections,
  level = 3,
): Uint8Array[] {
  const compressedSections = [
    compress(indexSection, level),
    'frame' in valuesSection ? valuesSection.frame : compress(valuesSection, level),
  ];
  const headerBytes = Buffer.alloc(HEAD_BYTES);
  headerBytes.set(encodeHeader('KLC', key.epoch));
  headerBytes[HEADER_BYTES] = CHUNK_KINDS.indexOf(kind) + 1;
  [indexSection, valuesSection].forEach((plaintext, i) => {
    headerBytes.writeUInt32LE(plaintext.length, HEADER_BYTES + 1 + i * 8);
    headerBytes.writeUInt32LE(compressedSections[i]!.length + SECTION_OVERHEAD, HEADER_BYTES + 5 + i * 8);
  });
  const { enc: encapsulatedKey, ciphertexts } = encryptSections(
    publicKey,
    buildChunkEncryptionContext(key),
    compressedSections.map((plaintext) => ({ plain: plaintext, aad: headerBytes })),
  );
  compressedSections.forEach(releaseBuffer);
  return [headerBytes, encapsulatedKey, ...ciphertexts];
}

/**
 * Checks a chunk's declared size against the available memory, before any is allocated. An attacker with a
 * writer key can make a few kilobytes decompress to two gigabytes, which would crash a service for all
 * clusters. Call this on the main thread, whose heap limit reflects the memory of the process.
 *
 * @param bytes the whole object
 * @returns an `object.too-large` error, or undefined if the chunk fits
 */
export function findChunkTooLargeError(bytes: Uint8Array, name: string): KlosetStoreError | undefined {
  if (bytes.length < HEAD_BYTES) return undefined;
  const headerView = new DataView(bytes.buffer, bytes.byteOffset);
  const declaredUncompressedSize =
    headerView.getUint32(HEADER_BYTES + 1, true) + headerView.getUint32(HEADER_BYTES + 9, true);
  const maxBytes = Math.max(
    ALWAYS_ALLOWED_BYTES,
    Math.floor(getHeapStatistics().heap_size_limit * HEAP_SHARE),
  );
  if (declaredUncompressedSize <= maxBytes) return undefined;
  return new KlosetStoreError(
    'object.too-large',
    `${name} decompresses to ${declaredUncompressedSize} bytes, but this process has memory for only ${maxBytes}.`,
    {
      advice:
        'Normal chunks have about 8 MiB, so find out who made this backup. If it is genuine, restore it with the command line on a machine with more memory.',
      context: { object: name },
    },
  );
}

/** An epoch's private data key, or the keys of one chunk's sections. */
export type DecryptionKey = Uint8Array | { readonly sectionKeys: readonly Uint8Array[] };

/**
 * Returns the lookup of the key with which a ring opens a chunk. A delegated ring asks its owner first. Opening the
 * chunk reports a malformed header, and not this function.
 *
 * @param bytes at least the first {@link CHUNK_PREFIX_BYTES} bytes of an intact chunk
 */
export async function fetchChunkKey(
  ring: KeyRing,
  bytes: Uint8Array,
): Promise<(epoch: number) => DecryptionKey> {
  if (ring.delegation === undefined) return (epoch) => ring.dataPrivateKey(epoch);
  const prefix = Buffer.from(bytes.subarray(0, CHUNK_PREFIX_BYTES));
  const sectionKeys =
    prefix.length < CHUNK_PREFIX_BYTES
      ? []
      : await ring.delegation.fetchSectionKeys(
          prefix.readUInt32LE(HEADER_BYTES - 4),
          prefix.subarray(HEAD_BYTES),
        );
  return () => ({ sectionKeys });
}

/**
 * Derives the keys of a chunk's sections from its encapsulated key. The caller need not trust that value: HPKE's `info`
 * binds the result to the given cluster, so the header of another cluster's chunk yields keys that open nothing.
 *
 * @returns no keys for an unknown epoch or a malformed encapsulated key
 * @throws `key.needs-owner`
 */
export function deriveChunkSectionKeys(
  ring: KeyRing,
  cluster: string,
  epoch: number,
  encapsulatedKey: Uint8Array,
): Uint8Array[] {
  if (!ring.epochs.some((each) => each.epoch === epoch)) return [];
  const privateKey = ring.dataPrivateKey(epoch);
  const context = buildChunkEncryptionContext({ store: ring.store, cluster, epoch });
  try {
    return deriveSectionKeys(privateKey, encapsulatedKey, context, SECTION_COUNT);
  } catch (error) {
    if (error instanceof KlosetStoreError && error.code === 'seal.does-not-open') return [];
    throw error;
  }
}

export interface OpenChunk {
  readonly kind: ChunkKind;
  decryptIndex(): Uint8Array;
  decryptValues(): Uint8Array;
  /** Returns both sections, decompressed in Node's thread pool. */
  decryptSections(): Promise<PayloadSections>;
}

/**
 * Opens a chunk. Each section is decrypted only when it is requested.
 *
 * @param bytes the whole object. The caller must have verified its SHA-256 against its name
 * @param getKey the result of {@link fetchChunkKey}
 * @param name the object's name in the store, for errors
 * @throws `object.malformed`, `store.newer-format`, `seal.does-not-open`
 */
export function openChunk(
  bytes: Uint8Array,
  getKey: (epoch: number) => DecryptionKey,
  key: Omit<ChunkKey, 'epoch'>,
  name: string,
): OpenChunk {
  const {
    kind,
    sizes: sectionSizes,
    reader,
    opener: decrypter,
    head: headerBytes,
  } = parseChunkPrefix(bytes, getKey, key, name);
  const ciphertexts = sectionSizes.map((size) => reader.readBytes(size.sealed));
  reader.requireEnd();
  const decryptSection = (i: number): readonly [bytes: Uint8Array, size: number] => {
    const uncompressedSize = sectionSizes[i]!.plain;
    if (uncompressedSize > MAX_PLAIN)
      throw decompressionError(name, new RangeError(`a section claims ${uncompressedSize} bytes`));
    return [decrypter.decrypt(i, ciphertexts[i]!, headerBytes), uncompressedSize];
  };
  const decryptAndDecompressSection = (i: number): Uint8Array => {
    const frameAndUncompressedSize = decryptSection(i);
    try {
      return decompress(...frameAndUncompressedSize);
    } catch (cause) {
      throw decompressionError(name, cause);
    }
  };
  const readBothSections = async (): Promise<PayloadSections> => {
    const decryptedSections = [decryptSection(0), decryptSection(1)];
    try {
      const [indexSection, valuesSection] = await Promise.all(
        decryptedSections.map((each) => decompressAsync(...each)),
      );
      return { index: indexSection!, values: valuesSection! };
    } catch (cause) {
      throw decompressionError(name, cause);
    }
  };
  return {
    kind,
    decryptIndex: () => decryptAndDecompressSection(0),
    decryptValues: () => decryptAndDecompressSection(1),
    decryptSections: readBothSections,
  };
}

/** Parses the bytes before the sections. It needs no key. */
function parseChunkLayout(bytes: Uint8Array, name: string) {
  const epoch = decodeHeader('KLC', bytes, name);
  const reader = new ByteReader(bytes.subarray(HEADER_BYTES), name);
  const kind = CHUNK_KINDS[reader.u8() - 1];
  if (kind === undefined) throw reader.malformedError('its kind is unknown');
  const sectionSizes = [0, 1].map(() => ({ plain: reader.u32(), sealed: reader.u32() }));
  return { epoch, kind, sectionSizes, encapsulatedKey: reader.readBytes(ENC_BYTES), reader };
}

/**
 * Checks without a key that a chunk is as long as its header says, and returns what the header declares.
 *
 * @throws `object.malformed`, `store.newer-format`
 */
export function readChunkHeader(bytes: Uint8Array, name: string): { kind: ChunkKind; plainBytes: number } {
  const { kind, sectionSizes, reader } = parseChunkLayout(bytes, name);
  for (const { sealed } of sectionSizes) {
    if (sealed <= SECTION_OVERHEAD) throw reader.malformedError('a section is empty');
    reader.readBytes(sealed);
  }
  reader.requireEnd();
  return { kind, plainBytes: sectionSizes.reduce((sum, { plain }) => sum + plain, 0) };
}

/** Parses the bytes before the sections and prepares their decryption. */
function parseChunkPrefix(
  bytes: Uint8Array,
  getKey: (epoch: number) => DecryptionKey,
  key: Omit<ChunkKey, 'epoch'>,
  name: string,
) {
  const { epoch, kind, sectionSizes, encapsulatedKey, reader } = parseChunkLayout(bytes, name);
  const decrypter = createSectionDecrypter(
    getKey(epoch),
    encapsulatedKey,
    buildChunkEncryptionContext({ ...key, epoch }),
    sectionSizes.length,
  );
  return { kind, sizes: sectionSizes, reader, opener: decrypter, head: bytes.subarray(0, HEAD_BYTES) };
}

/**
 * Returns the offset at which a chunk's index section ends.
 *
 * @param leadingBytes at least the first {@link CHUNK_PREFIX_BYTES} bytes of the chunk
 * @throws `object.malformed`
 */
export function readIndexEndOffset(leadingBytes: Uint8Array, name: string): number {
  decodeHeader('KLC', leadingBytes, name);
  const reader = new ByteReader(leadingBytes.subarray(HEADER_BYTES + 1), name);
  reader.u32();
  return CHUNK_PREFIX_BYTES + reader.u32();
}

/** The size of the part of a chunk that precedes its sections. */
export const CHUNK_PREFIX_BYTES = HEAD_BYTES + ENC_BYTES;

/**
 * Decrypts the index section from the first part of a chunk of rows. The chunk's digest cannot be verified
 * this way, so a holder of a writer key could have substituted the content.
 *
 * @throws the errors of {@link openChunk}
 */
export function decryptIndexSection(
  leadingBytes: Uint8Array,
  getKey: (epoch: number) => DecryptionKey,
  key: Omit<ChunkKey, 'epoch'>,
  name: string,
): Uint8Array {
  const {
    kind,
    sizes: sectionSizes,
    reader,
    opener: decrypter,
    head: headerBytes,
  } = parseChunkPrefix(leadingBytes, getKey, key, name);
  const [{ plain: plainSize, sealed: encryptedSize }] = sectionSizes as [(typeof sectionSizes)[0]];
  if (kind !== 'rows' || plainSize > MAX_INDEX)
    throw decompressionError(name, new RangeError('it is not a chunk of rows'));
  try {
    return decompress(decrypter.decrypt(0, reader.readBytes(encryptedSize), headerBytes), plainSize);
  } catch (cause) {
    throw cause instanceof KlosetStoreError ? cause : decompressionError(name, cause);
  }
}

function decompressionError(name: string, cause: unknown): KlosetStoreError {
  return new KlosetStoreError('object.malformed', `${name} does not decompress`, {
    cause,
    context: { object: name },
  });
}

function buildChunkEncryptionContext({ store, cluster, epoch }: ChunkKey): ObjectContext {
  return { format: FORMAT_VERSION, store, cluster, kind: 'chunk', id: '', epoch };
}

const NO_AAD = new Uint8Array(0);

/** A part of a chunk that is encrypted separately. */
interface PlainSection {
  readonly plain: Uint8Array;
  /** Additional authenticated data, such as the chunk's header. */
  readonly aad?: Uint8Array;
}

interface EncryptedSections {
  /** HPKE's encapsulated key, 1,120 bytes. */
  readonly enc: Uint8Array;
  /** The encrypted sections, in the order given. Each is 16 bytes longer than its plain text. */
  readonly ciphertexts: Uint8Array[];
}

/**
 * Encrypts sections so that only the holder of the private key can decrypt them.
 *
 * It uses HPKE base mode with X-Wing (0x647A), HKDF-SHA256 and the export-only AEAD (0xFFFF), with {@link
 * encodeContext} as info. Section `i` of `n` is encrypted with AES-256-GCM under an exported 32-byte key. The
 * exporter context is the length-prefixed fields `etcd-kloset/v1/chunk-section`, i and n (4 bytes each,
 * big-endian), so a section that is dropped, repeated or moved fails to decrypt. Each key is used once, so
 * the nonce is 12 zero bytes.
 *
 * @param publicKey `KeyRing.dataPublicKey(context.epoch)`. Its parsed form is cached per array
 */
export function encryptSections(
  publicKey: Uint8Array,
  context: ObjectContext,
  sections: readonly PlainSection[],
): EncryptedSections {
  const { sharedSecret, encapsulation } = xWingEncapsulate(getParsedPublicKey(publicKey));
  const exporter = createHpkeExporter(CHUNK_SUITE, sharedSecret, encodeContext(context));
  const ciphertexts = sections.map(({ plain, aad }, index) =>
    encryptWithOneTimeKey(deriveSectionKey(exporter, index, sections.length), aad ?? NO_AAD, plain),
  );
  return { enc: encapsulation, ciphertexts };
}

/** Decrypts the sections of one chunk individually. */
interface SectionDecrypter {
  /** @throws `seal.does-not-open` */
  decrypt(index: number, ciphertext: Uint8Array, aad?: Uint8Array): Uint8Array;
}

/**
 * @param key usually `KeyRing.dataPrivateKey(context.epoch)`, whose parsed form is cached per array
 * @param count the number of sections in the chunk
 * @throws `seal.does-not-open` if `enc` is malformed. Most wrong values fail only when a section is decrypted
 */
export function createSectionDecrypter(
  key: DecryptionKey,
  enc: Uint8Array,
  context: ObjectContext,
  count: number,
): SectionDecrypter {
  const sectionKeys = 'sectionKeys' in key ? key.sectionKeys : deriveSectionKeys(key, enc, context, count);
  return {
    decrypt(index, ciphertext, aad = NO_AAD) {
      const sectionKey = sectionKeys[index];
      const plaintext = sectionKey && decryptWithOneTimeKey(sectionKey, aad, ciphertext);
      if (plaintext === undefined) throw decryptionError(context);
      return plaintext;
    },
  };
}

function deriveSectionKeys(
  privateKey: Uint8Array,
  enc: Uint8Array,
  context: ObjectContext,
  count: number,
): Uint8Array[] {
  const exporter = createHpkeExporter(
    CHUNK_SUITE,
    decapsulateSecret(privateKey, enc, context),
    encodeContext(context),
  );
  return Array.from({ length: count }, (_, index) => deriveSectionKey(exporter, index, count));
}

function deriveSectionKey(exporter: HpkeExporter, index: number, count: number): Uint8Array {
  return exporter(joinLengthPrefixed('etcd-kloset/v1/chunk-section', encodeU32(index), encodeU32(count)));
}

function decapsulateSecret(privateKey: Uint8Array, enc: Uint8Array, context: ObjectContext): Uint8Array {
  const key = getParsedPrivateKey(privateKey);
  try {
    return xWingDecapsulate(key, enc);
  } catch (error) {
    throw decryptionError(context, error);
  }
}

const publicKeys = new WeakMap<Uint8Array, XWingPublicKey>();
const privateKeys = new WeakMap<Uint8Array, XWingPrivateKey>();

function getParsedPublicKey(bytes: Uint8Array): XWingPublicKey {
  return parseWithCache(publicKeys, bytes, parseXWingPublicKey);
}

function getParsedPrivateKey(bytes: Uint8Array): XWingPrivateKey {
  return parseWithCache(privateKeys, bytes, expandXWingSeed);
}

function parseWithCache<Parsed>(
  cache: WeakMap<Uint8Array, Parsed>,
  bytes: Uint8Array,
  parse: (bytes: Uint8Array) => Parsed,
): Parsed {
  const cachedValue = cache.get(bytes);
  if (cachedValue !== undefined) return cachedValue;
  const parsedValue = parse(bytes);
  cache.set(bytes, parsedValue);
  return parsedValue;
}
