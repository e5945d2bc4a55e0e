/*
 * Tests the etcd of each cluster that the services back up regularly, so that an outage is reported before a backup fails.
 * A finding goes into the store's journal, like those of the hosts, so that every monitor reports it. A restart
 * or a failover therefore changes no open problem.
 */
import { findTunnelFailure, probeForBackup } from '@etcd-kloset/backup';
import { type KlosetError } from '@etcd-kloset/errors';
import {
  API_REPORTER,
  type ClusterReading,
  type Failure,
  hasWorkedSince,
  type HostProbe,
  isStateUnknown,
  type MemberFault,
  NOTHING_STORED,
  QUORUM_CONFIRMATION_MS,
  type Readiness,
  recordReadiness,
  toSnapshotEvidence,
} from '@etcd-kloset/health';
import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import { clusterByName } from '@etcd-kloset/kloset';
import {
  backsItselfUp,
  BOOT,
  type Boot,
  type RegisteredCluster,
  resolveConnection,
  getActiveFollowSeconds,
  getActiveSchedule,
  hasTunnel,
} from '@etcd-kloset/platform';
import { createLimiter, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { Queues } from '../queues/queues.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { startExtraScheduledBackup } from '../schedules/start-due-backups.ts';
import { ReadingsService } from '../store-index/readings.service.ts';
import { diagnoseError } from './diagnose-error.ts';
import { FaultWatch, listMemberFaults } from './fault-watch.ts';
import { findBackupReason } from './find-backup-reason.ts';

const PROBE_INTERVAL_MS = 45_000;
const TUNNEL_PROBE_INTERVAL_MS = 15_000;
/** A large fleet is tested less often, at this pace, because each test opens a connection. */
const PROBE_SPACING_MS = 100;
/** It leaves room for a slow test before the last result expires. */
const MAX_PROBE_INTERVAL_MS = 20 * MINUTE_MS;
const PROBES_AT_ONCE = 16;
const REQUEST_AGAIN_MS = 10 * MINUTE_MS;

type ProbeResult = Pick<Awaited<ReturnType<typeof probeForBackup>>, 'probe' | 'obstacle' | 'quorumLoss'>;
type ProbeFinding = Pick<HostProbe, 'obstacle' | 'quorumLoss' | 'memberFaults'>;
type Stored = ClusterReading['stored'];
type Obstacle = Readiness['obstacles'][number];

interface Monitor {
  /** Whether a failed backup already reports that a cluster's etcd fails. */
  isReported(cluster: string): boolean;
  /** Called after a finding was stored or withdrawn. */
  onFinding(): void;
}

const NO_OBSTACLE: ProbeResult = { obstacle: undefined };

interface ProbeState {
  dueAtMs: number;
  testedAtMs?: number;
  readonly watch: FaultWatch;
  /** The backup that a test has started, while its reason holds. */
  request?: { readonly reason: string; readonly newestId: string; readonly repeatAtMs: number } | undefined;
  /** The connection settings, and the definition from which they were loaded. */
  connection?: { readonly definition: string; readonly load: Parameters<typeof probeForBackup>[0] };
}

@Injectable()
export class EtcdProbesService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(Queues) private readonly queues!: Queues;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;

  readonly #limit = createLimiter(PROBES_AT_ONCE);
  #states = new Map<string, ProbeState>();

  /** Whether this replica has stored the result of a test that has not expired. */
  wasRecentlyTested(cluster: string): boolean {
    return Date.now() - (this.#states.get(cluster)?.testedAtMs ?? 0) < HOUR_MS / 2;
  }

  /** Starts the tests that are due. It does not wait for them, so that a cluster that hangs delays no other. */
  startDueProbes(clusters: readonly RegisteredCluster[], monitor: Monitor, signal: AbortSignal): void {
    const previousStates = this.#states;
    this.#states = new Map();
    const served = clusters.filter((each) => !backsItselfUp(each));
    const cycleMs = Math.min(served.length * PROBE_SPACING_MS, MAX_PROBE_INTERVAL_MS);
    for (const [index, cluster] of served.entries()) {
      const { name } = cluster;
      const quietPauseMs = Math.max(getProbeIntervalMs(cluster), cycleMs);
      if (this.readings.get(cluster).reading === undefined) continue;
      // The first tests are spread too, except those that confirm or withdraw a stored finding.
      const state = previousStates.get(name) ?? {
        dueAtMs: this.#hasStoredFinding(cluster)
          ? 0
          : Date.now() + Math.floor((cycleMs * index) / served.length),
        watch: new FaultWatch(),
      };
      this.#states.set(name, state);
      if (Date.now() < state.dueAtMs) continue;
      state.dueAtMs = Infinity;
      void this.#limit(() => this.#probeAndRecord(cluster, state, monitor, signal))
        .catch((error: unknown) => {
          if (!signal.aborted) this.boot.log.debug('etcd could not be tested.', { cluster: name, error });
          return undefined;
        })
        .then((pauseMs = quietPauseMs) => (state.dueAtMs = Date.now() + pauseMs));
    }
  }

  #getStored(cluster: RegisteredCluster): Stored {
    return this.readings.get(cluster).reading?.stored ?? NOTHING_STORED;
  }

  #hasStoredFinding(cluster: RegisteredCluster): boolean {
    const stored = this.#getStored(cluster);
    // Only the API stores confirmed faults of members.
    const hasMemberFault = stored.readiness?.members?.some(({ isConfirmed }) => isConfirmed) === true;
    return hasMemberFault || findOwnObstacle(stored) !== undefined;
  }

  /** @returns the time until the next test, if this one has found a fault */
  async #probeAndRecord(
    cluster: RegisteredCluster,
    state: ProbeState,
    monitor: Monitor,
    signal: AbortSignal,
  ): Promise<number | undefined> {
    signal.throwIfAborted();
    const testAtMs = Date.now();
    const { newest } = this.#getStored(cluster);
    // Only a backup proves that the services have reached this etcd. Without one, `recover` could not help either.
    if (newest === undefined) return void (state.testedAtMs = testAtMs);
    const isRegular = (getActiveSchedule(cluster) ?? getActiveFollowSeconds(cluster)) !== undefined;
    const result = isRegular ? await this.#probe(cluster, state, signal) : NO_OBSTACLE;
    const finding = isRegular
      ? this.#judge(cluster, state.watch, result, testAtMs, monitor)
      : { obstacle: undefined, memberFaults: this.#hasStoredFinding(cluster) ? [] : undefined };
    if (finding !== undefined) {
      if (await this.#record(cluster, finding)) monitor.onFinding();
      state.testedAtMs = Date.now();
    }
    const stored = this.#getStored(cluster);
    // A snapshot that has arrived during the test may be newer than what the test has seen.
    if (result.probe !== undefined && stored.newest?.id === newest.id)
      await this.#backUpOnce(cluster, state, findBackupReason(result.probe, stored), newest.id);
    this.boot.log.debug('etcd was tested.', { cluster: cluster.name, code: result.obstacle?.code });
    if (result.quorumLoss !== undefined) return QUORUM_CONFIRMATION_MS;
    const untilConfirmationMs = state.watch.findNextConfirmationMs(testAtMs) - Date.now();
    const isQuiet =
      finding !== undefined && finding.obstacle === undefined && untilConfirmationMs === Infinity;
    return isQuiet ? undefined : Math.min(getProbeIntervalMs(cluster), untilConfirmationMs);
  }

  /** @returns undefined while a restart of the relay could explain the result */
  #judge(
    cluster: RegisteredCluster,
    watch: FaultWatch,
    { probe, obstacle: error, quorumLoss }: ProbeResult,
    testAtMs: number,
    monitor: Monitor,
  ): ProbeFinding | undefined {
    const stored = this.#getStored(cluster);
    const known = findOwnObstacle(stored);
    // Members that answer may have lost their data, so only a backup ends an unknown state.
    const lasting = known && isStateUnknown(known) && !isDisproved(known, stored) ? known : undefined;
    const kept = lasting && { code: lasting.code, message: lasting.message, advice: lasting.advice };
    const tunnelFailure = quorumLoss === undefined ? findTunnelFailure(error) : undefined;
    if (tunnelFailure !== undefined) {
      // Redis lists the tunnels, and its outage is a problem of its own.
      if (!this.redisMonitor.isAvailable()) watch.reset();
      const isConfirmed = watch.confirmSilence(testAtMs);
      return isConfirmed || kept !== undefined ? { obstacle: kept ?? toFailure(tunnelFailure) } : undefined;
    }
    let memberFaults: MemberFault[] | undefined;
    // The hosts of `setup` judge the members themselves.
    if (probe?.quorum === true && stored.policy?.managedBy !== 'setup') {
      const route = { hasTunnel: hasTunnel(cluster), onlyEndpoints: cluster.onlyEndpoints };
      const faults = listMemberFaults(probe, route);
      memberFaults = watch.confirmMemberFaults(faults, stored.readiness?.members ?? [], testAtMs);
    } else watch.reset();
    // The files that a definition names may exist only on the snapshot worker.
    const isFault = error !== undefined && error.code.startsWith('etcd.') && error.code !== 'etcd.file';
    const isNews = known !== undefined || quorumLoss !== undefined || !monitor.isReported(cluster.name);
    return { obstacle: isFault && isNews ? toFailure(error) : kept, quorumLoss, memberFaults };
  }

  /** @returns whether the store has changed */
  async #record(cluster: RegisteredCluster, finding: ProbeFinding): Promise<boolean> {
    const { obstacle, memberFaults = [] } = finding;
    const stored = this.#getStored(cluster);
    const hasFinding = obstacle !== undefined || memberFaults.length > 0 || this.#hasStoredFinding(cluster);
    if (!hasFinding || stored.newest === undefined) return false;
    // The API and the workers share the tunnels, so a failure after a backup is a new one, and no missing route.
    const known = findOwnObstacle(stored);
    const isNew = obstacle !== undefined && hasTunnel(cluster) && known && isDisproved(known, stored);
    const previous = isNew ? { ...stored, readiness: { ...stored.readiness!, obstacles: [] } } : stored;
    const { store, ring } = await this.boot.stores.open(cluster.store, 'read');
    const report = { host: API_REPORTER, alarms: undefined, ...finding };
    if (!(await recordReadiness(clusterByName(store, ring, cluster.name), previous, report, new Date())))
      return false;
    await this.readings.update(cluster);
    return true;
  }

  /** Starts one backup for as long as a reason holds. It is requested again only if it has stored no snapshot. */
  async #backUpOnce(
    cluster: RegisteredCluster,
    state: ProbeState,
    reason: string | undefined,
    newestId: string,
  ): Promise<void> {
    const { request } = state;
    if (reason === undefined) return void (state.request = undefined);
    if (request?.reason === reason && (request.newestId !== newestId || Date.now() < request.repeatAtMs))
      return;
    await this.redisMonitor.runIfAvailable(() =>
      startExtraScheduledBackup(this.redis, this.queues.backups.get(cluster.store)!, cluster),
    );
    state.request = { reason, newestId, repeatAtMs: Date.now() + REQUEST_AGAIN_MS };
    this.boot.log.info('A test of etcd has started a backup.', { cluster: cluster.name, reason });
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

/** The silence of join jobs takes two minutes to confirm, so it must be noticed early. */
function getProbeIntervalMs(cluster: RegisteredCluster): number {
  return hasTunnel(cluster) ? TUNNEL_PROBE_INTERVAL_MS : PROBE_INTERVAL_MS;
}

function findOwnObstacle({ readiness }: Stored): Obstacle | undefined {
  return readiness?.obstacles.find(({ host }) => host === API_REPORTER);
}

function isDisproved({ since }: Obstacle, { newest, restorable }: Stored): boolean {
  return hasWorkedSince(since, {
    latest: newest && toSnapshotEvidence(newest),
    restorable: restorable && toSnapshotEvidence(restorable),
  });
}

function toFailure(error: KlosetError): Failure {
  const { code, message, advice } = diagnoseError(error);
  return { code, message, advice };
}
