/* Measures what `follow --interval 1s` loses in a crash, and how long a frozen member interrupts it. The store is MinIO. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Cluster,
  clusterByName,
  encodeCredential,
  issueWriterCredential,
  listSegments,
  readSegment,
} from '@etcd-kloset/kloset';
import { newStore } from '@etcd-kloset/kloset/testing';
import { openStorage } from '@etcd-kloset/storage';
import { type EtcdClient, type EtcdCluster, MinioServer, requireMinio } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { type RunningCommand, startCommand } from '../e2e/support/command.ts';
import { startClusterOnKeptDatabase } from './kept-database.ts';
import { median } from './measured-run.ts';
import { formatSeconds, printMeasurement } from './report.ts';

const WRITE_EVERY_MS = 20;
const FREEZE_MS = 8000;

interface Bed {
  readonly etcd: EtcdCluster;
  readonly cluster: Cluster;
  /** Runs a command with the store and a writer key. */
  readonly start: (...words: string[]) => RunningCommand;
  /** Starts a follower, and resolves when it stores new writes. */
  readonly follow: () => Promise<RunningCommand>;
}

/** The loss is the time from the first acknowledged write that cannot be restored until the kill. */
export function measureKills(kills: number, megabytes: number): Promise<void> {
  console.log(`\n## etcd and its follower are killed together, ${kills} times`);
  return withBed(megabytes, 1, async ({ etcd, start, follow }) => {
    const [member] = etcd.members;
    const losses: number[] = [];
    while (losses.length < kills) {
      const writer = await startWriter(await etcd.createClient());
      const follower = await follow();
      await sleep(Math.random() * 1000);
      const killedAt = performance.now();
      follower.process.kill('SIGKILL');
      await Promise.all([member!.kill(), follower.result, writer.stop()]);
      const [{ stdout }] = await Promise.all([start('restore-points', '--json').result, member!.start()]);
      const ranges = JSON.parse(stdout) as { to: number }[];
      if (ranges.length !== 1) throw new Error(`The change log has a gap: ${stdout}`);
      const firstLost = writer.acknowledged.find(({ revision }) => revision > ranges[0]!.to);
      losses.push(Math.max(0, killedAt - (firstLost?.at ?? killedAt)));
    }
    console.log(`  lost: ${losses.map(formatSeconds).join(', ')}`);
    printMeasurement('median loss in seconds', median(losses) / 1000, 1);
    printMeasurement('worst loss in seconds', Math.max(...losses) / 1000, 2);
  });
}

/** The pause is the longest time between the arrival of two segments with writes. In every second round, the member is the leader. */
export function measureFreezes(freezes: number, megabytes: number): Promise<void> {
  console.log(`\n## The watched member of three freezes, ${freezes} times`);
  return withBed(megabytes, 3, async ({ etcd, cluster, follow }) => {
    const pauses: number[] = [];
    while (pauses.length < freezes) {
      let writer = await startWriter(await etcd.createClient());
      const follower = await follow();
      await writer.stop();
      const watched = await findWatchedMember(etcd);
      const isLeader = pauses.length % 2 === 1;
      if (isLeader) await etcd.etcdctl(['move-leader', await readMemberId(etcd, watched)]);
      writer = await startWriter(await etcd.createClient((watched + 1) % 3));
      const begun = new Date();
      await sleep(2000 + Math.random() * 1000);
      etcd.members[watched]!.pause();
      await sleep(FREEZE_MS);
      const arrivals = [...(await listArrivals(cluster, begun)), Date.now()];
      etcd.members[watched]!.resume();
      await writer.stop();
      follower.process.kill();
      const warning = /^warning: (.*)/m.exec((await follower.result).stderr)?.[1] ?? 'NOTHING';
      pauses.push(Math.max(...arrivals.slice(1).map((at, index) => at - arrivals[index]!)));
      console.log(
        `  ${isLeader ? 'leader' : 'not the leader'}: ${formatSeconds(pauses.at(-1)!)}; logged ${warning}`,
      );
    }
    printMeasurement('longest pause in seconds', Math.max(...pauses) / 1000, 5);
  });
}

