import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { describeWith, EtcdCluster, extendedCases, requireEtcd, run } from '@etcd-kloset/testing';

import { crc32c } from './spec-support/crc32c.ts';
import { toDigestLines, readFile } from './spec-support/read-file.ts';
import { makeBucket, utf8, writeFile, type ModelBucket } from './spec-support/write-file.ts';

const SHA256_BYTES = 32;
/** The timeout of each test. It is generous because other tests may run in parallel. */
const TIMEOUT_MS = 60_000;

interface Status {
  readonly hash: number;
  readonly totalKey: number;
  readonly totalSize: number;
}

/** Computes the hash of `etcdutl snapshot status`: every bucket's name, then each of its keys and values. */
function statusHash(buckets: readonly ModelBucket[]): number {
  let crc = 0;
  for (const { name, rows } of buckets) {
    crc = crc32c(name, crc);
    for (const [key, value] of rows) crc = crc32c(value, crc32c(key, crc));
  }
  return crc;
}

function rowCount(buckets: readonly ModelBucket[]): number {
  return buckets.reduce((count, { rows }) => count + rows.length, 0);
}

/**
 * Builds etcd's `key` bucket in a form that etcdutl can parse: 17-byte keys, and protobuf messages with the
 * value in field 5.
 */
function revisions(count: number, valueBytes: (row: number) => number): ModelBucket {
  const rows = Array.from({ length: count }, (_, row) => {
    const key = Buffer.alloc(17);
    key.writeBigUInt64BE(BigInt(row) + 2n, 0);
    key.write('_', 8);
    const bytes = valueBytes(row);
    const value = Buffer.alloc(bytes + 9);
    value.set([
      0x0a,
      1,
      0x61,
      0x2a,
      0x80 | (bytes & 0x7f),
      0x80 | ((bytes >> 7) & 0x7f),
      0x80 | ((bytes >> 14) & 0x7f),
      bytes >> 21,
    ]);
    value.fill(row % 251, 8, 8 + bytes);
    return [key, value.subarray(0, 8 + bytes)] as const;
  });
  return { name: utf8('key'), sequence: 0n, rows };
}

await describeWith(requireEtcd(), 'the bbolt integrity check of etcdutl', ({ etcdutl }) => {
  let folder: string;

  beforeAll(() => {
    folder = mkdtempSync(path.join(tmpdir(), 'bbolt-etcdutl-'));
  });

  afterAll(() => rmSync(folder, { recursive: true }));

  async function readStatus(bytes: Uint8Array): Promise<Status> {
    const file = path.join(folder, 'file.db');
    writeFileSync(file, bytes);
    const { stdout } = await run(etcdutl!, ['snapshot', 'status', file, '--write-out', 'json']);
    return JSON.parse(stdout) as Status;
  }

  const meta = makeBucket('meta', 3, () => 8);
  /** Keys so long that branch pages overflow. */
  const longKeys: ModelBucket = {
    name: utf8('lease'),
    sequence: 2n ** 63n,
    rows: Array.from({ length: 99 }, (_, row) => [Buffer.alloc(30_000, row + 1), Buffer.alloc(row * 100)]),
  };

  const shapes: [string, ModelBucket[]][] = [
    ['no row', [{ ...revisions(0, () => 0) }, makeBucket('meta', 0, () => 0)]],
    ['one row', [revisions(1, () => 10), meta]],
    ['very many tiny rows', [revisions(30_000, () => 0), meta]],
    ['rows of all lengths', [revisions(1000, (row) => (row * 7919) % 20_000), longKeys, meta]],
    ['rows of 100 KB and more', [revisions(16, (row) => row * 100_000), meta]],
  ];
  const hashes = new Map(shapes.map(([name, buckets]) => [name, statusHash(buckets)]));

  // The smallest, the usual and the largest page size cover the sizes between them.
  const pageSizes = [1024, 4096, 65536, ...extendedCases([8192, 16384])];

  describe.each(pageSizes)('accepts pages of %i bytes', (pageSize) => {
    it.each(shapes)(
      'with %s',
      async (name, buckets) => {
        const file = writeFile(pageSize, buckets);
        const status = await readStatus(file);
        expect(status).toMatchObject({
          hash: hashes.get(name),
          totalKey: rowCount(buckets),
          totalSize: file.length,
        });
      },
      TIMEOUT_MS,
    );
  });

  it(
    'accepts a tree of buckets that needs branches',
    async () => {
      const many = Array.from({ length: 3000 }, (_, i) =>
        makeBucket(`z-${String(i).padStart(5, '0')}`, i % 3, () => 50),
      );
      const buckets = [revisions(10, () => 100), meta, ...many];
      expect(await readStatus(writeFile(4096, buckets))).toMatchObject({
        hash: statusHash(buckets),
        totalKey: rowCount(buckets),
      });
    },
    TIMEOUT_MS,
  );

  it(
    'rejects a file that references a page twice, which shows that the check can fail',
    async () => {
      const buckets = [revisions(2000, () => 100), meta];
      const file = writeFile(4096, buckets);
      const root = Buffer.from(file.buffer).readBigUInt64LE(2 * 4096 + 16 + 2 * 16 + 3);
      const branch = Buffer.from(file.buffer, Number(root) * 4096);
      branch.writeBigUInt64LE(branch.readBigUInt64LE(16 + 8), 16 + 16 + 8);
      await expect(readStatus(file)).rejects.toThrow(/multiple references|integrity/);
    },
    TIMEOUT_MS,
  );
});

await describeWith(requireEtcd(), 'a snapshot saved from a real etcd member', ({ etcdutl }) => {
  let cluster: EtcdCluster;
  let folder: string;

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'bbolt-etcd-'));
    cluster = await EtcdCluster.start();
  });

  afterAll(async () => {
    await cluster.stop();
    rmSync(folder, { recursive: true });
  });

  it(
    'has the hash and row count that etcdutl reports, both when read and when rewritten',
    async () => {
      const client = await cluster.createClient();
      for (let round = 0; round < 4; round++) {
        for (let i = 0; i < 50; i++) await client.put(`key-${i}`, 'x'.repeat(i * i * 40));
        await client.delete(`key-${round}`);
      }
      // etcd reuses the freed pages, so the pages of the tree are no longer in key order in the file.
      await client.compact((await client.status()).revision - 60n);
      for (let i = 0; i < 50; i++) await client.put(`key-${i}`, 'y'.repeat(i * 100));
      const saved = path.join(folder, 'saved.db');
      await cluster.etcdctl(['snapshot', 'save', saved], { member: 0 });
      const bytes = readFileSync(saved);

      const buckets = readFile(bytes.subarray(0, -SHA256_BYTES));
      const rewritten = writeFile(4096, buckets);
      expect(toDigestLines(readFile(rewritten))).toEqual(toDigestLines(buckets));
      expect(rowCount(buckets)).toBeGreaterThan(100);

      const again = path.join(folder, 'again.db');
      writeFileSync(again, rewritten);
      for (const file of [saved, again]) {
        const { stdout } = await run(etcdutl!, ['snapshot', 'status', file, '--write-out', 'json']);
        expect(JSON.parse(stdout)).toMatchObject({ hash: statusHash(buckets), totalKey: rowCount(buckets) });
      }
    },
    TIMEOUT_MS,
  );
});
