import { monitorEventLoopDelay } from 'node:perf_hooks';
import {
  defineCounter,
  defineGauge,
  defineHistogram,
  type InstrumentsOf,
  defineObservedCounter,
} from './instruments.ts';

/** Histogram buckets in seconds, for the waiting time of jobs and the duration of stages. */
const JOB_WAIT_BUCKETS = [0.01, 0.05, 0.1, 0.5, 1, 5, 15, 60, 300, 1800, 7200];

const STAGE_DURATION_BUCKETS = [0.01, 0.05, 0.1, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3600];

const REQUEST_DURATION_BUCKETS = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60];

/**
 * All metrics with their Prometheus names. Labels hold configured names, codes and fixed words, and never
 * ids, paths or messages, which would create unbounded time series.
 *
 * A test keeps docs/reference/metrics.md in step with this list. The dashboard and the alerts use these
 * names.
 */
export const METRICS = {
  problem: defineGauge(
    'kloset_problem',
    ['code', 'severity', 'store', 'cluster', 'label_team', 'cluster_labels'],
    {
      help: '1 for each open problem that is not covered by the sample of its cause. An outage has no cluster.',
    },
  ),
  clusterHealthy: defineGauge('kloset_cluster_healthy', ['cluster', 'store'], {
    help: '1 if the cluster has no critical problem, and 0 if it has one or if its health is unknown.',
  }),
  backupAge: defineGauge('kloset_backup_age_seconds', ['cluster', 'store'], {
    help: 'Seconds since the newest verified or imported snapshot of the cluster was taken, by any program.',
  }),
  backupRpo: defineGauge('kloset_backup_objective_seconds', ['cluster', 'store'], {
    help: 'The recovery point objective (RPO): the maximum age of the newest verified snapshot.',
  }),
  backupWarning: defineGauge('kloset_backup_warning_seconds', ['cluster', 'store'], {
    help: 'The RPO is at risk once the newest verified snapshot is older than this.',
  }),
  changeLogLag: defineGauge('kloset_followed_behind_seconds', ['cluster', 'store'], {
    help: 'The lag of continuous backup: seconds since all changes of the cluster were last stored.',
  }),
  changeLogLagLimit: defineGauge('kloset_followed_behind_limit_seconds', ['cluster', 'store'], {
    help: 'The lag at which continuous backup counts as behind: five intervals, and at least five minutes.',
  }),
  massDeletionTime: defineGauge('kloset_mass_deletion_timestamp_seconds', ['cluster', 'store'], {
    help: 'When the last mass deletion in the cluster ended, in seconds since 1970.',
  }),
  changeLogGaps: defineCounter('kloset_followed_gaps_total', ['cluster', 'store'], {
    help: 'Gaps in the change log: missed writes, or writes that differ from what a backup found in etcd.',
  }),
  backups: defineCounter('kloset_backups_total', ['store', 'outcome', 'proof'], {
    help: 'Finished backups. The outcome is "committed", "failed" or "cancelled". The proof is "proven", "mismatch", "unproven" or "none".',
  }),
  backupFailures: defineCounter('kloset_backup_failures_total', ['code'], {
    help: 'Backups that failed, by the code of the error.',
  }),
  stageDuration: defineHistogram('kloset_stage_duration_seconds', ['stage'], {
    help: 'How long a stage of a backup took. The stage is "read", "seal", "put" or "commit".',
    buckets: STAGE_DURATION_BUCKETS,
  }),
  streamBytes: defineCounter('kloset_stream_bytes_total', [], { help: 'Bytes that etcd streamed.' }),
  storedBytes: defineCounter('kloset_stored_bytes_total', [], {
    help: 'Bytes of encrypted chunks written to stores.',
  }),
  clustersLeftOut: defineGauge('kloset_clusters_left_out', ['store'], {
    help: 'Registered clusters whose newest definition is not used, because it is unreadable or unsigned.',
  }),
  declaredClusters: defineGauge('kloset_declared_clusters', ['state'], {
    help: 'Clusters that Kubernetes resources declare. The state is "ready" or "not-ready".',
  }),
  managementClusterUp: defineGauge('kloset_management_cluster_up', ['kubernetes'], {
    help: '1 when the controller can read the resources of the management cluster, otherwise 0.',
  }),
  discoverySkipped: defineGauge('kloset_discovery_skipped', ['kubernetes'], {
    help: 'Discovery failures: control planes whose BackupTarget could not be maintained, plus resource kinds that could not be listed.',
  }),
  objectiveMet: defineGauge('kloset_backup_objective_met', ['cluster', 'store'], {
    help: '1 if the newest verified snapshot of the cluster is within its RPO, and 0 if it is older or missing.',
  }),
  drillTime: defineGauge('kloset_drill_timestamp_seconds', ['cluster', 'store'], {
    help: 'When the last drill of the cluster ended, in seconds since 1970.',
  }),
  clusterRestorable: defineGauge('kloset_cluster_restorable', ['cluster', 'store'], {
    help: '0 when the name of the cluster is ambiguous, or when its newest backups or its change log cannot be restored, 1 otherwise.',
  }),
  drillOverdue: defineGauge('kloset_drill_overdue', ['cluster', 'store'], {
    help: '1 if the cluster has a snapshot but no drill within maintenance.drillEvery, otherwise 0.',
  }),
  drillPassed: defineGauge('kloset_drill_passed', ['cluster', 'store'], {
    help: '1 when the last drill of the cluster passed, 0 when it did not.',
  }),
  drillRecovery: defineGauge('kloset_drill_recovery_seconds', ['cluster', 'store'], {
    help: 'The recovery time of the last drill, from the first request to the store until etcd served requests.',
  }),
  checkTime: defineGauge('kloset_check_timestamp_seconds', ['cluster', 'store'], {
    help: 'When the last check of the cluster ended, in seconds since 1970.',
  }),
  checkIntact: defineGauge('kloset_check_sound', ['cluster', 'store'], {
    help: '1 when the last check of the cluster found no problem, 0 when it did.',
  }),
  retentionStopped: defineGauge('kloset_retention_stopped', ['cluster', 'store'], {
    help: '1 if retention or pruning of the cluster is stopped until an administrator reviews it.',
  }),
  maintenanceTime: defineGauge('kloset_maintenance_timestamp_seconds', ['store', 'task'], {
    help: 'When the last prune or check of the store finished, in seconds since 1970.',
  }),
  freedBytes: defineCounter('kloset_freed_bytes_total', ['store'], {
    help: 'Bytes that pruning deleted from the store.',
  }),
  copyLag: defineGauge('kloset_copy_lag_seconds', ['from', 'store'], {
    help: 'The age of the oldest snapshot that is not replicated to the store yet, or 0.',
  }),
  copyLagLimit: defineGauge('kloset_copy_lag_limit_seconds', [], {
    help: 'The replication lag at which a target counts as lagging.',
  }),
  copies: defineGauge('kloset_copies', ['from', 'store', 'state'], {
    help: 'Snapshots by the state of their copy in the target: copied, waiting, running, failed, or skipped by its retention policy.',
  }),
  copiedBytes: defineCounter('kloset_copied_bytes_total', ['store'], {
    help: 'Bytes that were replicated into the store.',
  }),
  rows: defineCounter('kloset_rows_total', ['kind'], {
    help: 'Rows read from etcd. The kind is "new", or "known" if the previous snapshot has the row.',
  }),
  queueJobs: defineGauge('kloset_queue_jobs', ['queue', 'state'], { help: 'Jobs in a queue, by state.' }),
  queueOldestWait: defineGauge('kloset_queue_oldest_wait_seconds', ['queue'], {
    help: 'The waiting time of the oldest waiting job, or 0.',
  }),
  jobWait: defineHistogram('kloset_job_wait_seconds', ['queue'], {
    help: 'How long jobs waited before a worker took them.',
    buckets: JOB_WAIT_BUCKETS,
  }),
  jobRetries: defineCounter('kloset_job_retries_total', ['queue'], {
    help: 'Failed attempts that will be retried.',
  }),
  stagingBytes: defineGauge('kloset_staging_bytes', ['store'], {
    help: 'Bytes of chunks for the store in the Redis staging area.',
  }),
  stagingLimit: defineGauge('kloset_staging_limit_bytes', [], {
    help: 'The capacity of the staging area. Snapshot workers wait while it is full.',
  }),
  redisMemory: defineGauge('kloset_redis_memory_bytes', [], { help: 'Memory that Redis uses.' }),
  redisMemoryLimit: defineGauge('kloset_redis_memory_limit_bytes', [], {
    help: 'The maxmemory of Redis; absent if there is no limit.',
  }),
  redisFull: defineGauge('kloset_redis_full', [], {
    help: '1 if Redis rejects writes because its memory or its disk is full, otherwise 0.',
  }),
  storeRequest: defineHistogram('kloset_store_request_seconds', ['store', 'operation'], {
    help: 'How long a store took to answer, by operation.',
    buckets: REQUEST_DURATION_BUCKETS,
  }),
  storeErrors: defineCounter('kloset_store_errors_total', ['store', 'code'], {
    help: 'Errors of a store, by code.',
  }),
  storeHarmfulRules: defineGauge('kloset_store_harmful_rules', ['store'], {
    help: 'Lifecycle rules of the bucket that delete or archive objects that the store needs.',
  }),
  snapshotsEndedKeys: defineGauge('kloset_snapshots_ended_keys', ['cluster', 'store'], {
    help: 'Recent snapshots of the cluster that were made with a key that had already been rotated.',
  }),
  webhookFailing: defineGauge('kloset_webhook_failing', ['webhook'], {
    help: '1 if the most recent delivery to the webhook failed, otherwise 0.',
  }),
  scheduleMissed: defineCounter('kloset_schedule_missed_total', [], {
    help: 'Scheduled backups that were not started when they were due.',
  }),
  snapshotMismatch: defineGauge('kloset_snapshot_mismatch', ['cluster'], {
    help: '1 if the newest snapshot of the cluster does not match the hashes of its members, otherwise 0.',
  }),
  apiRequest: defineHistogram('kloset_api_request_seconds', ['method', 'route', 'status'], {
    help: 'How long the API took to answer, by the pattern of the route.',
    buckets: REQUEST_DURATION_BUCKETS,
  }),
  reloadFailed: defineGauge('kloset_config_reload_failed', [], {
    help: '1 if the configuration file is invalid and the process still uses the previous one, otherwise 0.',
  }),
  processCpu: defineObservedCounter('process_cpu_seconds_total', [], { help: 'CPU time of the process.' }),
  processMemory: defineGauge('process_resident_memory_bytes', [], {
    help: 'Memory of the process that is in RAM.',
  }),
  processStart: defineGauge('process_start_time_seconds', [], {
    help: 'When the process started, in seconds since 1970.',
  }),
  heapUsed: defineGauge('nodejs_heap_size_used_bytes', [], { help: 'Memory of JavaScript objects.' }),
  externalMemory: defineGauge('nodejs_external_memory_bytes', [], {
    help: 'Memory of buffers, outside the heap of JavaScript.',
  }),
  eventLoopDelay: defineGauge('nodejs_eventloop_lag_max_seconds', [], {
    help: 'The longest event-loop delay since the last scrape. Job locks are lost at a few tens of seconds.',
  }),
} as const;

