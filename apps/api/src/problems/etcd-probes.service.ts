/*
 * Tests the etcd of each cluster that the services back up regularly, so that an outage is reported before a backup fails.
 * A finding goes into the store's journal, like those of the hosts, so that every monitor reports it. The
 * service remembers no result, so a restart or a failover changes no problem.
 */
import { probeForBackup } from '@etcd-kloset/backup';
import { API_REPORTER, QUORUM_CONFIRMATION_MS, recordReadiness } from '@etcd-kloset/health';
import { clusterByName } from '@etcd-kloset/kloset';
import {
  backsItselfUp,
  BOOT,
  type Boot,
  type RegisteredCluster,
  resolveConnection,
  getActiveFollowSeconds,
  getActiveSchedule,
} from '@etcd-kloset/platform';
import { createLimiter, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { ReadingsService } from '../store-index/readings.service.ts';
import { diagnoseError } from './diagnose-error.ts';

const PROBE_INTERVAL_MS = 45_000;
/** A large fleet is tested less often, at this pace, because each test opens a connection. */
const PROBE_SPACING_MS = 100;
/** It leaves room for a slow test before the last result expires. */
const MAX_PROBE_INTERVAL_MS = 20 * MINUTE_MS;
const PROBES_AT_ONCE = 16;

type ProbeResult = Pick<Awaited<ReturnType<typeof probeForBackup>>, 'obstacle' | 'quorumLoss'>;

const NO_OBSTACLE: ProbeResult = { obstacle: undefined };

interface ProbeState {
  dueAtMs: number;
  testedAtMs?: number;
  /** The connection settings, and the definition from which they were loaded. */
  connection?: { readonly definition: string; readonly load: Parameters<typeof probeForBackup>[0] };
}

@Injectable()
export class EtcdProbesService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;

  readonly #limit = createLimiter(PROBES_AT_ONCE);
  #states = new Map<string, ProbeState>();

  /** Whether this replica has stored the result of a test that has not expired. */
  wasRecentlyTested(cluster: string): boolean {
    return Date.now() - (this.#states.get(cluster)?.testedAtMs ?? 0) < HOUR_MS / 2;
  }

  /**
   * Starts the tests that are due. It does not wait for them, so that a cluster that hangs delays no other.
   *
   * @param isReported whether a failed backup already reports that a cluster's etcd fails
   */
  startDueProbes(
    clusters: readonly RegisteredCluster[],
    isReported: (cluster: string) => boolean,
    signal: AbortSignal,
  ): void {
    const previousStates = this.#states;
    this.#states = new Map();
    const served = clusters.filter((each) => !backsItselfUp(each));
    const cycleMs = Math.min(served.length * PROBE_SPACING_MS, MAX_PROBE_INTERVAL_MS);
    const quietPauseMs = Math.max(PROBE_INTERVAL_MS, cycleMs);
    for (const [index, cluster] of served.entries()) {
      const { name } = cluster;
      if (this.readings.get(cluster).reading === undefined) continue;
      // The first tests are spread too, except those that confirm or withdraw a stored finding.
      const state = previousStates.get(name) ?? {
        dueAtMs: this.#hasStoredFinding(cluster)
          ? 0
          : Date.now() + Math.floor((cycleMs * index) / served.length),
      };
      this.#states.set(name, state);
      if (Date.now() < state.dueAtMs) continue;
      state.dueAtMs = Infinity;
      void this.#limit(() => this.#probeAndRecord(cluster, state, isReported, signal))
        .then((pauseMs = quietPauseMs) => {
          state.testedAtMs = Date.now();
          return pauseMs;
        })
        .catch((error: unknown) => {
          if (!signal.aborted) this.boot.log.debug('etcd could not be tested.', { cluster: name, error });
          return quietPauseMs;
        })
        .then((pauseMs) => (state.dueAtMs = Date.now() + pauseMs));
    }
  }

  #hasStoredFinding(cluster: RegisteredCluster): boolean {
    const obstacles = this.readings.get(cluster).reading?.stored.readiness?.obstacles ?? [];
    return obstacles.some(({ host }) => host === API_REPORTER);
  }

  /** @returns the time until the next test, if this one has failed */
  async #probeAndRecord(
    cluster: RegisteredCluster,
    state: ProbeState,
    isReported: (cluster: string) => boolean,
    signal: AbortSignal,
  ): Promise<number | undefined> {
    signal.throwIfAborted();
    // Only a backup proves that the services have reached this etcd. Without one, `recover` could not help either.
    if (this.readings.get(cluster).reading?.stored.newest === undefined) return undefined;
    const isRegular = (getActiveSchedule(cluster) ?? getActiveFollowSeconds(cluster)) !== undefined;
    const { obstacle, quorumLoss } = isRegular ? await this.#probe(cluster, state, signal) : NO_OBSTACLE;
    const stored = this.readings.get(cluster).reading?.stored;
    if (stored?.newest === undefined) return undefined;
    // The files that a definition names may exist only on the snapshot worker.
    const isFault =
      obstacle !== undefined && obstacle.code.startsWith('etcd.') && obstacle.code !== 'etcd.file';
    if (
      this.#hasStoredFinding(cluster) ||
      (isFault && (quorumLoss !== undefined || !isReported(cluster.name)))
    ) {
      const { store, ring } = await this.boot.stores.open(cluster.store, 'read');
      const diagnosis = isFault ? diagnoseError(obstacle) : undefined;
      const failure = diagnosis && {
        code: diagnosis.code,
        message: diagnosis.message,
        advice: diagnosis.advice,
      };
      const finding = { host: API_REPORTER, obstacle: failure, quorumLoss, alarms: undefined };
      if (await recordReadiness(clusterByName(store, ring, cluster.name), stored, finding, new Date()))
        await this.readings.update(cluster);
    }
    if (quorumLoss !== undefined) return QUORUM_CONFIRMATION_MS;
    return isFault ? PROBE_INTERVAL_MS : undefined;
  }

  async #probe(cached: RegisteredCluster, state: ProbeState, signal: AbortSignal): Promise<ProbeResult> {
    const { registry, config, fastRedis: redis } = this.boot;
    const definition = JSON.stringify(cached);
    if (state.connection?.definition !== definition) {
      // The definition is read from the store instead of the Redis cache, because it decides where the password is sent.
      const cluster = await registry.getFromStore(cached.name);
      if (cluster === undefined) return NO_OBSTACLE;
      const { credentials } = await registry.readSecrets(cluster);
      const load = () => resolveConnection(cluster, config.secrets.folder, { credentials, redis });
      state.connection = { definition, load };
    }
    return probeForBackup(state.connection.load, signal);
  }
}
