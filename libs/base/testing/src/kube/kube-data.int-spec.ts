import { hash } from 'node:crypto';
import { type EtcdClient, type KeyValue } from '../etcd/etcd-client.ts';
import { EtcdCluster } from '../etcd/etcd-cluster.ts';
import { describeWith } from '../tools/describe-with.ts';
import { requireEtcd } from '../tools/require-tools.ts';
import { type ChurnReport, simulateHourOfKubeActivity } from './churn-kube.ts';
import { fillEtcdWithKubeObjects } from './fill-kube.ts';
import { ENCRYPTED_PREFIX } from './render.ts';

const SCALE = 0.008;
async function everything(client: EtcdClient): Promise<readonly KeyValue[]> {
  return (await client.range('\0', { rangeEnd: '\0' })).kvs;
}

interface Filled {
  readonly filled: bigint;
  readonly before: readonly KeyValue[];
  readonly report: ChurnReport;
  readonly after: readonly KeyValue[];
  readonly compactRevision: bigint;
}

await describeWith(requireEtcd(), 'an etcd filled with Kubernetes-like data', () => {
  const clusters: EtcdCluster[] = [];
  /** Two clusters with the same seed, each captured before and after an hour of churn. */
  let one: Filled;
  let other: Filled;

  async function client(): Promise<EtcdClient> {
    const cluster = await EtcdCluster.start();
    clusters.push(cluster);
    return cluster.createClient();
  }

  async function fill(): Promise<Filled> {
    const etcd = await client();
    const state = await fillEtcdWithKubeObjects(etcd, { scale: SCALE, seed: 5 });
    const filled = state.lastRevision;
    const before = await everything(etcd);
    const report = await simulateHourOfKubeActivity(etcd, state);
    const { compactRevision } = await etcd.hashKV();
    return { filled, before, report, after: await everything(etcd), compactRevision };
  }

  beforeAll(async () => {
    [one, other] = await Promise.all([fill(), fill()]);
  });
  afterAll(() => Promise.all(clusters.map((cluster) => cluster.stop())));

  it('holds the same keys and values for the same seed, also after an hour of churn', () => {
    const contents = (kvs: readonly KeyValue[]): string[] =>
      kvs.map(({ key, value, lease }) => `${key.toString()} ${hash('sha256', value)} ${lease}`);
    expect(one.after.length).toBeGreaterThan(400);
    expect(contents(one.before)).toEqual(contents(other.before));
    expect(contents(one.after)).toEqual(contents(other.after));
  });

  it('gets many writes in an hour of churn, most of which are compacted', () => {
    const { filled, before, report, after, compactRevision } = one;
    const changed = after.filter(({ modRevision }) => modRevision > filled);
    expect(report.revision - filled).toBeGreaterThanOrEqual(BigInt(report.writes));
    expect(report.writes).toBeGreaterThan(changed.length * 3);
    expect(changed.length).toBeLessThan(after.length / 3);
    expect(after.length).toBeCloseTo(before.length, -2);
    expect(compactRevision).toBeGreaterThan(filled);
    expect(compactRevision).toBeLessThan(report.revision);
  });

  it('attaches events to leases and replaces all of them within an hour', () => {
    const events = (kvs: readonly KeyValue[]): readonly KeyValue[] =>
      kvs.filter(({ key }) => key.toString().startsWith('/registry/events/'));
    const before = new Set(events(one.before).map(({ key }) => key.toString()));
    const after = events(one.after);
    expect(before.size).toBeGreaterThan(0);
    expect(after.length).toBe(before.size);
    expect(after.filter(({ key }) => before.has(key.toString()))).toEqual([]);
    expect(after.filter(({ lease }) => lease === 0n)).toEqual([]);
  });

  it('encrypts only Secrets when encryption is requested', async () => {
    const etcd = await client();
    await fillEtcdWithKubeObjects(etcd, { scale: 0.002, encryptSecrets: true });
    const encrypted = (await everything(etcd)).filter(({ value }) =>
      value.subarray(0, ENCRYPTED_PREFIX.length).equals(Buffer.from(ENCRYPTED_PREFIX)),
    );
    const secrets = await etcd.range('/registry/secrets/', { rangeEnd: '/registry/secrets0' });
    expect(encrypted.map(({ key }) => key.toString())).toEqual(secrets.kvs.map(({ key }) => key.toString()));
    expect(encrypted.length).toBeGreaterThan(10);
  });
});
