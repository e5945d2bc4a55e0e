/* The same services back up one etcd directly, through a join job, and through a join job behind an HTTPS gateway. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import path from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { createServer, type Server } from 'node:tls';
import { bodyOf } from '@etcd-kloset/client';
import { type CertificateFiles, type EtcdCluster } from '@etcd-kloset/testing';
import { JoinJob, readJoinVariables } from '../../e2e/support/hosts/join-job.ts';
import { generateServiceAccountKey, KubeadmHost } from '../../e2e/support/hosts/kubeadm-host.ts';
import { readCpuSeconds, readMemory } from '../../e2e/support/process-usage.ts';
import { callApi, clientOf } from '../../e2e/support/services/api-calls.ts';
import { type TestSystem } from '../../e2e/support/services/test-system.ts';
import { BackupClock } from '../backup-clock.ts';
import { startClusterOnKeptDatabase } from '../kept-database.ts';
import { median } from '../measured-run.ts';
import { formatLoad, formatMegabytes, formatSeconds, printMeasurement } from '../report.ts';

const IDLE_MS = 15_000;

export async function compareBackups(
  system: TestSystem,
  joinKey: string,
  megabytes: number,
  rounds: number,
): Promise<void> {
  const etcd = await startClusterOnKeptDatabase(megabytes, 1, 'mutual');
  const gateway = await startGateway(etcd.certificates!.server, system.apiUrl);
  const clock = new BackupClock(system.redis);
  try {
    const services = await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer'], {
      ETCD_KLOSET_LOG_LEVEL: 'info',
    });
    await registerDirectly(system, etcd);
    const variables = await readJoinVariables(system.apiUrl, joinKey);
    const jobs = {
      tunnel: await join(system, etcd, 'tunnel', variables),
      gateway: await join(system, etcd, 'gateway', {
        ...variables,
        ETCD_KLOSET_API: `https://127.0.0.1:${(gateway.address() as AddressInfo).port}`,
        SSL_CERT_FILE: etcd.certificates!.ca,
      }),
    };
    const printJobs = (when: string, field: Parameters<typeof readMemory>[1], target?: number): void => {
      for (const [name, { pid }] of Object.entries(jobs))
        printMeasurement(`${name}: the job's ${when}, in MB`, readMemory(pid, field) / 1e6, target);
    };
    const measureIdleJobs = async (when: string): Promise<void> => {
      await sleep(IDLE_MS);
      printJobs(`idle memory ${when}`, 'VmRSS', 80);
      printJobs('part of that without mapped files', 'RssAnon');
    };

    console.log(`\n## Full backups of ${megabytes} MB`);
    await measureIdleJobs('after it has joined');
    const times = { direct: [] as number[], tunnel: [] as number[], gateway: [] as number[] };
    const pids = [services[1]!.pid, services[0]!.pid, jobs.tunnel.pid, jobs.gateway.pid];
    // The first backups are not compared, because storing all rows would hide the cost of the tunnel.
    for (let round = 0; round <= rounds; round++)
      for (const [cluster, clusterTimes] of Object.entries(times)) {
        const cpuBefore = pids.map(readCpuSeconds);
        const { ms, bytes } = await timeBackup(system, clock, cluster);
        if (bytes < 0.9e6 * megabytes) throw new Error(`The backup of ${cluster} was not a full one.`);
        if (round > 0) clusterTimes.push(ms);
        const [worker, api, ...ofJobs] = pids.map((pid, index) => readCpuSeconds(pid) - cpuBefore[index]!);
        console.log(
          `  ${cluster}${round === 0 ? ' (first)' : ''}: ${formatMegabytes(bytes)} in ${formatSeconds(ms)}; CPU seconds of the ` +
            `snapshot worker ${worker!.toFixed(2)}, the API ${api!.toFixed(2)}, the job ${Math.max(...ofJobs).toFixed(2)}; ${formatLoad()}`,
        );
      }
    for (const cluster of ['tunnel', 'gateway'] as const)
      printMeasurement(
        `${cluster} / direct`,
        median(times[cluster].map((ms, round) => ms / times.direct[round]!)),
        1.5,
      );
    printJobs('peak memory', 'VmHWM', 160);
    await measureIdleJobs('after the backups');
    await JoinJob.stopAll();
    await Promise.all(services.map((service) => service.stop()));
  } finally {
    gateway.close();
    await Promise.all([JoinJob.stopAll(), clock.stop(), etcd.stop()]);
  }
}

/** It only terminates TLS, and shares the processors with everything else. */
async function startGateway({ cert, key }: CertificateFiles, apiUrl: string): Promise<Server> {
  const options = { cert: readFileSync(cert), key: readFileSync(key), noDelay: true };
  const server = createServer(options, (job) => {
    const api = connect({ host: '127.0.0.1', port: Number(new URL(apiUrl).port), noDelay: true });
    pipeline(job, api, job, () => undefined);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server;
}

async function registerDirectly(system: TestSystem, etcd: EtcdCluster): Promise<void> {
  const { cert, key } = etcd.clientCertificate!;
  const read = (file: string): string => readFileSync(file, 'utf8');
  const credentials = { ca: read(etcd.certificates!.ca), cert: read(cert), key: read(key) };
  await bodyOf(
    clientOf(system).PUT('/v1/clusters/{cluster}', {
      params: { path: { cluster: 'direct' } },
      body: { store: 'main', endpoints: etcd.endpoints, credentials },
    }),
  );
}

async function join(
  system: TestSystem,
  etcd: EtcdCluster,
  cluster: string,
  variables: NodeJS.ProcessEnv,
): Promise<JoinJob> {
  const options = { etcd, member: etcd.members[0]!, serviceAccountKey: generateServiceAccountKey() };
  const job = new JoinJob(new KubeadmHost(path.join(system.folder, cluster), options), variables, cluster);
  await job.completeRound();
  await bodyOf(
    clientOf(system).PATCH('/v1/clusters/{cluster}', {
      params: { path: { cluster } },
      body: { fullEverySeconds: null },
    }),
  );
  return job;
}

async function timeBackup(
  system: TestSystem,
  clock: BackupClock,
  cluster: string,
): Promise<{ ms: number; bytes: number }> {
  const start = performance.now();
  const answer = await callApi(system, 'POST', `/v1/clusters/${cluster}/backups`, {});
  const { job } = (await answer.json()) as { job: { id: string } };
  const { at, result } = await clock.waitForCommit(job.id);
  return { ms: at - start, bytes: result.bytes.stream };
}
