import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { checkStore, type SnapshotSummary } from '@etcd-kloset/kloset';
import {
  describeWith,
  ETCD_VERSIONS,
  EtcdCluster,
  type EtcdClient,
  type EtcdTools,
  requireEtcd,
  RestoredEtcd,
} from '@etcd-kloset/testing';
import { openSnapshot, restoreToFile } from '@etcd-kloset/restore';
import {
  makeTestStore,
  RandomWrites,
  createSeededRandom,
  type TestStore,
} from '@etcd-kloset/snapshot-io/testing';
import { backupCluster } from '../backup.ts';

const ROUNDS = 12;
const SEED = Number(process.env['ETCD_KLOSET_SEED'] ?? Date.now() % 1_000_000);

for (const version of ETCD_VERSIONS) {
  await describeWith(requireEtcd(version), `incremental snapshots of etcd ${version}`, (tools) => {
    let cluster: EtcdCluster;
    let client: EtcdClient;
    let test: TestStore;
    let folder: string;
    beforeEach(async () => {
      test = await makeTestStore();
      folder = await mkdtemp(path.join(tmpdir(), 'random-writes-'));
      cluster = await EtcdCluster.start({ version });
      client = await cluster.createClient();
    });
    afterEach(async () => {
      await cluster.stop();
      await test.remove();
      await rm(folder, { recursive: true });
    });

    const backUp = (messages: string[]): Promise<SnapshotSummary> =>
      backupCluster({
        store: test.cluster.store,
        ring: test.ring,
        cluster: 'prod',
        connection: { endpoints: cluster.endpoints },
        fullEveryMs: 86_400_000,
        warn: (sentence) => messages.push(sentence),
        note: (sentence) => messages.push(sentence),
      });

    it('count the same keys as a full snapshot, and tell those with a lease apart', async () => {
      await client.put('/app/config', 'value');
      await client.put('/app/leader', 'value', await client.grantLease(600));
      const [full, incremental] = [await backUp([]), await backUp([])];
      expect(full.keys).toMatchObject({ live: 2, durable: 1 });
      expect([incremental.basis?.full, incremental.keys]).toEqual([full.id, full.keys]);
    });

    it.each([
      { transactions: 0, light: ROUNDS - 1 },
      { transactions: 0.3, light: 2 },
    ])(
      `can each be restored, with a share of $transactions multi-key transactions (ETCD_KLOSET_SEED=${SEED})`,
      async ({ transactions, light }) => {
        const chance = createSeededRandom(SEED);
        const below = (most: number): number => Math.floor(chance() * most);
        const writes = new RandomWrites(client, { random: chance, transactionShare: transactions });
        await writes.write(500);
        const messages: string[] = [];
        const made: SnapshotSummary[] = [];
        for (let round = 0; round < ROUNDS; round++) {
          const summary = await backUp(messages);
          expect(summary.proof).toBe('proven');
          made.push(summary);
          await expectRestored(tools, test, folder, summary, client);
          await writes.write(below(100));
          const { revision, compactRevision } = await client.hashKV();
          const wanted = revision - BigInt(below(10));
          if (round % 3 > 0 && wanted > compactRevision) await client.compact(wanted, chance() < 0.5);
          if (chance() < 0.2) await client.defragment();
          await writes.write(below(30));
        }
        const isLight = made.filter(({ basis }) => basis?.full !== undefined);
        // A full snapshot is taken when the order within a compacted transaction is unknown.
        const whole = messages.filter((each) => /^taking a full snapshot.*transaction/.test(each));
        expect([isLight.length + whole.length, isLight.length >= light]).toEqual([ROUNDS - 1, true]);
        const { problems } = await checkStore(test.cluster.store, { ring: test.ring, readData: true });
        expect(problems).toEqual([]);
      },
    );
  });
}

/**
 * Restores the snapshot with etcd's own tool, and expects the hash of the live member at the same compact
 * revision.
 */
async function expectRestored(
  tools: EtcdTools,
  { cluster, ring }: TestStore,
  folder: string,
  { id, compactRevision }: SnapshotSummary,
  live: EtcdClient,
): Promise<void> {
  // A snapshot's history can start one revision after the compaction.
  if (compactRevision > 0 && (await live.hashKV()).compactRevision < compactRevision)
    await live.compact(BigInt(compactRevision), true);
  const expected = await live.hashKV();
  const file = path.join(folder, `${id}.db`);
  await restoreToFile(await openSnapshot(cluster.store, ring, id), file);
  const restored = await RestoredEtcd.fromFile(tools, file);
  const { client } = restored;
  try {
    const restoredAt = (await client.hashKV()).compactRevision;
    if (restoredAt < expected.compactRevision) await client.compact(expected.compactRevision, true);
    const { hash } = await client.hashKV();
    expect([id, hash]).toEqual([id, expected.hash]);
  } finally {
    await restored.stop();
    await rm(file);
  }
}
