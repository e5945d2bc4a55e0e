/* One replica of the API holds the tunnels of a whole fleet, and is then restarted. */
/* eslint-disable @nx/enforce-module-boundaries -- The imitated jobs use the real job's connection and back-off. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeError } from '@etcd-kloset/errors';
import { TunnelKey } from '@etcd-kloset/etcd';
import { MINUTE_MS, pollUntil } from '@etcd-kloset/timing';
import { keepTunnelOpen } from '../../../apps/cli/src/join/hold-tunnel.ts';
import { connectJoinApi } from '../../../apps/cli/src/join/join-api.ts';
import { createStateLog } from '../../../apps/cli/src/join/run-join-job.ts';
import { type ServiceProcess } from '../../e2e/support/services/service-process.ts';
import { type TestSystem } from '../../e2e/support/services/test-system.ts';
import { adviseLimits } from '../fleet/pod.ts';
import { formatLoad, formatMegabytes, formatSeconds, printMeasurement } from '../report.ts';

const HOSTS_PER_CLUSTER = 3;
const STARTED_AT_ONCE = 250;
/** It includes a round of the relay's pings and renewals. */
const HOLD_MS = 21_000;

export async function measureRelay(system: TestSystem, joinKey: string, jobCount: number): Promise<void> {
  console.log(`\n## A relay with ${jobCount} imitated jobs`);
  const startApi = (): Promise<ServiceProcess> =>
    system.run('api', {
      ETCD_KLOSET_LOG_LEVEL: 'info',
      // Node sizes its heap at about half of a container's limit.
      NODE_OPTIONS: `--max-old-space-size=${adviseLimits(0).apiMib / 2}`,
    });
  const first = await startApi();
  await sleep(2000);
  const emptyBytes = first.rss();
  const jobs = new ImitatedJobs(system.apiUrl, joinKey);
  try {
    for (let count = 1; count <= jobCount; count++) {
      jobs.add();
      if (count % STARTED_AT_ONCE === 0 || count === jobCount) await jobs.waitUntilConnected();
    }
    const cpuBefore = first.cpuSeconds();
    await sleep(HOLD_MS);
    const cores = (first.cpuSeconds() - cpuBefore) / (HOLD_MS / 1000);
    console.log(
      `  ${formatMegabytes(emptyBytes)} without jobs; ${formatMegabytes(first.rss())} and ${cores.toFixed(3)} cores with them; ${formatLoad()}`,
    );
    const firstPeakBytes = first.peakRss();

    const stoppedAt = performance.now();
    await first.stop();
    const second = await startApi();
    const startedAt = performance.now();
    await jobs.waitUntilConnected();
    const restartMs = performance.now() - stoppedAt;
    console.log(
      `  The restart took ${formatSeconds(startedAt - stoppedAt)}, and the new process has used ${second.cpuSeconds().toFixed(1)} s ` +
        `of CPU time and ${formatMegabytes(second.peakRss())}; ${formatLoad()}`,
    );
    for (const [text, count] of jobs.warningCounts) console.log(`  ${count} times: ${text}`);
    printMeasurement(
      "the relay's additional peak memory, in MB",
      (Math.max(firstPeakBytes, second.peakRss()) - emptyBytes) / 1e6,
      500,
    );
    printMeasurement('seconds from SIGTERM until all jobs are connected again', restartMs / 1000, 120);
    await second.kill();
  } finally {
    await jobs.stop();
  }
}

/** Each runs the real job's code that holds its tunnel. It has no etcd, and reports no members or host files. */
class ImitatedJobs {
  readonly warningCounts = new Map<string, number>();
  readonly #apiUrl: string;
  readonly #joinKey: string;
  readonly #jobs: { readonly stop: AbortController; readonly ended: Promise<unknown> }[] = [];
  #connectedCount = 0;

  constructor(apiUrl: string, joinKey: string) {
    this.#apiUrl = apiUrl;
    this.#joinKey = joinKey;
  }

  add(): void {
    const clusterIndex = Math.floor(this.#jobs.length / HOSTS_PER_CLUSTER);
    const host = {
      cluster: `imitated-${clusterIndex}`,
      secret: clusterIndex.toString(16).padStart(64, '0'),
      hostKey: new TunnelKey(randomBytes(32).toString('base64url')),
    };
    const stop = new AbortController();
    const { signal } = stop;
    const log = createStateLog({ note: () => undefined, warn: (text) => this.#countWarning(text) });
    const ended = keepTunnelOpen({
      api: connectJoinApi(this.#apiUrl, () => Promise.resolve(this.#joinKey), host, signal),
      getMember: () => {
        throw new Error('An imitated job has no member.');
      },
      onOpen: () => this.#connectedCount++,
      onClose: () => this.#connectedCount--,
      onFailure: (error) => log.fail(error, signal),
      onConnectionError: (error) => this.#countWarning(describeError(error)),
      signal,
    }).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
    this.#jobs.push({ stop, ended });
  }

  async waitUntilConnected(): Promise<void> {
    await pollUntil(() => this.#connectedCount === this.#jobs.length, {
      timeoutMs: 4 * MINUTE_MS,
      onTimeout: () => {
        const warnings = [...this.warningCounts.keys()].join('\n');
        throw new Error(
          `Only ${this.#connectedCount} of ${this.#jobs.length} jobs are connected.\n${warnings}`,
        );
      },
    });
  }

  async stop(): Promise<void> {
    for (const { stop } of this.#jobs) stop.abort();
    await Promise.all(this.#jobs.map(({ ended }) => ended));
  }

  #countWarning(text: string): void {
    const firstLine = text.split('\n')[0]!;
    this.warningCounts.set(firstLine, (this.warningCounts.get(firstLine) ?? 0) + 1);
  }
}
