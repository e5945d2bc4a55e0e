/**
 * Measures the recovery time, from the start of the restore command until a kube-apiserver responds again,
 * and compares it with restoring a plain snapshot file with `etcdutl`.
 *
 *   npm run bench -- recovery [--megabytes=400] [--runs=3]
 *
 * By default it runs with databases of about 400 MB and 2 GB.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  EtcdCluster,
  fillEtcdWithKubeObjects,
  reserveFreePorts,
  KubeApiserver,
  makeCertificates,
  requireEtcd,
  requireKubeApiserver,
  RestoredEtcd,
  startReaper,
} from '@etcd-kloset/testing';
import { SimulatedHost } from '../e2e/support/hosts/simulated-host.ts';
import { runAndMeasure, median } from './measured-run.ts';
import { formatMegabytes, numberOption, printMeasurement, formatSeconds } from './report.ts';

const MEGABYTES = numberOption('megabytes', 0);
const RUNS = numberOption('runs', 3);
const PROGRAM = path.resolve('apps/cli/dist/etcd-kloset.js');

interface Member {
  readonly name: string;
  readonly peerUrl: string;
  readonly dataDir: string;
}

/** Creates the data directory for the only member of a new cluster. */
type Restore = (member: Member) => Promise<unknown>;

/** The duration of each phase, in milliseconds. */
interface Recovery {
  readonly restore: number;
  readonly etcd: number;
  readonly apiserver: number;
  readonly total: number;
}

if (spawnSync('npm', ['run', '--silent', 'build'], { stdio: 'inherit' }).status !== 0) process.exit(1);
const tools = await requireEtcd('3.5', console.log);
const apiserver = await requireKubeApiserver(console.log);
const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-bench-'));
const certificates = await makeCertificates(path.join(folder, 'certificates'));
const identity = path.join(folder, 'identity');
const store = path.join(folder, 'store');
const owner = ['--store', store, '--key-file', identity];
const saved = path.join(folder, 'saved.db');
try {
  await runKloset('init', store, '--generate-identity', identity);
  for (const megabytes of MEGABYTES === 0 ? [400, 2000] : [MEGABYTES]) await bench(megabytes);
} finally {
  rmSync(folder, { recursive: true, force: true });
}

async function bench(megabytes: number): Promise<void> {
  const size = await backUpCluster(megabytes * 1e6);
  console.log(`\n## Recovery of ${formatMegabytes(size)} (${RUNS} times)`);
  const ours = await measureRecoveries('restore --data-dir', (member) =>
    runKloset('restore', 'latest', ...owner, '--data-dir', member.dataDir, ...memberArguments(member)),
  );
  const theirs = await measureRecoveries('etcdutl snapshot restore', (member) =>
    runAndMeasure(tools.etcdutl!, [
      ...['snapshot', 'restore', saved, '--data-dir', member.dataDir, ...memberArguments(member)],
      ...['--bump-revision', '1000000000', '--mark-compacted'],
    ]),
  );
  printMeasurement('restore --data-dir / etcdutl with a local snapshot file', ours / theirs);
  await recoverHosts();
}

/**
 * Creates a Kubernetes cluster and saves it both as a backup and as a snapshot file. Returns the database
 * size.
 */
async function backUpCluster(targetBytes: number): Promise<number> {
  const cluster = await EtcdCluster.start({ flags: ['--quota-backend-bytes=8000000000'] });
  try {
    const client = await cluster.createClient();
    await fillEtcdWithKubeObjects(client, { targetBytes });
    // The generated Services have IP addresses that no kube-apiserver allocated. It would exit while
    // repairing thousands of them.
    await client.delete('/registry/services/specs/', '/registry/services/specs0');
    const kube = await KubeApiserver.start(apiserver, { etcd: cluster.endpoints, certificates });
    await kube.stop();
    const [endpoint] = cluster.endpoints as [string];
    await runKloset('backup', ...owner, '--cluster', 'bench', '--endpoints', endpoint, '--require-proof');
    rmSync(saved, { force: true });
    await cluster.etcdctl(['snapshot', 'save', saved]);
    return (await client.status()).dbSize;
  } finally {
    await cluster.stop();
  }
}

