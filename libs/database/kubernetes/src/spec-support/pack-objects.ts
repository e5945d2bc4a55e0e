/**
 * Packs objects written by Go's encoders into the fixture for the decoder tests. See fields/README.md.
 *
 *   node src/spec-support/pack-objects.ts FOLDER… > src/spec-support/objects.json.zst
 *
 * Each FOLDER has one subfolder per release, with the files KIND.pb and KIND.json for each kind.
 * `KIND.after_roundtrip.json` exists if the newest release decodes the object differently.
 */
import { existsSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { constants, zstdCompressSync } from 'node:zlib';

const objects: Record<string, { readonly protobuf: string; readonly json: unknown }> = {};
for (const folder of process.argv.slice(2))
  for (const file of globSync('*/*.pb', { cwd: folder }).sort()) {
    if (file.includes('.after_roundtrip.')) continue;
    const kind = path.join(folder, file.slice(0, -'.pb'.length));
    const later = `${kind}.after_roundtrip.json`;
    objects[file.slice(0, -'.pb'.length)] ??= {
      // Hexadecimal compresses better than Base64.
      protobuf: readFileSync(`${kind}.pb`, 'hex'),
      json: JSON.parse(readFileSync(existsSync(later) ? later : `${kind}.json`, 'utf8')) as unknown,
    };
  }
process.stdout.write(
  zstdCompressSync(JSON.stringify(objects), {
    params: {
      [constants.ZSTD_c_compressionLevel]: 19,
      [constants.ZSTD_c_windowLog]: 27,
      [constants.ZSTD_c_enableLongDistanceMatching]: 1,
    },
  }),
);
