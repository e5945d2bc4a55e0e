/* The rules that detect the problems of stores and of the services. */
import { formatTime } from '@etcd-kloset/errors';
import { findMaintenanceProblems } from './cluster-findings.ts';
import { type ExpiringLock, type OutdatedKey, type ServiceEvidence, type StoreEvidence } from './evidence.ts';
import { findFailureReason, showsDamage } from './failure-reasons.ts';
import { asSentence, type Finding, formatTruncatedList, REFUSED_OBJECT_REMEDY } from './problem.ts';

export function* findStoreProblems(store: StoreEvidence, now: Date): Generator<Finding> {
  const {
    name,
    error,
    full,
    harmfulRules = [],
    oldKeys = [],
    locks = [],
    leftOut = [],
    failedTasks = [],
  } = store;
  if (error !== undefined)
    yield {
      code: 'store.unavailable',
      since: store.errorSince,
      reason: findFailureReason(error),
      cause: `The store ${name} is unavailable: ${asSentence(error.message)}`,
      remedy: error.advice ?? 'Make the store reachable. Until then nothing can be backed up or restored.',
    };
  if (store.isEmpty === true)
    yield { code: 'backup.missing', cause: 'There is no backup of any cluster.', remedy: 'Take a backup.' };
  if (full !== undefined)
    yield {
      code: 'store.full',
      cause: `The store ${name} is full, so its backups wait: ${asSentence(full.message)}`,
      remedy: 'Enlarge the volume or raise the quota, or forget snapshots and prune the store.',
    };
  yield* findMissingWorkerProblems(store);
  if (harmfulRules.length > 0)
    yield {
      code: 'store.endangered',
      cause: `Lifecycle rules will delete or archive objects that the store ${name} needs. ${harmfulRules.map(asSentence).join(' ')}`,
      remedy: "Remove the rules, or exclude the store's prefix from them.",
    };
  if (locks.length > 0) yield buildExpiringLocksFinding(name, locks, now);
  if (oldKeys.length > 0) yield buildOldKeysFinding(oldKeys, now);
  for (const { cluster, message, isRefused, isCorrupt } of leftOut)
    yield {
      code: 'cluster.left-out',
      subject: cluster,
      clusters: [cluster],
      // The cluster's labels are in its unusable definition, so the problem may concern any notification channel.
      hasUnknownClusters: true,
      cause:
        isRefused || isCorrupt
          ? asSentence(message)
          : `The definition of the cluster is invalid or unsigned: ${asSentence(message)}`,
      remedy: isRefused
        ? REFUSED_OBJECT_REMEDY
        : isCorrupt
          ? 'Register the cluster again, or retire it. If it never had a definition, take a backup.'
          : 'Register the cluster again, or sign its definition.',
    };
  for (const { task, message, advice } of failedTasks)
    yield {
      code: 'maintenance.failed',
      subject: task,
      clusters: [],
      cause: `The ${task} of the store ${name} does not succeed: ${asSentence(message)}`,
      remedy: advice ?? 'Check that a maintenance worker is running, and read its log.',
    };
  yield* findReplicationProblems(store);
  for (const cluster of store.otherClusters ?? [])
    for (const finding of findMaintenanceProblems(cluster, {}, now))
      yield {
        ...finding,
        subject: finding.subject === undefined ? cluster.name : `${cluster.name}/${finding.subject}`,
        clusters: [cluster.name],
        cause: `Store ${name}: ${finding.cause}`,
      };
}

/** Once a key is retired, the problem names only the clusters that cannot be backed up. */
function buildOldKeysFinding(keys: NonNullable<StoreEvidence['oldKeys']>, now: Date): Finding {
  const retiredKeys = keys.filter(({ retiresAt }) => Date.parse(retiresAt) <= +now);
  const isRetired = retiredKeys.length > 0;
  const reportedKeys = isRetired ? retiredKeys : keys;
  const clusters = reportedKeys.map(({ cluster }) => cluster).sort();
  const [retiresAt] = reportedKeys.map((key) => key.retiresAt).sort();
  return {
    code: 'key.expiring',
    ...(isRetired && { severity: 'critical', reason: 'already retired' }),
    clusters,
    action: 'renew-key',
    cause: `The last snapshot or the follower of ${formatTruncatedList(clusters)} used a key that ${isRetired ? 'was' : 'is'} retired at ${formatTime(retiresAt!)}. Backups with that key fail from then on.`,
    remedy:
      'Replace the key of each of these clusters with a new one, and restart its follower. The problem closes with their next backups.',
  };
}

function buildExpiringLocksFinding(store: string, locks: readonly ExpiringLock[], now: Date): Finding {
  const [earliestExpiry] = locks.flatMap((lock) => lock.until ?? []).sort();
  const hasExpired = earliestExpiry !== undefined && Date.parse(earliestExpiry) <= +now;
  const locksDescription = `Object locks that protect the newest backups in the store ${store}`;
  const remedy = 'Run `etcd-kloset locks extend` every day.';
  return {
    code: 'lock.expiring',
    severity: hasExpired ? 'error' : 'warning',
    reason: hasExpired ? 'already expired' : undefined,
    clusters: locks.map(({ cluster }) => cluster),
    cause:
      earliestExpiry === undefined
        ? `${locksDescription} expire soon unless they were extended. That is unknown, because the credentials may not read locks.`
        : `${locksDescription} ${hasExpired ? 'have expired' : `expire at ${formatTime(earliestExpiry)}`}.`,
    remedy: earliestExpiry === undefined ? `${remedy} Allow these credentials to read object locks.` : remedy,
  };
}