/** Repeats the recovery, prints the median of each phase, and returns the median total time. */
async function measureRecoveries(name: string, restore: Restore): Promise<number> {
  const recoveries: Recovery[] = [];
  for (let run = 0; run < RUNS; run++) recoveries.push(await recover(restore));
  const medianPhase = (part: keyof Recovery): string =>
    formatSeconds(median(recoveries.map((each) => each[part])));
  console.log(
    `  ${name}: ${medianPhase('total')} until Kubernetes serves (restore ${medianPhase('restore')}, etcd ${medianPhase('etcd')}, kube-apiserver ${medianPhase('apiserver')})`,
  );
  return median(recoveries.map(({ total }) => total));
}

/** Measures `recover` on a host with a running etcd, from the confirmation until Kubernetes responds. */
async function recoverHosts(): Promise<void> {
  const runs: { readonly recover: number; readonly apiserver: number }[] = [];
  for (let run = 0; run < RUNS; run++) runs.push(await recoverHost());
  const medianPhase = (part: 'recover' | 'apiserver'): number => median(runs.map((each) => each[part]));
  console.log(
    `  recover: ${formatSeconds(medianPhase('recover') + medianPhase('apiserver'))} until Kubernetes serves (recover ${formatSeconds(medianPhase('recover'))}, kube-apiserver ${formatSeconds(medianPhase('apiserver'))})`,
  );
}

async function recoverHost(): Promise<{ recover: number; apiserver: number }> {
  const root = mkdtempSync(path.join(folder, 'host-'));
  const reaper = startReaper(root);
  const [clientPort, peerPort] = (await reserveFreePorts(2)) as [number, number];
  const member = { name: 'bench', clientPort, peerPort };
  const host = new SimulatedHost('kubeadm', root, member, `bench=http://127.0.0.1:${peerPort}`, {
    tools,
    reaper,
  });
  try {
    const start = performance.now();
    await runKloset('recover', 'latest', ...owner, '--host-root', root, '--drop-other-members', '--yes');
    const recovered = performance.now();
    const kube = await KubeApiserver.start(apiserver, { etcd: [host.endpoint], certificates });
    await kube.client.list('/api/v1/nodes');
    const served = performance.now();
    await kube.stop();
    return { recover: recovered - start, apiserver: served - recovered };
  } finally {
    await host.remove();
    rmSync(root, { recursive: true, force: true });
    reaper.cancelCleanup();
  }
}

async function recover(restore: Restore): Promise<Recovery> {
  const start = performance.now();
  let restored = start;
  const etcd = await RestoredEtcd.restoreAndStart(tools, async (member) => {
    await restore(member);
    restored = performance.now();
  });
  const started = performance.now();
  try {
    const kube = await KubeApiserver.start(apiserver, { etcd: [etcd.member.endpoint], certificates });
    await kube.client.list('/api/v1/nodes');
    const served = performance.now();
    await kube.stop();
    return {
      restore: restored - start,
      etcd: started - restored,
      apiserver: served - started,
      total: served - start,
    };
  } finally {
    await etcd.stop();
  }
}

function memberArguments({ name, peerUrl }: Member): string[] {
  return [
    ...['--name', name, '--initial-cluster', `${name}=${peerUrl}`],
    ...['--initial-advertise-peer-urls', peerUrl],
  ];
}

function runKloset(...words: readonly string[]): Promise<unknown> {
  return runAndMeasure(process.execPath, [PROGRAM, ...words], {
    PATH: `${path.dirname(tools.etcdutl!)}:${process.env['PATH']}`,
  });
}
