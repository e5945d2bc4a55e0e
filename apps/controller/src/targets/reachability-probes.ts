import { exponentialDelayMs } from '@etcd-kloset/timing';
import { type ClusterProbe, type ClusterView, type KlosetApi } from '../api/kloset-api.ts';
import { type NamespaceBudget } from '../namespace-fairness.ts';

const CONCURRENCY = 8;
/**
 * Limits the concurrent probes of one namespace, so that it cannot take all slots. A probe of an unreachable cluster
 * holds its slot for seconds.
 */
const CONCURRENCY_PER_NAMESPACE = 2;
const SUCCESS_INTERVAL_MS = 10 * 60_000;
const FIRST_RETRY_MS = 15_000;
const LONGEST_RETRY_MS = 5 * 60_000;

type Probed = Pick<ClusterView, 'name' | 'version'>;

interface Result {
  /** The version of the definition that was probed. */
  readonly version: number;
  readonly probe: ClusterProbe;
  readonly failures: number;
  readonly dueAt: number;
}

interface Request extends Probed {
  readonly namespace: string;
}

/** Whether a backup of the probed cluster could start. */
export function canBackUp(probe: ClusterProbe | undefined): boolean {
  return probe?.reachable === true && probe.diagnosis?.severity !== 'error';
}

/** Probes clusters in the background. A failed probe is repeated with exponential back-off. */
export class Probes {
  readonly #api: Pick<KlosetApi, 'probeCluster'>;
  readonly #budget: NamespaceBudget;
  readonly #onChange: () => void;
  readonly #results = new Map<string, Result>();
  readonly #waitingRequests = new Map<string, Request>();
  readonly #runningRequests = new Map<string, Request>();

  /** @param onChange called when the outcome of a probe differs from the previous one */
  constructor(api: Pick<KlosetApi, 'probeCluster'>, budget: NamespaceBudget, onChange: () => void) {
    this.#api = api;
    this.#budget = budget;
    this.#onChange = onChange;
  }

  /** The last result for this version of the definition. */
  getLastResult(cluster: Probed): ClusterProbe | undefined {
    return this.#findResultForVersion(cluster)?.probe;
  }

  /** Queues a probe if one is due. */
  queueProbeIfDue({ name, version: definitionVersion }: Probed, namespace: string): void {
    const isDue =
      (this.#findResultForVersion({ name, version: definitionVersion })?.dueAt ?? 0) <= performance.now();
    const isQueuedOrRunning = [this.#waitingRequests, this.#runningRequests].some(
      (each) => each.get(name)?.version === definitionVersion,
    );
    if (!isDue || isQueuedOrRunning || !this.#budget.tryTakeToken(namespace)) return;
    this.#waitingRequests.set(name, { name, version: definitionVersion, namespace });
    this.#startWaitingProbes();
  }

  /** Forgets all clusters except these. */
  dropClustersExcept(clusters: ReadonlySet<string>): void {
    for (const mapByClusterName of [this.#results, this.#waitingRequests])
      for (const cluster of mapByClusterName.keys())
        if (!clusters.has(cluster)) mapByClusterName.delete(cluster);
  }

  #findResultForVersion({ name, version: definitionVersion }: Probed): Result | undefined {
    const result = this.#results.get(name);
    return result?.version === definitionVersion ? result : undefined;
  }

  #startWaitingProbes(): void {
    for (const [name, request] of this.#waitingRequests) {
      if (this.#runningRequests.size >= CONCURRENCY) return;
      const runningProbesInNamespace = [...this.#runningRequests.values()].filter(
        ({ namespace }) => namespace === request.namespace,
      );
      if (this.#runningRequests.has(name) || runningProbesInNamespace.length >= CONCURRENCY_PER_NAMESPACE)
        continue;
      this.#waitingRequests.delete(name);
      this.#runningRequests.set(name, request);
      void this.#runProbe(request);
    }
  }

  async #runProbe({ name, version: definitionVersion }: Request): Promise<void> {
    let probeResult: ClusterProbe;
    try {
      probeResult = await this.#api.probeCluster(name);
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      probeResult = { reachable: false, members: [], errors: [], error: { code: 'api.failed', message } };
    }
    this.#runningRequests.delete(name);
    const previousProbe = this.#findResultForVersion({ name, version: definitionVersion });
    const consecutiveFailures = canBackUp(probeResult) ? 0 : (previousProbe?.failures ?? 0) + 1;
    const nextProbeDelayMs =
      consecutiveFailures === 0
        ? SUCCESS_INTERVAL_MS
        : exponentialDelayMs(FIRST_RETRY_MS, LONGEST_RETRY_MS, consecutiveFailures);
    this.#results.set(name, {
      version: definitionVersion,
      probe: probeResult,
      failures: consecutiveFailures,
      dueAt: performance.now() + nextProbeDelayMs,
    });
    if (
      previousProbe === undefined ||
      canBackUp(previousProbe.probe) !== canBackUp(probeResult) ||
      previousProbe.probe.error?.code !== probeResult.error?.code
    )
      this.#onChange();
    this.#startWaitingProbes();
  }
}
