/* Validates the model: applies the operations of some histories to a real etcd, and compares everything that the product can observe. */
import { cp, readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { connectEtcd, type EtcdClient, EtcdError } from '@etcd-kloset/etcd';
import { TOMBSTONE_KEY_SIZE } from '@etcd-kloset/mvcc';
import { describeWith, EtcdCluster, requireEtcd, run } from '@etcd-kloset/testing';
import { type RawRow, readKeyBucket } from './model/encoding.ts';
import { EtcdModel, LEASE_TTL, type Operation } from './model/etcd-model.ts';
import { FIRST_SEED, runSimulation } from './run-simulation.ts';

const HISTORIES = 12;
const MODEL_CLUSTER_ID = 0xa1;

class RealEtcd {
  readonly cluster: EtcdCluster;

  constructor(cluster: EtcdCluster) {
    this.cluster = cluster;
  }

  /** Saves what later operations restore. */
  async save(period: number, later: readonly Operation[]): Promise<void> {
    const uses = later.filter((each) => 'period' in each && each.period === period);
    if (uses.some(({ type }) => type === 'restore snapshot'))
      await this.cluster.etcdctl(['snapshot', 'save', this.#path(period, 'db')]);
    // Every write is in the write-ahead log before it is acknowledged, and the member is idle.
    if (uses.some(({ type }) => type === 'restore disk'))
      await cp(this.cluster.members[0]!.dataDir, this.#path(period, 'disk'), {
        recursive: true,
        filter: (file) => !file.endsWith('.tmp'),
      });
  }

  async apply(operation: Operation): Promise<void> {
    const client = await this.cluster.createClient();
    switch (operation.type) {
      case 'transaction':
        await client.txn(
          operation.changes.map(([key, value, lease = 0]) =>
            typeof value === 'string' ? { key, value, lease: BigInt(lease) } : { delete: key },
          ),
        );
        return;
      case 'grant':
        await client.grantLease(LEASE_TTL, BigInt(operation.lease));
        return;
      case 'revoke':
        return client.revokeLease(BigInt(operation.lease));
      case 'compact':
        return client.compact(BigInt(operation.revision), true);
      default:
        return this.#restart(operation);
    }
  }

  async #restart(operation: Operation): Promise<void> {
    const { members, tools } = this.cluster;
    const member = members[0]!;
    const initialCluster = ['--initial-cluster', `${member.name}=${member.peerUrl}`];
    // The token decides the cluster id.
    const token = (clusterId: number): string[] => ['--initial-cluster-token', String(clusterId)];
    await member.kill();
    if (operation.type !== 'restart') await rm(member.dataDir, { recursive: true });
    if (operation.type === 'restore disk')
      await cp(this.#path(operation.period, 'disk'), member.dataDir, { recursive: true });
    if (operation.type === 'restore snapshot') {
      const { period, clusterId, bump } = operation;
      const place = [
        '--name',
        member.name,
        '--data-dir',
        member.dataDir,
        '--initial-advertise-peer-urls',
        member.peerUrl,
      ];
      const bumping = bump === 0 ? [] : ['--bump-revision', String(bump), '--mark-compacted'];
      await run(tools.etcdutl!, [
        'snapshot',
        'restore',
        this.#path(period, 'db'),
        ...place,
        ...initialCluster,
        ...token(clusterId),
        ...bumping,
      ]);
    }
    await member.start({ extraFlags: [...initialCluster, ...token(MODEL_CLUSTER_ID)] });
  }

  #path(period: number, kind: string): string {
    return path.join(this.cluster.folder, `${period}.${kind}`);
  }

  async readRows(): Promise<RawRow[]> {
    await this.cluster.etcdctl(['snapshot', 'save', this.#path(0, 'current')]);
    return readKeyBucket(await readFile(this.#path(0, 'current')));
  }
}

async function readHash(client: EtcdClient, revision: number): Promise<ReturnType<EtcdModel['hashKV']>> {
  try {
    const { hash, compactRevision } = await client.hashKV((await client.members())[0]!, BigInt(revision));
    return { hash, compactRevision: Math.max(0, Number(compactRevision)) };
  } catch (error) {
    if (!(error instanceof EtcdError) || !['etcd.compacted', 'etcd.future-revision'].includes(error.code))
      throw error;
    return error.code === 'etcd.compacted' ? 'compacted' : 'future';
  }
}

/** Lists the changes that a watch delivers after the compaction revision. */
async function readWatch(client: EtcdClient, from: number, to: number): Promise<string[]> {
  const changes: string[] = [];
  if (from > to) return changes;
  for await (const { revision, rows } of client.watch({ from: BigInt(from) })) {
    for (const { key, value } of rows)
      changes.push(
        `${revision} ${key.length === TOMBSTONE_KEY_SIZE ? 'deletion' : Buffer.from(value).toString('hex')}`,
      );
    if (revision === BigInt(to)) break;
  }
  return changes;
}

const toHex = ({ key, value }: RawRow): string => `${key.toString('hex')} ${value.toString('hex')}`;

const output = await runSimulation([
  '--seed',
  FIRST_SEED,
  '--histories',
  String(HISTORIES),
  '--events',
  '45',
  '--operations',
]);
const histories = Array.from(
  output.matchAll(/^operations (\d+) (.*)$/gm),
  ([, seed, json]) => [seed!, JSON.parse(json!) as Operation[]] as const,
);

await describeWith(requireEtcd('3.5'), 'the model of etcd', () => {
  it('is given the operations of every sampled history', () => {
    expect(histories).toHaveLength(HISTORIES);
  });

  it.each(histories)('behaves like real etcd in the history with seed %s', async (_seed, operations) => {
    const [model, real] = [new EtcdModel(MODEL_CLUSTER_ID), new RealEtcd(await EtcdCluster.start())];
    const clusterIds = new Map<number, string>();
    let previous = { real: 0n, model: 0 };
    try {
      await real.apply({ type: 'wipe' });
      for (const [period, operation] of operations.entries()) {
        await real.save(period, operations);
        await real.apply(operation);
        model.apply(operation);
        const { state, rows, compactRevision, clusterId, raftIndex } = model.disk;
        const client = await connectEtcd({ endpoints: real.cluster.endpoints });
        try {
          const { revision } = state;
          const first = Math.max(1, compactRevision) + 1;
          const hashed = [revision + 1, revision, revision - 1, compactRevision - 1].filter(
            (each) => each > 0,
          );
          if (!clusterIds.has(clusterId)) clusterIds.set(clusterId, client.clusterId);
          expect({
            operation,
            revision: Number(await client.linearizableRevision()),
            oldest: await client.findOldestReadableRevision(1, revision),
            hashes: await Promise.all(hashed.map((each) => readHash(client, each))),
            watch: await readWatch(client, first, revision),
            rows: (await real.readRows()).map(toHex),
            clusterId: client.clusterId,
            distinctClusterIds: new Set(clusterIds.values()).size,
          }).toEqual({
            operation,
            revision,
            oldest: Math.max(1, compactRevision),
            hashes: hashed.map((each) => model.hashKV(each)),
            watch: rows
              .filter((row) => row.revision >= first)
              .map((row) => `${row.revision} ${row.isTombstone ? 'deletion' : row.value.toString('hex')}`),
            rows: rows.map(toHex),
            clusterId: clusterIds.get(clusterId),
            distinctClusterIds: clusterIds.size,
          });
          // The product relies only on this: the Raft index never falls while the data directory stays the same.
          const current = {
            real: (await client.status(real.cluster.endpoints[0]!)).raftIndex,
            model: raftIndex,
          };
          const isSameDisk = model.periods.at(-2)!.era === model.period.era;
          if (isSameDisk)
            expect([current.real >= previous.real, current.model >= previous.model]).toEqual([true, true]);
          previous = current;
        } finally {
          client.close();
        }
      }
    } finally {
      await real.cluster.stop();
    }
  });
});
