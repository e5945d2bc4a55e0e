/* Daily maintenance decodes the same 46,000 segment headers several times. A benchmark that only counts requests can skip that. */
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import zlib from 'node:zlib';

const MAX_INPUT_BYTES = 1024;

/** Makes this process remember the results of key derivations and small decompressions. */
export function memoizeDecoding(): void {
  const { hkdfSync } = crypto;
  const { zstdDecompressSync } = zlib;
  const derivedByKey = new WeakMap<crypto.KeyObject, Map<string, string>>();
  const decompressed = new Map<string, string>();
  const deriveKey: typeof hkdfSync = (digest, key, salt, info, length) => {
    const derive = (): ArrayBuffer => hkdfSync(digest, key, salt, info, length);
    if (!(key instanceof crypto.KeyObject && salt instanceof Uint8Array && info instanceof Uint8Array))
      return derive();
    if (!derivedByKey.has(key)) derivedByKey.set(key, new Map());
    const input = Buffer.concat([Buffer.from(`${digest} ${length} ${salt.length} `), salt, info]);
    return new Uint8Array(lookUp(derivedByKey.get(key)!, input, () => Buffer.from(derive()))).buffer;
  };
  const decompress: typeof zstdDecompressSync = (input, options) =>
    input instanceof Uint8Array && input.length <= MAX_INPUT_BYTES
      ? lookUp(decompressed, Buffer.from(input), () => zstdDecompressSync(input, options))
      : zstdDecompressSync(input, options);
  Object.assign(crypto, { hkdfSync: deriveKey });
  Object.assign(zlib, { zstdDecompressSync: decompress });
  syncBuiltinESMExports();
}

function lookUp(results: Map<string, string>, input: Buffer, compute: () => Buffer): Buffer<ArrayBuffer> {
  const key = input.toString('latin1');
  let result = results.get(key);
  if (result === undefined) results.set(key, (result = compute().toString('latin1')));
  return Buffer.from(result, 'latin1');
}
