/* A service's process under the chart's probes and memory limit. Their violations are recorded, and end no process. */
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ServiceName } from '@etcd-kloset/platform';
import { reserveFreePorts } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { ServiceProcess } from '../../e2e/support/services/service-process.ts';

export const MIB = 1024 * 1024;

export interface Limits {
  readonly apiMib: number;
  /** The `maxmemory` of Redis. */
  readonly redisMib: number;
}

interface Probe {
  readonly periodSeconds: number;
  readonly timeoutSeconds?: number;
  readonly failureThreshold: number;
}

const CHART: unknown = parse(readFileSync('charts/etcd-kloset/values.yaml', 'utf8'));
const PROBES = CHART as Record<'startupProbe' | 'livenessProbe' | 'readinessProbe', Probe>;

/** Returns the limits that "Sizing" in docs/services/operations.md advises. */
export function adviseLimits(clusterCount: number): Limits {
  return clusterCount > 2500
    ? { apiMib: 3072, redisMib: 4096 }
    : { apiMib: readChartLimitMib('api'), redisMib: 1024 };
}

function readChartLimitMib(service: ServiceName): number {
  const key = service.replace(/-(.)/, (_, letter: string) => letter.toUpperCase());
  const { memory } = (CHART as Record<string, { resources: { limits: { memory: string } } }>)[key]!.resources
    .limits;
  return Number.parseInt(memory, 10) * (memory.endsWith('Gi') ? 1024 : 1);
}

export class Pod {
  readonly service: ServiceName;
  readonly process: ServiceProcess;
  readonly apiUrl: string;
  readonly limitMib: number;
  readonly started: Promise<unknown>;
  /** What Kubernetes would have restarted the pod for, or taken it out of service for. */
  readonly violations = new Set<string>();
  readonly #opsUrl: string;
  #isStopping = false;

  private constructor(
    service: ServiceName,
    configFile: string,
    limitMib: number,
    [opsPort, apiPort]: number[],
  ) {
    this.service = service;
    this.limitMib = limitMib;
    this.apiUrl = `http://127.0.0.1:${apiPort!}`;
    this.#opsUrl = `http://127.0.0.1:${opsPort!}`;
    const env = {
      ETCD_KLOSET_LOG_LEVEL: 'info',
      ETCD_KLOSET_OPS_PORT: String(opsPort),
      ETCD_KLOSET_API_LISTEN_PORT: String(apiPort),
      // Node sizes its heap at about half of a container's limit.
      NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --max-old-space-size=${limitMib / 2}`,
    };
    this.process = new ServiceProcess(service, { configFile, env });
    this.started = this.process.waitForLogLine(({ msg }) => msg === 'Started.');
    this.started.catch(() => undefined);
    void this.#runProbes();
  }

  static async launch(service: ServiceName, configFile: string, { apiMib }: Limits): Promise<Pod> {
    return new Pod(
      service,
      configFile,
      service === 'api' ? apiMib : readChartLimitMib(service),
      await reserveFreePorts(2),
    );
  }

  async answers(route: string, timeoutSeconds = 1): Promise<boolean> {
    try {
      const response = await fetch(this.#opsUrl + route, {
        signal: AbortSignal.timeout(timeoutSeconds * 1000),
      });
      await response.arrayBuffer();
      return response.ok;
    } catch {
      return false;
    }
  }

  async scrape(): Promise<string> {
    return (await fetch(`${this.#opsUrl}/metrics`)).text();
  }

  /** The CPU time of the thread that answers requests. */
  readMainThreadMs(): number {
    return Number(readFileSync(`/proc/${this.process.pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
  }

  /** Returns the peak of the resident memory since the previous call. */
  takePeakMib(): number {
    const peakMib = Math.round(this.process.peakRss() / MIB);
    writeFileSync(`/proc/${this.process.pid}/clear_refs`, '5');
    if (peakMib > this.limitMib) this.violations.add(`it exceeded its limit of ${this.limitMib} MiB`);
    return peakMib;
  }

  async stop(): Promise<void> {
    if (!this.process.hasEnded) this.takePeakMib();
    this.#isStopping = true;
    await this.process.stop();
  }

  async #runProbes(): Promise<void> {
    await this.#runProbe('startupProbe', '/healthz');
    await Promise.all([
      this.#runProbe('livenessProbe', '/healthz'),
      this.#runProbe('readinessProbe', '/readyz'),
    ]);
    if (!this.#isStopping) this.violations.add(`it exited: ${this.process.text.slice(-1000)}`);
  }

  async #runProbe(name: keyof typeof PROBES, route: string): Promise<void> {
    const { periodSeconds, timeoutSeconds, failureThreshold } = PROBES[name];
    for (let failures = 0; !this.#isStopping && !this.process.hasEnded;) {
      const period = sleep(periodSeconds * 1000, undefined, { ref: false });
      failures = (await this.answers(route, timeoutSeconds)) ? 0 : failures + 1;
      if (failures === 0 && name === 'startupProbe') return;
      if (failures >= failureThreshold) this.violations.add(`its ${name} failed`);
      await period;
    }
  }
}
