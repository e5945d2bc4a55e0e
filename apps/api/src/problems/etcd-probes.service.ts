/*
 * Tests the etcd of each cluster that the services back up regularly, so that an outage is reported before a backup fails.
 * A finding goes into the store's journal, like those of the hosts, so that every monitor reports it.
 */
import { probeForBackup } from '@etcd-kloset/backup';
import { isEtcdOutage, QUORUM_CONFIRMATION_MS, recordReadiness } from '@etcd-kloset/health';
import { clusterByName } from '@etcd-kloset/kloset';
import {
  backsItselfUp,
  BOOT,
  type Boot,
  type RegisteredCluster,
  resolveConnection,
} from '@etcd-kloset/platform';
import { createLimiter } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { ReadingsService } from '../store-index/readings.service.ts';

const PROBE_INTERVAL_MS = 45_000;
const PROBES_AT_ONCE = 16;
/** Takes the place of a host's name in the findings. */
const REPORTER = 'the API';

type ProbeResult = Pick<Awaited<ReturnType<typeof probeForBackup>>, 'obstacle' | 'quorumLoss'>;

const NO_OUTAGE: ProbeResult = { obstacle: undefined };

interface ProbeState {
  /** The settings of the cluster. The state begins anew when they change. */
  readonly definition: string;
  dueAtMs: number;
  /** Whether etcd has passed the last test. */
  hasAnswered?: boolean;
  /** When etcd last failed a test after it had passed one. */
  silentSince?: string;
  loadConnection?: Parameters<typeof probeForBackup>[0];
}

@Injectable()
export class EtcdProbesService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;

  readonly #limit = createLimiter(PROBES_AT_ONCE);
  #states = new Map<string, ProbeState>();

  /** Starts the tests that are due. It does not wait for them, so that a cluster that hangs delays no other. */
  startDueProbes(clusters: readonly RegisteredCluster[], signal: AbortSignal): void {
    const previousStates = this.#states;
    this.#states = new Map();
    for (const cluster of clusters.filter((each) => !backsItselfUp(each))) {
      const { name } = cluster;
      const definition = JSON.stringify(cluster);
      const previous = previousStates.get(name);
      const state =
        previous?.definition === definition
          ? previous
          : { definition, dueAtMs: Date.now() + PROBE_INTERVAL_MS };
      this.#states.set(name, state);
      if (Date.now() < state.dueAtMs) continue;
      state.dueAtMs = Infinity;
      void this.#limit(() => this.#probeAndRecord(cluster, state, signal))
        .catch((error: unknown) => {
          if (!signal.aborted) this.boot.log.debug('etcd could not be tested.', { cluster: name, error });
          return PROBE_INTERVAL_MS;
        })
        .then((pauseMs) => (state.dueAtMs = Date.now() + pauseMs));
    }
  }

  /** @returns the time until the next test */
  async #probeAndRecord(cluster: RegisteredCluster, state: ProbeState, signal: AbortSignal): Promise<number> {
    signal.throwIfAborted();
    // A cluster without a backup has that problem already, and `recover` could not help it.
    if (this.readings.get(cluster).reading?.stored.newest === undefined) return PROBE_INTERVAL_MS;
    const isRegular = cluster.schedule?.paused === false || cluster.followSeconds !== undefined;
    const { obstacle, quorumLoss } = isRegular ? await this.#probe(cluster, state, signal) : NO_OUTAGE;
    const stored = this.readings.get(cluster).reading?.stored;
    if (stored?.newest === undefined) return PROBE_INTERVAL_MS;
    if (state.hasAnswered === true && obstacle !== undefined) state.silentSince = new Date().toISOString();
    state.hasAnswered = obstacle === undefined;
    const recorded = stored.readiness?.obstacles.find(({ host }) => host === REPORTER);
    // The API may have no route to an etcd that the workers reach, so a backup during the silence disproves the outage.
    // If a backup has failed first, its problem already reports the silence.
    const silentSince = recorded?.since ?? (stored.lastFailure === undefined ? state.silentSince : undefined);
    const isSilenceOutage = silentSince !== undefined && stored.newest.time < silentSince;
    const isOutage =
      obstacle !== undefined && isEtcdOutage(obstacle) && (quorumLoss !== undefined || isSilenceOutage);
    if (isOutage || recorded !== undefined) {
      const { store, ring } = await this.boot.stores.open(cluster.store, 'read');
      const failure = isOutage
        ? {
            code: obstacle.code,
            message: obstacle.message.replaceAll(/\s*\n\s*/g, ' '),
            advice: obstacle.advice,
          }
        : undefined;
      const finding = { host: REPORTER, obstacle: failure, quorumLoss, alarms: undefined };
      if (await recordReadiness(clusterByName(store, ring, cluster.name), stored, finding, new Date()))
        await this.readings.update(cluster);
    }
    return quorumLoss === undefined ? PROBE_INTERVAL_MS : QUORUM_CONFIRMATION_MS;
  }

  async #probe({ name }: RegisteredCluster, state: ProbeState, signal: AbortSignal): Promise<ProbeResult> {
    const { registry, config } = this.boot;
    if (state.loadConnection === undefined) {
      // The definition is read from the store instead of the Redis cache, because it decides where the password is sent.
      const cluster = await registry.getFromStore(name);
      if (cluster === undefined) return NO_OUTAGE;
      const { credentials } = await registry.readSecrets(cluster);
      state.loadConnection = () => resolveConnection(cluster, config.secrets.folder, { credentials });
    }
    return probeForBackup(state.loadConnection, signal);
  }
}