/** The advice of these errors has commands for the source, which would get the address of the problem's store, the target. */
const SOURCE_DAMAGE_CODES = ['object.rotten', 'object.missing', 'object.malformed'];

function* findReplicationProblems({ name, copies = [] }: StoreEvidence): Generator<Finding> {
  for (const { from, late, failed } of copies) {
    if (late.length > 0)
      yield {
        code: 'copy.lagging',
        subject: from,
        clusters: late,
        cause: `Replication from the store ${from} to the store ${name} is further behind than replication.lagAfter allows.`,
        remedy: `Check that a storage writer serves the store ${name}.`,
      };
    for (const { cluster, error } of failed)
      yield {
        code: 'copy.failed',
        ...(showsDamage(error?.code) && { severity: 'critical' }),
        subject: `${from}/${cluster}`,
        clusters: [cluster],
        cause: `A snapshot could not be copied from the store ${from} to the store ${name}: ${asSentence(error?.message ?? 'no reason was recorded')}`,
        remedy: SOURCE_DAMAGE_CODES.includes(error?.code ?? '')
          ? `Check and repair the store ${from}, which has the damage. Then retry the copy.`
          : (error?.advice ?? 'Check both stores. The copy is retried every hour.'),
      };
  }
}

function* findMissingWorkerProblems({
  unservedQueues = [],
}: Pick<StoreEvidence, 'unservedQueues'>): Generator<Finding> {
  for (const queue of unservedQueues) {
    const workerKind = queue.startsWith('backups.')
      ? 'snapshot worker'
      : queue.startsWith('puts.')
        ? 'storage writer'
        : 'chunk worker';
    yield {
      code: 'worker.stopped',
      subject: queue,
      cause: `Backups wait in the queue ${queue}, and no ${workerKind} takes them.`,
      remedy: `Start a ${workerKind}, or read its log to find out why it is not ready.`,
    };
  }
}

function buildOutdatedKeysFinding(keys: readonly OutdatedKey[], now: Date): Finding {
  const listDistinct = (field: keyof OutdatedKey): string[] =>
    [...new Set(keys.map((key) => key[field]))].sort();
  const [stores, [retiresAt]] = [listDistinct('store'), listDistinct('retiresAt')];
  const isRetired = Date.parse(retiresAt!) <= +now;
  return {
    code: 'key.expiring',
    subject: 'services',
    ...(isRetired ? { severity: 'critical' } : { clusters: [] }),
    cause: `These services still need the new key of the store${stores.length === 1 ? '' : 's'} ${formatTruncatedList(stores)}: ${listDistinct('service').join(', ')}. Their key ${isRetired ? 'was' : 'is'} retired at ${formatTime(retiresAt!)}.`,
    remedy:
      'Create new keys with `etcd-kloset keys writer` and `etcd-kloset keys maintenance`, and replace the key files of the services in any order. They need no restart.',
  };
}

/** The API derives the problem list every few seconds, so a longer pause means that it was not running. */
const INTERRUPTION_MS = 5 * 60_000;

/**
 * @param laggingClusters the clusters whose continuous backup is behind
 * @param previousTime when the previous list was derived
 */
export function* findServiceProblems(
  services: ServiceEvidence,
  laggingClusters: readonly string[],
  previousTime: string | undefined,
  now: Date,
): Generator<Finding> {
  const { redisError, failingChannels = [], configurationError, outdatedKeys = [], reported = [] } = services;
  const endedOutageFields = { remedy: 'Wait for the backups to catch up.', endedAt: now.toISOString() };
  if (redisError !== undefined)
    yield {
      code: redisError.code === 'redis.full' ? 'redis.full' : 'redis.unavailable',
      cause: `${asSentence(redisError.message)} No backup can start, and continuous backup cannot be monitored.`,
      remedy:
        (redisError.code === 'redis.unreachable' ? undefined : redisError.advice) ??
        'Check that Redis is running, and that its address is correct.',
    };
  else if (services.wasRedisEmptied === true)
    yield {
      code: 'redis.emptied',
      cause: 'Redis lost its data, including the running jobs. Clusters and backups are kept in the stores.',
      ...endedOutageFields,
    };
  else if (previousTime !== undefined && +now - Date.parse(previousTime) > INTERRUPTION_MS)
    yield {
      code: 'api.interrupted',
      since: previousTime,
      cause: `The API scheduled no backups from ${formatTime(previousTime)} to ${formatTime(now.toISOString())}.`,
      ...endedOutageFields,
    };
  yield* findMissingWorkerProblems(services);
  if (outdatedKeys.length > 0) yield buildOutdatedKeysFinding(outdatedKeys, now);
  if (services.hasFollower === false && laggingClusters.length > 0)
    yield {
      code: 'follower.stopped',
      clusters: laggingClusters,
      cause: 'No follower is running, so continuous backup has stopped.',
      remedy: 'Start a follower, or read its log to find out why it is not ready.',
    };
  for (const { name, error } of failingChannels)
    yield {
      code: 'channel.failing',
      subject: name,
      clusters: [],
      cause:
        error.code === 'webhook.queue-unread'
          ? asSentence(error.message)
          : `The last delivery to the channel ${name} failed: ${asSentence(error.message)}`,
      remedy: `${error.advice ?? 'Check the receiver.'} Then send a test to the channel.`,
    };
  if (configurationError !== undefined)
    yield {
      code: 'configuration.invalid',
      clusters: [],
      cause: `The configuration file was rejected, and the previous one is still in use: ${asSentence(configurationError)}`,
      remedy: 'Correct the file. The services would not start with it.',
    };
  for (const { cluster, ...problem } of reported)
    if (Date.parse(problem.since) <= +now)
      yield { ...problem, clusters: cluster === undefined ? [] : [cluster] };
}