async function withBed(megabytes: number, members: number, work: (bed: Bed) => Promise<void>): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-bench-'));
  cleanup.defer(() => rm(folder, { recursive: true, force: true }));
  const etcd = await startClusterOnKeptDatabase(megabytes, members);
  cleanup.defer(() => etcd.stop());
  const minio = await MinioServer.start(await requireMinio(console.log));
  cleanup.defer(() => minio.stop());
  await minio.makeBucket('bench');
  Object.assign(process.env, minio.credentials);
  const storage = await openStorage(minio.url('bench'), { create: true });
  cleanup.defer(() => storage.close());
  const { store, bundle, ring } = await newStore(storage);
  const cluster = clusterByName(store, ring, 'bench');
  const keyFile = path.join(folder, 'writer.key');
  await writeFile(keyFile, encodeCredential(issueWriterCredential(bundle, 'bench')), { mode: 0o600 });
  const place = ['--store', minio.url('bench'), '--cluster', 'bench', '--key-file', keyFile];
  const start = (...words: string[]): RunningCommand => {
    const command = startCommand([...words, ...place], minio.credentials);
    cleanup.defer(() => void command.process.kill('SIGKILL'));
    return command;
  };
  const follow = async (): Promise<RunningCommand> => {
    const begun = new Date();
    const follower = start('follow', '--interval', '1s', '--endpoints', etcd.endpoints.join(','));
    // The first segment holds the writes that were made before the watch began.
    const isStoring = async (): Promise<boolean> => {
      if (follower.process.exitCode !== null) throw new Error((await follower.result).stderr);
      return (await listArrivals(cluster, begun)).length >= 2;
    };
    await pollUntil(isStoring, { intervalMs: 200 });
    return follower;
  };
  await work({ etcd, cluster, start, follow });
}

/** Returns when the store received each segment with writes since a time. */
async function listArrivals(cluster: Cluster, since: Date): Promise<number[]> {
  const arrivals: number[] = [];
  for (const { id, modified } of await listSegments(cluster)) {
    if (modified < since) continue;
    const { after, to } = await readSegment(cluster, id);
    if (after < to) arrivals.push(+modified);
  }
  return arrivals.sort((a, b) => a - b);
}

/** Writes the database's leases and pods again at a steady rate, and records when etcd acknowledged each write. */
async function startWriter(client: EtcdClient) {
  const read = async (kind: string, limit: number) =>
    (await client.range(`/registry/${kind}/`, { rangeEnd: `/registry/${kind}0`, limit })).kvs;
  const objects = [...(await read('leases', 80)), ...(await read('pods', 10))];
  const acknowledged: { revision: number; at: number }[] = [];
  const timer = setInterval(() => {
    const { key, value } = objects[Math.floor(Math.random() * objects.length)]!;
    client.put(key, value).then(
      (revision) => acknowledged.push({ revision: Number(revision), at: performance.now() }),
      // A write that fails was not acknowledged.
      () => undefined,
    );
  }, WRITE_EVERY_MS).unref();
  const stop = async (): Promise<void> => {
    clearInterval(timer);
    await sleep(WRITE_EVERY_MS);
    client.close();
  };
  return { acknowledged, stop };
}

async function findWatchedMember({ endpoints }: EtcdCluster): Promise<number> {
  for (const [index, endpoint] of endpoints.entries()) {
    const metrics = await (await fetch(`${endpoint}/metrics`)).text();
    if (/^etcd_debugging_mvcc_watcher_total [1-9]/m.test(metrics)) return index;
  }
  throw new Error('No member is watched.');
}

async function readMemberId(etcd: EtcdCluster, member: number): Promise<string> {
  return (await (await etcd.createClient(member)).status()).memberId.toString(16);
}
