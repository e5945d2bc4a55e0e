/**
 * A standalone program in which a thread packs and encrypts chunks of 8 MiB. Buffers count towards the heap
 * limit, as in the services. It prints the peak resident memory in bytes.
 * Usage: `node make-many-chunks.ts CHUNKS`
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { createMasterBundle, createOwnerRing } from '@etcd-kloset/kloset';
import { crc32c } from '@etcd-kloset/mvcc';
import { WorkerThreads } from '@etcd-kloset/snapshot-io';
import { buildEncryptionTarget } from '../4-store/chunk-sink.ts';

const BLOCK = 65_536;
const BLOCKS = 128;

setFlagsFromString('--external-memory-accounted-in-global-limit');
const ring = createOwnerRing(createMasterBundle());
const target = buildEncryptionTarget({ ring, id: ring.getClusterId('prod') }, 1);
const secret = { key: new Uint8Array(32), aad: new Uint8Array(8) };
const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-chunks-'));
const spool = path.join(folder, 'spool');
// A quarter of each block is incompressible.
const blocks = Array.from({ length: BLOCKS }, () =>
  Buffer.alloc(BLOCK, 'a row; ').fill(randomBytes(BLOCK / 4), 0, BLOCK / 4),
);
writeFileSync(spool, Buffer.concat(blocks));
const threads = new WorkerThreads(1);
const chunk = {
  kind: 'blocks' as const,
  spool: openSync(spool, 'r'),
  numbers: Float64Array.from({ length: BLOCKS }, (_, i) => i),
  lengths: new Uint32Array(BLOCKS).fill(BLOCK),
  crcs: Uint32Array.from(blocks, (block) => crc32c(block)),
  target,
  level: 1,
};
for (let left = Number(process.argv[2]); left > 0; left--) {
  const bytes = await threads.packChunkForStaging({ chunk, ...secret });
  await threads.encryptPackedChunk({ bytes, target, level: 1, ...secret });
}
await threads.close();
rmSync(folder, { recursive: true });
// `maxRSS` cannot be used, because it starts from the parent process's value.
const [, peak] = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync('/proc/self/status', 'utf8'))!;
process.stdout.write(`${Number(peak) * 1024}\n`);
