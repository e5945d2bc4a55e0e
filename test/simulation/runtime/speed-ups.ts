/* Changes to the product's modules that save time and cannot change a result. */

/** The oracle reads the same objects hundreds of times. A corrupt object has other bytes, and errors are not cached. */
const PURE_FUNCTIONS = new Map([
  ['/libs/store/kloset/src/change-log/segment.ts', ['decryptSegmentHeader']],
  ['/libs/store/kloset/src/objects/snapshot-record.ts', ['decryptSummary', 'decryptSnapshotMap']],
  ['/libs/store/kloset/src/objects/chunk-object.ts', ['createSectionDecrypter']],
  ['/libs/store/kloset/src/crypto/signature.ts', ['verifySignature', 'signInContext']],
  ['/libs/store/kloset/src/crypto/encrypt-metadata.ts', ['decryptMetadata']],
  ['/libs/store/kloset/src/keys/derivations.ts', ['deriveClusterId']],
  ['/libs/store/kloset/src/format/object-names.ts', ['parseObjectName']],
]);

/** Buffers for millions of rows keep the garbage collector busy. */
const SMALLER_BUFFERS = new Map<string, readonly [string, string]>([
  ['/libs/store/kloset/src/rows/live-rows.ts', ['BLOCK_ROWS = 16_384', 'BLOCK_ROWS = 64']],
  ['/libs/database/mvcc/src/row-metadata.ts', ['BLOCK_ROWS = 16_384', 'BLOCK_ROWS = 64']],
  ['/libs/database/bbolt/src/write/tree-packer.ts', ['BATCH_BYTES = 1024 * 1024', 'BATCH_BYTES = 32 * 1024']],
  ['/libs/database/bbolt/src/read/file-source.ts', ['1024 * 1024', '16 * 1024']],
]);

/** @param path the module's path in the repository */
export function speedUpModule(path: string, source: string): string {
  const replacement = SMALLER_BUFFERS.get(path);
  return [
    replacement === undefined ? source : source.replaceAll(...replacement),
    ...(PURE_FUNCTIONS.get(path) ?? []).map(
      (name, index) =>
        `import { cacheResults as cache${index} } from '${import.meta.url}'; ${name} = cache${index}(${name});`,
    ),
  ].join('\n');
}

const results = new Map<string, unknown>();
const identities = new Map<unknown, number>();

export function clearCachedResults(): void {
  results.clear();
  identities.clear();
}

/** @public Only the rewritten sources import this function, and knip cannot see them. */
export function cacheResults(compute: (...values: unknown[]) => unknown): typeof compute {
  return (...values) => {
    const key = JSON.stringify([compute.name, toKey(values)]);
    if (!results.has(key)) results.set(key, compute(...values));
    return results.get(key);
  };
}

/** Data counts by its content. Objects with behaviour, such as key rings, count by their identity. */
function toKey(value: unknown): unknown {
  if (value instanceof Uint8Array)
    return Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64');
  if (!(value instanceof Object)) return value;
  const fields = Object.values(value);
  const isData = value.constructor === Object || Array.isArray(value);
  if (isData && !fields.some((field) => typeof field === 'function')) return fields.map(toKey);
  if (!identities.has(value)) identities.set(value, identities.size);
  return { identity: identities.get(value) };
}