/** One instrument for each metric: `metrics.backups.add(1, { store, outcome, proof })`. */
export type Metrics = InstrumentsOf<typeof METRICS>;

const RESOLUTION_MS = 10;

/** Registers the process metrics. @returns a function that unregisters them */
export function registerProcessMetrics(metrics: Metrics): () => void {
  const eventLoopDelayHistogram = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  eventLoopDelayHistogram.enable();
  const toUnlabelledSample = (value: number) => [{ value, labels: {} }];
  const startedAtSeconds = Date.now() / 1000 - process.uptime();
  const stopCallbacks = [
    metrics.processCpu.observe(() => {
      const { user, system } = process.cpuUsage();
      return toUnlabelledSample((user + system) / 1e6);
    }),
    metrics.processMemory.observe(() => toUnlabelledSample(process.memoryUsage.rss())),
    metrics.processStart.observe(() => toUnlabelledSample(startedAtSeconds)),
    metrics.heapUsed.observe(() => toUnlabelledSample(process.memoryUsage().heapUsed)),
    metrics.externalMemory.observe(() => toUnlabelledSample(process.memoryUsage().external)),
    metrics.eventLoopDelay.observe(() => {
      const maxDelaySeconds = eventLoopDelayHistogram.max / 1e9;
      eventLoopDelayHistogram.reset();
      return toUnlabelledSample(Math.max(0, maxDelaySeconds - RESOLUTION_MS / 1000));
    }),
  ];
  return () => {
    for (const stopObserving of stopCallbacks) stopObserving();
    eventLoopDelayHistogram.disable();
  };
}
