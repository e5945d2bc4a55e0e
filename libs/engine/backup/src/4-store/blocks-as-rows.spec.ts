import { hash } from 'node:crypto';
import { BLOCK_SIZE, createRowHasher } from '@etcd-kloset/kloset';
import { CRC, crc32c, FLAGS, HASH, LENGTH, LOCATION, MAIN, ROW_F64, ROW_U32, SUB } from '@etcd-kloset/mvcc';
import { ID_KEY, ScratchFolder } from '@etcd-kloset/snapshot-io/testing';
import { convertBlocksToRows } from './blocks-as-rows.ts';

let scratch: ScratchFolder;
beforeAll(() => (scratch = new ScratchFolder()));
afterAll(() => scratch.remove());

describe('an opaque file', () => {
  it.each([0, 1, BLOCK_SIZE - 1, BLOCK_SIZE, BLOCK_SIZE + 1, 5 * BLOCK_SIZE + 100])(
    'of %d bytes is split into blocks, with one row each',
    async (size) => {
      const file = Buffer.from(Array.from({ length: size }, (_, i) => (i * 31) % 253));
      // The trailer follows the file in the spool, and must be excluded.
      const spool = scratch.openUnlinkedFile(Buffer.concat([file, Buffer.alloc(32, 0xff)]));
      const spooled = { spool, size, sha256: hash('sha256', file) };
      const { rows, close } = await convertBlocksToRows(spooled, ID_KEY, scratch.folder);
      expect(rows.count).toBe(Math.ceil(size / BLOCK_SIZE));
      const rowHash = createRowHasher(ID_KEY);
      let number = 0;
      for (const { f64, u32, bytes, count } of rows.batches()) {
        for (let i = 0; i < count; i++, number++) {
          const block = file.subarray(number * BLOCK_SIZE, (number + 1) * BLOCK_SIZE);
          const u = i * ROW_U32;
          expect([f64[i * ROW_F64 + MAIN], f64[i * ROW_F64 + LOCATION]]).toEqual([
            number,
            number * BLOCK_SIZE,
          ]);
          expect([u32[u + SUB], u32[u + LENGTH], u32[u + CRC], u32[u + FLAGS]]).toEqual([
            0,
            block.length,
            crc32c(block),
            0,
          ]);
          const expected = Buffer.alloc(16);
          rowHash(block, 0, block.length, expected, 0);
          expect(bytes.subarray((u + HASH) * 4, (u + HASH) * 4 + 16).equals(expected)).toBe(true);
        }
      }
      close();
    },
  );

  it('is rejected if it differs from the stream', async () => {
    const file = Buffer.alloc(3 * BLOCK_SIZE, 'x');
    const sha256 = hash('sha256', file);
    file.fill(0, BLOCK_SIZE, BLOCK_SIZE + 4096);
    const spooled = { spool: scratch.openUnlinkedFile(file), size: file.length, sha256 };
    await expect(convertBlocksToRows(spooled, ID_KEY, scratch.folder)).rejects.toMatchObject({
      code: 'backup.spool-failed',
    });
  });
});
