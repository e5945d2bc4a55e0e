import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectEtcd } from '@etcd-kloset/etcd';
import { type SegmentDescription, putSegment } from '@etcd-kloset/kloset';
import { hashKV, RowLog, RowRuns, TOMBSTONE_KEY_SIZE } from '@etcd-kloset/mvcc';
import {
  describeWith,
  type EtcdClient,
  EtcdCluster,
  type EtcdTools,
  isExtendedRun,
  requireEtcd,
  RestoredEtcd,
  run,
  testedEtcdVersions,
  type WriteOperation,
} from '@etcd-kloset/testing';
import { importFile } from '@etcd-kloset/backup';
import { detectWatchGaps } from '@etcd-kloset/change-log';
import {
  makeTestStore,
  type Row,
  scanInSlices,
  ScratchFolder,
  type TestStore,
} from '@etcd-kloset/snapshot-io/testing';
import {
  deriveSnapshotAtRevision,
  openSnapshot,
  computeExpectedHashKV,
  restoreToFile,
} from '@etcd-kloset/restore';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { narrowToPrefix } from '../keys/narrow-to-prefix.ts';
import { type KeyEntry } from '../keys/key-view.ts';
import { viewSnapshot } from '../keys/view-snapshot.ts';

const ALL = { rangeEnd: '\0' };
const NO_HASH = { hash: undefined, compactRevision: undefined };
/** The extended run restores every revision. The segments repeat every 20 revisions, so a step of 7 reaches each position in them. */
const REVISION_STEP = isExtendedRun() ? 1 : 7;
const [REVOKED, LEFT, KEPT, BEFORE] = [1n, 2n, 3n, 4n] as const;

