/* Measures the CPU time, the memory and the store requests of an installation. */
import { type KeptInstallation } from './kept-installation.ts';
import { MIB } from './pod.ts';

type ByService = Readonly<Record<string, number>>;

export interface Cost {
  readonly seconds: number;
  /** It includes Redis. */
  readonly cpuMs: ByService;
  readonly requests: ByService;
  /** The peak of each service's largest replica. */
  readonly peakMib: ByService;
  readonly redisGrowthBytes: number;
}

export function sum(values: ByService): number {
  return Object.values(values).reduce((total, value) => total + value, 0);
}

export async function readCpuMs(installation: KeptInstallation): Promise<ByService> {
  const redisSeconds =
    (await installation.readRedisInfo('used_cpu_user')) + (await installation.readRedisInfo('used_cpu_sys'));
  const cpuMs: Record<string, number> = { redis: redisSeconds * 1000 };
  for (const { service, process } of installation.list())
    cpuMs[service] = (cpuMs[service] ?? 0) + process.cpuSeconds() * 1000;
  return cpuMs;
}

/** The scrapes that count the requests are not included. No replica may stop during `action`. */
export async function measureCost(
  installation: KeptInstallation,
  action: () => Promise<unknown>,
): Promise<Cost> {
  const requestsBefore = await countRequests(installation);
  const bytesBefore = await installation.readRedisInfo('used_memory');
  for (const pod of installation.list()) pod.takePeakMib();
  const [cpuMsBefore, startMs] = [await readCpuMs(installation), performance.now()];
  await action();
  const seconds = (performance.now() - startMs) / 1000;
  const cpuMs = subtract(await readCpuMs(installation), cpuMsBefore);
  const requests = subtract(await countRequests(installation), requestsBefore);
  const peakMib: Record<string, number> = {};
  for (const pod of installation.list())
    peakMib[pod.service] = Math.max(peakMib[pod.service] ?? 0, pod.takePeakMib());
  const redisGrowthBytes = (await installation.readRedisInfo('used_memory')) - bytesBefore;
  return { seconds, cpuMs, requests, peakMib, redisGrowthBytes };
}

/** Returns the cost of one of `count` units of work, without what the services also do while they are idle. */
export function divideCost(total: Cost, count: number, idle: Cost | undefined): Cost {
  const divide = (field: 'cpuMs' | 'requests'): ByService =>
    mapValues(total[field], (value, service) => {
      const idleValue = idle === undefined ? 0 : ((idle[field][service] ?? 0) * total.seconds) / idle.seconds;
      return Math.max(0, value - idleValue) / count;
    });
  return {
    ...total,
    cpuMs: divide('cpuMs'),
    requests: divide('requests'),
    redisGrowthBytes: total.redisGrowthBytes / count,
  };
}

export function printCost(what: string, { seconds, cpuMs, requests, peakMib, redisGrowthBytes }: Cost): void {
  const format = (values: ByService, digits: number): string =>
    Object.entries(values)
      .map(([service, value]) => `${service} ${value.toFixed(digits)}`)
      .join(', ');
  console.log(`  ${what}, measured for ${Math.round(seconds)} s:
    CPU time: ${sum(cpuMs).toFixed(1)} ms (${format(cpuMs, 1)})
    store requests: ${sum(requests).toFixed(1)} (${format(requests, 1)})
    peak memory in MiB: ${format(peakMib, 0)}
    growth of Redis: ${(redisGrowthBytes / 1024).toFixed(1)} KiB`);
}

export async function printRedisMemory(installation: KeptInstallation): Promise<void> {
  const readMib = async (field: string): Promise<number> =>
    Math.round((await installation.readRedisInfo(field)) / MIB);
  console.log(
    `  Redis uses ${await readMib('used_memory')} MiB, with a peak of ${await readMib('used_memory_peak')} of ${installation.limits.redisMib} MiB`,
  );
}

async function countRequests(installation: KeptInstallation): Promise<ByService> {
  const requests: Record<string, number> = {};
  for (const pod of installation.list())
    for (const [, count] of (await pod.scrape()).matchAll(
      /^kloset_store_request_seconds_count\{.*\} (\d+)/gm,
    ))
      requests[pod.service] = (requests[pod.service] ?? 0) + Number(count);
  return requests;
}

function subtract(after: ByService, before: ByService): ByService {
  return mapValues(after, (value, service) => value - (before[service] ?? 0));
}

function mapValues(values: ByService, map: (value: number, service: string) => number): ByService {
  return Object.fromEntries(Object.entries(values).map(([service, value]) => [service, map(value, service)]));
}
