/*
 * Emits the events about the RPO and about continuous backup from the problem list. They are emitted even if an outage
 * caused the problem.
 */
import { type ClusterEvidence, type Problem, type ProblemList } from '@etcd-kloset/health';
import { emitOnce, keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';

const OVERDUE: readonly string[] = ['backup.too-old', 'backup.missing', 'backup.predates-cluster'];

/** Redis remembers which clusters were reported. If it loses that, no `cluster.recovered` or `cluster.caught-up` follows. */
export async function emitRpoAndLagEvents(
  redis: RedisHandle,
  list: ProblemList,
  clusters: readonly ClusterEvidence[],
): Promise<void> {
  const { client, prefix } = redis;
  const [rpoKey, lagKey] = [keys.schedule(prefix, 'objectives'), keys.schedule(prefix, 'followed-behind')];
  const readRedisHashAsMap = async (key: string) =>
    new Map(Object.entries(await orRedisError(client.hgetall(key))));
  const [reportedRpoPhases, reportedLagStarts] = [
    await readRedisHashAsMap(rpoKey),
    await readRedisHashAsMap(lagKey),
  ];
  const problemsByCluster = Map.groupBy(list.problems, (problem) => problem.clusters[0]);
  for (const cluster of clusters) {
    const { name } = cluster;
    const problems = problemsByCluster.get(name) ?? [];
    const reportedStateTransitions = [
      [
        rpoKey,
        reportedRpoPhases.get(name),
        await emitRpoEvent(redis, cluster, problems, reportedRpoPhases.get(name), list.time),
      ],
      [
        lagKey,
        reportedLagStarts.get(name),
        await emitLagEvent(redis, cluster, problems, reportedLagStarts.get(name), list.time),
      ],
    ] as const;
    for (const [key, previousState, currentState] of reportedStateTransitions)
      if (currentState !== previousState)
        await orRedisError(
          currentState === undefined ? client.hdel(key, name) : client.hset(key, name, currentState),
        );
  }
}

/** @returns the RPO state (`due` or `overdue`) to remember as reported, or undefined if there is none */
async function emitRpoEvent(
  redis: RedisHandle,
  { name, store, policy: { rpoMs }, backups }: ClusterEvidence,
  problems: readonly Problem[],
  reportedState: string | undefined,
  now: string,
): Promise<string | undefined> {
  if (rpoMs === undefined) return undefined;
  if (backups === undefined) return reportedState;
  const restorableSnapshotTimeMs = backups.restorable && Date.parse(backups.restorable.time);
  const eventData = {
    cluster: name,
    store,
    objectiveMs: rpoMs,
    ageMs: restorableSnapshotTimeMs && Date.parse(now) - restorableSnapshotTimeMs,
  };
  const rpoProblem = problems.find(({ code }) => code === 'backup.due' || OVERDUE.includes(code));
  if (rpoProblem === undefined) {
    if (restorableSnapshotTimeMs === undefined) return reportedState;
    const id = `${store}/${name}/recovered/${restorableSnapshotTimeMs}`;
    if (reportedState !== undefined)
      await emitOnce(
        redis,
        'cluster.recovered',
        { ...eventData, wasOverdue: reportedState === 'overdue' },
        { id },
      );
    return undefined;
  }
  const rpoPhase = rpoProblem.code === 'backup.due' ? 'due' : 'overdue';
  if (reportedState === rpoPhase || reportedState === 'overdue') return reportedState;
  const id = `${store}/${name}/${rpoPhase}/${Date.parse(rpoProblem.since)}`;
  if (rpoPhase === 'overdue') await emitOnce(redis, 'cluster.overdue', eventData, { id });
  else
    await emitOnce(
      redis,
      'cluster.due',
      { ...eventData, missedAt: new Date(restorableSnapshotTimeMs! + rpoMs).toISOString() },
      { id },
    );
  return rpoPhase;
}

/** @returns the start time of the lag to remember as reported, or undefined if there is none */
async function emitLagEvent(
  redis: RedisHandle,
  { name, store, follower, undecided: undecidedProblemCodes }: ClusterEvidence,
  problems: readonly Problem[],
  reportedState: string | undefined,
  now: string,
): Promise<string | undefined> {
  if (follower === undefined)
    return undecidedProblemCodes?.includes('change-log.lagging') === true ? reportedState : undefined;
  const { storedUntil, enabledAt = storedUntil ?? now } = follower;
  if (problems.some(({ code }) => code === 'change-log.lagging')) {
    if (reportedState !== undefined) return reportedState;
    const lagStartMs = Math.max(Date.parse(storedUntil ?? enabledAt), Date.parse(enabledAt));
    const eventData = { cluster: name, store, behindMs: Date.parse(now) - lagStartMs, until: storedUntil };
    await emitOnce(redis, 'cluster.behind', eventData, { id: `${store}/${name}/behind/${lagStartMs}` });
    return String(lagStartMs);
  }
  if (reportedState === undefined || storedUntil === undefined) return reportedState;
  await emitOnce(
    redis,
    'cluster.caught-up',
    { cluster: name, store, until: storedUntil },
    { id: `${store}/${name}/caught-up/${reportedState}` },
  );
  return undefined;
}
