import { readFileSync } from 'node:fs';
import path from 'node:path';
import { hashKV, RowLog, RowRuns } from '@etcd-kloset/mvcc';
import {
  describeWith,
  EtcdCluster,
  requireEtcd,
  run,
  testedEtcdVersions,
  type EtcdClient,
} from '@etcd-kloset/testing';
import { readAllBucketsAndRows } from '../testing/etcd-file.ts';
import { listScannedRows, scanInSlices, ScratchFolder } from '../testing/scanned-file.ts';
import { type DecodedFile } from './scan-result.ts';

/** A pseudo-random generator with a fixed seed. */
function numbers(): (below: number) => number {
  let state = 11;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

interface Taken {
  readonly file: Buffer;
  readonly found: DecodedFile;
}

// The status hash comes from etcdutl, which etcd 3.4 does not have.
for (const version of testedEtcdVersions('3.5')) {
  await describeWith(requireEtcd(version), `the database of a real etcd ${version}`, ({ etcdutl }) => {
    let scratch: ScratchFolder;
    let cluster: EtcdCluster;
    let client: EtcdClient;
    const next = numbers();
    beforeAll(async () => {
      scratch = new ScratchFolder();
      cluster = await EtcdCluster.start({ version });
      client = await cluster.createClient();
    });
    afterAll(async () => {
      await cluster.stop();
      scratch.remove();
    });

    const key = (): string => `/registry/thing-${next(2) === 0 ? next(12) : next(300)}`;

    /** Performs random puts, single and range deletions, transactions and lease operations. */
    async function live(steps: number, sizeOf = () => next(400)): Promise<void> {
      const leases: bigint[] = [];
      for (let step = 0; step < steps; step++) {
        const what = next(10);
        if (what < 4) await client.put(key(), Buffer.alloc(sizeOf(), step));
        else if (what < 5) await client.delete(key());
        else if (what < 6)
          await client.delete(`/registry/thing-1${next(10)}`, `/registry/thing-1${next(10)}z`);
        else if (what < 8) {
          const keys = new Set(Array.from({ length: 1 + next(6) }, key));
          await client.txn(
            [...keys].map((each) =>
              next(4) === 0 ? { delete: each } : { key: each, value: Buffer.alloc(sizeOf(), 1) },
            ),
          );
        } else if (what < 9) {
          leases.push(await client.grantLease(3600));
          await client.put(key(), 'leased', leases.at(-1));
        } else if (leases.length > 0) await client.revokeLease(leases.splice(next(leases.length), 1)[0]!);
      }
    }

    async function take(): Promise<Taken> {
      const name = path.join(scratch.folder, `snapshot-${next(2 ** 31)}.db`);
      await cluster.etcdctl(['snapshot', 'save', name]);
      const stream = readFileSync(name);
      const { analysis, trailer, sha256 } = scanInSlices(scratch, stream, [1024 * 1024], { trailer: true });
      expect(trailer).toBe(sha256);
      if (!analysis.decoded) throw new Error(analysis.reason);
      const { stdout } = await run(etcdutl!, ['snapshot', 'status', name, '-w', 'json']);
      const status = JSON.parse(stdout) as { hash: number; revision: number; totalKey: number };
      expect(analysis.statusHash).toBe(status.hash);
      // From 3.6 on, etcdutl counts live keys instead of rows.
      const rowCount = analysis.buckets.reduce((sum, each) => sum + each.rows, 0);
      if (version === '3.5') expect(rowCount).toBe(status.totalKey);
      expect(analysis.revision).toBe(Number((await client.status()).revision));
      const file = stream.subarray(0, -32);
      const rows = listScannedRows(analysis, file);
      const plain = readAllBucketsAndRows(file).find((bucket) => bucket.name === 'key')!.rows;
      expect(rows.length).toBe(plain.length);
      expect(rows.findIndex(({ bytes }, i) => !bytes.equals(Buffer.concat(plain[i]!)))).toBe(-1);
      return { file, found: analysis };
    }

    /** Compares our HashKV with the member's at many revisions. Returns how many could be compared. */
    async function compareHashes({ found }: Taken): Promise<number> {
      const rows = RowRuns.fromShared(RowLog.fromShared(found.log), found.runs);
      let compared = 0;
      const { revision, compactRevision } = found;
      for (let at = revision; at >= compactRevision && at > 1; at -= 1 + next(6)) {
        const answer = await client.hashKV(BigInt(at));
        const compacted = Math.max(0, Number(answer.compactRevision));
        // At exactly a compaction revision, etcd returns the hash that it stored during the compaction.
        if (compacted < compactRevision || compacted > at) continue;
        expect([at, compacted, hashKV(rows, at, [compacted])[0]]).toEqual([at, compacted, answer.hash]);
        compared++;
      }
      return compared;
    }

    it('matches the status hash of etcdutl and the HashKV of the member at every revision', async () => {
      await live(150);
      const taken = await take();
      expect(taken.found.compactRevision).toBe(0);
      expect(await compareHashes(taken)).toBeGreaterThan(30);
    });

    it('matches after compactions, whether or not the superseded rows have been removed yet', async () => {
      for (let round = 0; round < 3; round++) {
        await live(60);
        const { revision } = await client.status();
        await client.compact(revision - BigInt(next(20)), round !== 1);
        await live(20);
        expect(await compareHashes(await take())).toBeGreaterThan(2);
      }
    });

    it('matches a member that has compacted further since the snapshot', async () => {
      await live(40);
      const taken = await take();
      const { found } = taken;
      await client.compact(BigInt(found.revision - 5), true);
      const answer = await client.hashKV(BigInt(found.revision));
      expect(Number(answer.compactRevision)).toBe(found.revision - 5);
      const rows = RowRuns.fromShared(RowLog.fromShared(found.log), found.runs);
      expect(hashKV(rows, found.revision, [found.revision - 5])).toEqual([answer.hash]);
    });

    it('matches with many stale pages, after mass deletion without defragmentation', async () => {
      await live(250, () => 200 + next(30_000));
      const { revision } = await client.delete('/registry/thing-2', '/registry/thing-9');
      await client.compact(revision, true);
      await live(60, () => next(9000));
      const taken = await take();
      const { dbSize, dbSizeInUse } = await client.status();
      expect(dbSizeInUse).toBeLessThan(dbSize * 0.8);
      expect(await compareHashes(taken)).toBeGreaterThan(2);
    });

    it('matches after a defragmentation, which changes the file but no row', async () => {
      const before = await take();
      await client.defragment();
      const after = await take();
      expect(after.file.length).toBeLessThan(before.file.length);
      expect(after.found.statusHash).toBe(before.found.statusHash);
      expect(listScannedRows(after.found, after.file).map(({ bytes }) => bytes.toString('latin1'))).toEqual(
        listScannedRows(before.found, before.file).map(({ bytes }) => bytes.toString('latin1')),
      );
      expect(await compareHashes(after)).toBeGreaterThan(2);
    });

    it('matches when every key was deleted', async () => {
      const { revision } = await client.delete('\0', '\0');
      expect(await compareHashes(await take())).toBeGreaterThan(0);
      await client.compact(revision, true);
      const { found } = await take();
      expect(found.revision).toBe(Number(revision));
      const rows = RowRuns.fromShared(RowLog.fromShared(found.log), found.runs);
      const answer = await client.hashKV(0n);
      expect(hashKV(rows, found.revision, [Number(answer.compactRevision)])).toEqual([answer.hash]);
    });
  });
}