for (const version of testedEtcdVersions()) {
  await describeWith(requireEtcd(version), `a random history of etcd ${version}`, (tools: EtcdTools) => {
    let scratch: ScratchFolder;
    let test: TestStore;
    let cluster: EtcdCluster;
    let client: EtcdClient;
    let snapshot: OpenedSnapshot;
    let withLeases: number;

    beforeAll(async () => {
      scratch = new ScratchFolder();
      test = await makeTestStore();
      cluster = await EtcdCluster.start({ version });
      client = await cluster.createClient();
      await writeAtRandom(client, 150);
      await client.compact((await client.status()).revision - 20n, true);
      await writeAtRandom(client, 250);
      await client.put('/leased/revoked', 'value', await client.grantLease(36_000, REVOKED));
      await client.put('/leased/moved', 'value', await client.grantLease(36_000, LEFT));
      await client.put('/leased/kept', 'value', await client.grantLease(36_000, KEPT));
      await client.put('/leased/before', 'value', await client.grantLease(36_000, BEFORE));
      withLeases = Number(await client.delete('/leased/before').then(({ revision }) => revision));
      await client.put('/leased/moved', 'value');
      for (const lease of [REVOKED, LEFT, BEFORE]) await client.revokeLease(lease);
      const file = path.join(scratch.folder, 'snapshot.db');
      await asked('--endpoints', cluster.endpoints[0]!, 'snapshot', 'save', file);
      const { id } = await importFile({ store: test.cluster.store, ring: test.ring, cluster: 'prod', file });
      snapshot = await openSnapshot(test.cluster.store, test.ring, id);
    });
    afterAll(async () => {
      await cluster.stop();
      await test.remove();
      scratch.remove();
    });

    async function asked(...words: string[]): Promise<string> {
      const program = words.includes('status') ? (tools.etcdutl ?? tools.etcdctl) : tools.etcdctl;
      return (await run(program, words, { env: { ...process.env, ETCDCTL_API: '3' } })).stdout;
    }

    /** Reads all keys with their metadata, and the HashKV, from etcd. */
    async function readState(etcd: EtcdClient, revision: number) {
      const { kvs } = await etcd.range('\0', { ...ALL, revision: BigInt(revision) });
      // At its last compaction revision, a member returns the cached hash of the rows before that compaction.
      const isCompacted = revision === snapshot.summary.compactRevision;
      const { hash, compactRevision } = isCompacted ? NO_HASH : await etcd.hashKV(BigInt(revision));
      const keys = kvs.map(({ key, value, ...rest }) => ({
        ...rest,
        key: String(key),
        value: String(value),
      }));
      return { keys, hash, compactRevision };
    }

    it.each([0, 0.3, 0.9])('is restored as it was at an earlier revision: %s', async (share) => {
      const { compactRevision, revision: last } = snapshot.summary;
      const revision = compactRevision + Math.floor((last - compactRevision) * share);
      const restorePoint = await deriveSnapshotAtRevision(snapshot, revision);
      const restored = await restoreToFile(restorePoint, path.join(scratch.folder, `${share}.db`));
      const etcd = await RestoredEtcd.fromFile(tools, restored.file);
      try {
        expect(await readState(etcd.client, revision)).toEqual(await readState(client, revision));
        expect((await etcd.client.status()).revision).toBe(BigInt(revision));
        const { hash } = await etcd.client.hashKV();
        expect(await computeExpectedHashKV(restorePoint, 0)).toEqual({ hash, revision, compactRevision });
      } finally {
        await etcd.stop();
      }
    });

    it.each([0, 0.6, 1])(
      'is restored with only the keys of one prefix, at a revision of the whole cluster: %s',
      async (share) => {
        const { compactRevision, revision: last } = snapshot.summary;
        const revision = compactRevision + Math.floor((last - compactRevision) * share);
        const { kvs: all } = await client.range('/k/', { rangeEnd: '/k0', revision: BigInt(revision) });
        // Chooses a prefix that exists at that revision. `/k/1` also matches `/k/12`.
        const prefix = String(all[0]!.key).slice(0, '/k/1'.length);
        const rangeEnd = `/k/${String.fromCharCode(prefix.charCodeAt(3) + 1)}`;
        const part = await narrowToPrefix(
          await deriveSnapshotAtRevision(snapshot, revision),
          Buffer.from(prefix),
        );
        const restored = await restoreToFile(part, path.join(scratch.folder, `part-${share}.db`));
        const status = await asked('snapshot', 'status', restored.file, '-w', 'json');
        expect((JSON.parse(status) as { hash: number }).hash).toBe(restored.statusHash);
        const etcd = await RestoredEtcd.fromFile(tools, restored.file);
        try {
          const { kvs } = await client.range(prefix, { rangeEnd, revision: BigInt(revision) });
          const found = await etcd.client.range('\0', ALL);
          expect(found).toMatchObject({ kvs, revision: BigInt(revision) });
          expect(part.keySubset?.keys).toBe(kvs.length);
          const { hash } = await etcd.client.hashKV();
          expect(await computeExpectedHashKV(part, 0)).toEqual({ hash, revision, compactRevision });
          const leases = await asked('--endpoints', etcd.member.address, 'lease', 'list', '-w', 'json');
          const { leases: left = [] } = JSON.parse(leases) as { leases?: readonly { readonly id: number }[] };
          const used = new Set(kvs.map(({ lease }) => lease).filter((lease) => lease !== 0n));
          expect(left.length).toBeGreaterThanOrEqual(used.size);
          expect(left.map(({ id }) => id)).not.toContain(Number(KEPT));
        } finally {
          await etcd.stop();
        }
      },
    );

    it('says since which revision a prefix has been empty', async () => {
      await expect(narrowToPrefix(snapshot, Buffer.from('/leased/before'))).rejects.toMatchObject({
        code: 'look.no-such-key',
        advice: `Add --revision ${withLeases - 1} to get the state before the deletion.`,
      });
      await expect(narrowToPrefix(snapshot, Buffer.from('/nobody/'))).rejects.toMatchObject({
        code: 'look.no-such-key',
        advice: expect.stringContaining('etcd-kloset ls') as string,
      });
    });

    it("recreates the leases that keys had then, with etcd's minimum TTL if they have ended", async () => {
      const warnings: string[] = [];
      const restorePoint = await deriveSnapshotAtRevision(snapshot, withLeases);
      const restored = await restoreToFile(restorePoint, path.join(scratch.folder, 'leased.db'), {
        bumpRevision: 1_000_000,
        warn: (warning) => warnings.push(warning),
      });
      const status = await asked('snapshot', 'status', restored.file, '-w', 'json');
      expect((JSON.parse(status) as { hash: number }).hash).toBe(restored.statusHash);
      const etcd = await RestoredEtcd.fromFile(tools, restored.file);
      try {
        const describeLease = async (lease: bigint): Promise<string> => {
          const output = await asked(
            ...['--endpoints', etcd.member.address],
            ...['lease', 'timetolive', lease.toString(16), '--keys'],
          );
          return output.replace(/^lease \d+ |, remaining\(\d+s\)/g, '').trim();
        };
        const countKeys = async (key: string): Promise<number> => (await etcd.client.range(key)).count;
        for (const key of ['/leased/revoked', '/leased/moved'])
          while ((await countKeys(key)) > 0) await sleep(100);
        expect(await Promise.all([KEPT, BEFORE].map(describeLease))).toEqual([
          'granted with TTL(36000s), attached keys([/leased/kept])',
          'already expired',
        ]);
        expect(warnings).toEqual([
          expect.stringMatching(
            /^the original TTL of \d+ leases is unknown, so etcd deletes these keys within seconds of its start: "/,
          ),
        ]);
        // Each of the two ended leases has added a revision.
        expect((await etcd.client.status()).revision).toBe(BigInt(withLeases + 1_000_000 + 2));
      } finally {
        await etcd.stop();
      }
    });

    describe('with a change log after the snapshot', () => {
      /** The rows of each revision. */
      const history: { readonly revision: number; readonly rows: readonly Row[] }[] = [];
      let named: OpenedSnapshot;
      let first: number;
      let last: number;

      beforeAll(async () => {
        const clusterId = await readHistory();
        // An imported file has no cluster id, so the test adds one.
        const { summary } = snapshot;
        named = { ...snapshot, summary: { ...summary, etcd: { ...summary.etcd, clusterId } } };
        first = summary.revision + 1;
        last = history.at(-1)!.revision;
        const put = async (
          after: number,
          to: number,
          more: Partial<SegmentDescription> = {},
        ): Promise<void> => {
          const segment = { etcdCluster: clusterId, after, to, times: [], ...more };
          await putSegment(test.cluster, segment, buildRawRows(after, to), new Date());
        };
        // An older segment of another cluster, then the segments of two followers that each have only a part.
        await put(first - 10, last, { etcdCluster: 'cdf818194e3a8c32' });
        for (let at = first - 3; at <= last - 20; at += 20) {
          await put(at + 9, Math.min(at + 21, last - 5));
          await put(at - 1, at + 12);
        }
        await put(last - 20, last - 5);
      });

      /** @returns etcd's id of the cluster */
      async function readHistory(): Promise<string> {
        await writeAtRandom(client, 160);
        await client.put('/leased/later', 'value', await client.grantLease(36_000, 5n));
        for (let after = 0; after < 10; after++) await client.put('/last', `${after}`);
        const until = (await client.status()).revision;
        const watcher = await connectEtcd({ endpoints: cluster.endpoints });
        const from = BigInt(snapshot.summary.compactRevision + 1);
        try {
          for await (const { revision, rows, gap } of detectWatchGaps(watcher.watch({ from }), from)) {
            expect(gap).toBeUndefined();
            const copied = Array.from(rows, ({ key, value }): Row => [Buffer.from(key), Buffer.from(value)]);
            history.push({ revision: Number(revision), rows: copied });
            if (revision >= until) break;
          }
          return watcher.clusterId;
        } finally {
          watcher.close();
        }
      }

      function buildRawRows(after: number, to: number): Parameters<typeof putSegment>[2] {
        const rows = history
          .filter(({ revision }) => revision > after && revision <= to)
          .flatMap((each) => each.rows);
        return {
          bytes: Buffer.concat(rows.flat()),
          lengths: Uint32Array.from(rows, ([key, value]) => key.length + value.length),
          tombstones: Uint8Array.from(rows, ([key]) => (key.length === TOMBSTONE_KEY_SIZE ? 1 : 0)),
        };
      }

      /** Computes the HashKV of a restored file from its rows. */
      function computeHash(file: string, revision: number, compactRevision: number): number {
        const { analysis } = scanInSlices(scratch, readFileSync(file), undefined, { trailer: true });
        if (!analysis.decoded) throw new Error(analysis.reason);
        const rows = RowRuns.fromShared(RowLog.fromShared(analysis.log), analysis.runs);
        return hashKV(rows, revision, [compactRevision])[0]!;
      }

      it('restores and shows each chosen revision', async () => {
        const { compactRevision } = named.summary;
        for (let revision = first; revision <= last - 5; revision++) {
          if ((revision - first) % REVISION_STEP !== 0 && revision !== last - 5) continue;
          const restorePoint = await deriveSnapshotAtRevision(named, revision);
          const { file, ...restored } = await restoreToFile(
            restorePoint,
            path.join(scratch.folder, `${revision}.db`),
          );
          const { keys, hash } = await readState(client, revision);
          expect([revision, restored.revision]).toEqual([revision, revision]);
          expect(computeHash(file, revision, compactRevision)).toBe(hash);
          const view = await viewSnapshot(named, { revision });
          const entries: KeyEntry[] = [];
          for await (const block of view.entries()) entries.push(...block);
          const found = entries.map(({ latin1Key }) => ({ key: latin1Key, value: '' }));
          await view.readValues(entries, (at, value) => void (found[at]!.value = String(value)));
          expect(found).toEqual(keys.map(({ key, value }) => ({ key, value })));
        }
        expect(last - first).toBeGreaterThan(100);
      }, 300_000);

      it('refuses a revision after a gap, and names the missing revisions', async () => {
        await expect(deriveSnapshotAtRevision(named, last)).rejects.toMatchObject({
          code: 'moment.ahead',
          message: expect.stringMatching(`revisions ${last - 4} to ${last} are missing`) as string,
        });
      });

      it('can be served by etcd, including leases granted after the snapshot', async () => {
        const restorePoint = await deriveSnapshotAtRevision(named, last - 5);
        const { file, leasesMade } = await restoreToFile(
          restorePoint,
          path.join(scratch.folder, 'followed.db'),
        );
        expect(leasesMade).toBeGreaterThan(0);
        const etcd = await RestoredEtcd.fromFile(tools, file);
        try {
          expect(await readState(etcd.client, last - 5)).toEqual(await readState(client, last - 5));
          const { hash } = await etcd.client.hashKV();
          expect((await computeExpectedHashKV(restorePoint, 0)).hash).toBe(hash);
        } finally {
          await etcd.stop();
        }
      });
    });
  });
}

/** Puts, deletions, transactions with several keys, and leases that come and go. */
async function writeAtRandom(client: EtcdClient, writes: number): Promise<void> {
  const below = (most: number): number => Math.floor(Math.random() * most);
  const key = (): string => `/k/${below(30)}`;
  const leases: bigint[] = [];
  for (let write = 0; write < writes; write++) {
    const kind = below(10);
    if (kind === 0) leases.push(await client.grantLease(36_000));
    const lease = leases[below(leases.length * 2)];
    if (kind === 1 && lease !== undefined) await client.revokeLease(lease);
    if (kind === 1) leases.splice(0, leases.length, ...leases.filter((each) => each !== lease));
    else if (kind === 2) await client.delete(`/k/${below(3)}`, `/k/${below(3) + 1}`);
    else if (kind <= 4) {
      const keys = [...new Set([key(), key(), key()])];
      await client.txn(
        keys.map((each): WriteOperation =>
          below(3) === 0 ? { delete: each } : { key: each, value: `${write}` },
        ),
      );
    } else await client.put(key(), `value ${write}`, lease);
  }
}
