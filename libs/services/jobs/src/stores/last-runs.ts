import * as z from 'zod';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';
import { redisScript, runScript } from '../redis/run-script.ts';
import { type StoreTask } from './store-jobs.ts';
import { massDeletionSchema } from '../events/event-types.ts';

const failure = z.object({ code: z.string(), message: z.string(), advice: z.string().optional() });
const objectCountAndBytes = z.object({ objects: z.number(), bytes: z.number() });
const times = { startedAt: z.string(), finishedAt: z.string() };

const schemas = {
  /** The result of the last successful retention and prune run. */
  prune: z.object({
    ...times,
    forgotten: z.number(),
    removed: z.number(),
    freed: objectCountAndBytes,
    /** Objects that cannot be deleted yet, with the reason and the earliest time of deletion. */
    waiting: z.array(objectCountAndBytes.extend({ why: z.string(), from: z.string().optional() })),
    /** Clusters for which retention or pruning is paused until an operator has reviewed them. */
    stopped: z.array(z.object({ cluster: z.string(), what: z.enum(['forget', 'prune']), error: failure })),
  }),
  check: z.object({
    ...times,
    read: objectCountAndBytes,
    frozen: objectCountAndBytes,
    /** For each cluster, the number of corrupt or missing objects and of the snapshots that need them. */
    clusters: z.array(
      z.object({ cluster: z.string(), problems: z.number(), snapshots: z.number(), at: z.string() }),
    ),
  }),
  /** The latest failure of a task since its last success. `isStored` says that the clusters' journals have it. */
  failed: z.object({ ...times, error: failure, isStored: z.boolean().optional() }),
  /** The last failed backup of a cluster. The API deletes it once it has read a later snapshot. */
  backup: z.object({
    cluster: z.string(),
    backup: z.string(),
    at: z.string(),
    error: failure,
    /** Set if the schedule repeats this backup: when the first of the consecutive failures happened. */
    failingSince: z.string().optional(),
  }),
  /** The last error that has interrupted the continuous backup of a cluster. A later position ends it. */
  interrupted: z.object({ cluster: z.string(), at: z.string(), error: failure }),
  /** The position of continuous backup: all changes up to `revision` and the time `until` are stored. */
  followed: z.object({ cluster: z.string(), revision: z.number(), until: z.string() }),
  /** The last mass deletion of a cluster. `earlier` lists the earlier mass deletions that were detected at the same time. */
  deletion: massDeletionSchema.extend({
    cluster: z.string(),
    earlier: z.array(massDeletionSchema).optional(),
  }),
  drill: z.object({
    cluster: z.string(),
    snapshot: z.string(),
    at: z.string(),
    passed: z.boolean(),
    recoveryMs: z.number().optional(),
    error: failure.optional(),
  }),
} as const;

export type PruneRun = z.infer<typeof schemas.prune>;
export type CheckRun = z.infer<typeof schemas.check>;
export type FailedRun = z.infer<typeof schemas.failed>;
export type DrillRun = z.infer<typeof schemas.drill>;
export type FollowedCluster = z.infer<typeof schemas.followed>;
type FollowerError = z.infer<typeof schemas.interrupted>;
export type RecordedMassDeletion = z.infer<typeof schemas.deletion>;
export type FailedBackup = z.infer<typeof schemas.backup>;

/**
 * The statistics of the workers' latest jobs for a store. Only the results in the store decide whether maintenance and
 * drills are due.
 */
export interface LastRuns {
  readonly prune: PruneRun | undefined;
  readonly check: CheckRun | undefined;
  readonly failed: Readonly<Partial<Record<StoreTask, FailedRun>>>;
  /** The last drill of each cluster, keyed by the cluster's folder name. */
  readonly drills: ReadonlyMap<string, DrillRun>;
  /** The last failed backup of each cluster, keyed by cluster name. */
  readonly failedBackups: ReadonlyMap<string, FailedBackup>;
  /** The continuous backup position of each cluster, keyed by cluster name. */
  readonly followed: ReadonlyMap<string, FollowedCluster>;
  /** The last error of each cluster's continuous backup, keyed by cluster name. */
  readonly followerErrors?: ReadonlyMap<string, FollowerError>;
  /** The last mass deletion of each cluster, keyed by cluster name. */
  readonly massDeletions: ReadonlyMap<string, RecordedMassDeletion>;
}

export async function lastRuns({ client, prefix }: RedisHandle, store: string): Promise<LastRuns> {
  const runJsonByField = new Map(
    Object.entries(await orRedisError(client.hgetall(keys.kept(prefix, store)))),
  );
  const parseRun = <Kind extends keyof typeof schemas>(kind: Kind, field: string = kind) => {
    const runJson = runJsonByField.get(field);
    // Ignore values that another version wrote in a different format.
    return runJson === undefined
      ? undefined
      : (schemas[kind].safeParse(JSON.parse(runJson)).data as z.infer<(typeof schemas)[Kind]> | undefined);
  };
  const folderAndDrillPairs = [...runJsonByField.keys()].flatMap((field): [string, DrillRun][] => {
    const [, clusterFolder] = /^drill ([0-9a-f]{32})$/.exec(field) ?? [];
    const drill = clusterFolder === undefined ? undefined : parseRun('drill', field);
    return drill === undefined ? [] : [[clusterFolder!, drill]];
  });
  const collectByCluster = <Kind extends 'backup' | 'followed' | 'interrupted' | 'deletion'>(kind: Kind) =>
    new Map(
      [...runJsonByField.keys()].flatMap((field) => {
        const lastRun = field.startsWith(`${kind} `) ? parseRun(kind, field) : undefined;
        return lastRun === undefined ? [] : [[lastRun.cluster, lastRun] as const];
      }),
    );
  const failedRunByTask = {
    prune: parseRun('failed', 'prune failed'),
    check: parseRun('failed', 'check failed'),
  };
  return {
    prune: parseRun('prune'),
    check: parseRun('check'),
    failed: failedRunByTask,
    drills: new Map(folderAndDrillPairs),
    failedBackups: collectByCluster('backup'),
    followed: collectByCluster('followed'),
    followerErrors: collectByCluster('interrupted'),
    massDeletions: collectByCluster('deletion'),
  };
}

export async function recordRun(
  { client, prefix }: RedisHandle,
  store: string,
  ...[task, run]: ['prune', PruneRun] | ['check', CheckRun]
): Promise<void> {
  const redisKey = keys.kept(prefix, store);
  await orRedisError(client.hset(redisKey, task, JSON.stringify(run)));
  await orRedisError(client.hdel(redisKey, `${task} failed`));
}

export async function recordFailedRun(
  { client, prefix }: RedisHandle,
  store: string,
  task: StoreTask,
  run: FailedRun,
): Promise<void> {
  await orRedisError(client.hset(keys.kept(prefix, store), `${task} failed`, JSON.stringify(run)));
}

/** Corrects the last prune's totals when a cluster is pruned again, because the next totals may take a day. */
export async function removeStoppedCluster(
  { client, prefix }: RedisHandle,
  store: string,
  cluster: string,
): Promise<void> {
  const redisKey = keys.kept(prefix, store);
  const runJson = await orRedisError(client.hget(redisKey, 'prune'));
  if (runJson?.includes(`"cluster":${JSON.stringify(cluster)}`) !== true) return;
  const run = schemas.prune.parse(JSON.parse(runJson));
  const stopped = run.stopped.filter((each) => each.cluster !== cluster);
  await orRedisError(client.hset(redisKey, 'prune', JSON.stringify({ ...run, stopped })));
}

/** @param clusterFolder the cluster's folder name in the store */
export async function recordDrill(
  { client, prefix }: RedisHandle,
  store: string,
  clusterFolder: string,
  run: DrillRun,
): Promise<void> {
  await orRedisError(client.hset(keys.kept(prefix, store), `drill ${clusterFolder}`, JSON.stringify(run)));
}

/** If the failure has `failingSince`, it takes that time over from the failure that it replaces. */
export async function recordFailedBackup(
  { client, prefix }: RedisHandle,
  store: string,
  failed: FailedBackup,
): Promise<void> {
  const [redisKey, field] = [keys.kept(prefix, store), `backup ${failed.cluster}`];
  const previousJson = failed.failingSince && (await orRedisError(client.hget(redisKey, field)));
  const previous = previousJson ? schemas.backup.safeParse(JSON.parse(previousJson)).data : undefined;
  const failingSince = previous?.failingSince ?? previous?.at ?? failed.failingSince;
  await orRedisError(client.hset(redisKey, field, JSON.stringify({ ...failed, failingSince })));
}

/** Deletes a failure that a later snapshot has ended, unless another failure has replaced it. */
export async function deleteFailedBackup(
  { client, prefix }: RedisHandle,
  store: string,
  { cluster, backup }: FailedBackup,
): Promise<void> {
  await runScript(client, DELETE_IF_CONTAINS, keys.kept(prefix, store), [`backup ${cluster}`, backup]);
}

const DELETE_IF_CONTAINS = redisScript(`
if not string.find(redis.call('HGET', KEYS[1], ARGV[1]) or '', ARGV[2], 1, true) then return 0 end
return redis.call('HDEL', KEYS[1], ARGV[1])
`);

export async function recordFollowerPosition(
  { client, prefix }: RedisHandle,
  store: string,
  position: FollowedCluster,
): Promise<void> {
  const redisKey = keys.kept(prefix, store);
  await orRedisError(client.hset(redisKey, `followed ${position.cluster}`, JSON.stringify(position)));
}

export async function recordFollowerError(
  { client, prefix }: RedisHandle,
  store: string,
  interruption: FollowerError,
): Promise<void> {
  const redisKey = keys.kept(prefix, store);
  await orRedisError(
    client.hset(redisKey, `interrupted ${interruption.cluster}`, JSON.stringify(interruption)),
  );
}

/** Deletes the position and the last error of a cluster that no longer has continuous backup. */
export async function deleteFollowerPosition(
  { client, prefix }: RedisHandle,
  store: string,
  cluster: string,
): Promise<void> {
  await orRedisError(client.hdel(keys.kept(prefix, store), `followed ${cluster}`, `interrupted ${cluster}`));
}

/**
 * The maximum number of forgotten snapshots that Redis remembers per store, which is enough for years in most stores.
 * The oldest entries are dropped first.
 */
const MAX_FORGOTTEN_ENTRIES = 100_000;

/**
 * Records the snapshots that retention removed from a store, so that replication does not copy them there
 * again. If Redis loses this list, some snapshots are copied and removed once more.
 *
 * @param clusterFolder the cluster's folder name in the store
 */
export async function recordForgottenSnapshots(
  { client, prefix }: RedisHandle,
  store: string,
  clusterFolder: string,
  snapshotIds: readonly string[],
): Promise<void> {
  if (snapshotIds.length === 0) return;
  const redisKey = keys.forgotten(prefix, store);
  await orRedisError(
    client.zadd(redisKey, ...snapshotIds.flatMap((id) => [Date.now(), `${clusterFolder}/${id}`])),
  );
  await orRedisError(client.zremrangebyrank(redisKey, 0, -MAX_FORGOTTEN_ENTRIES - 1));
}

/** Returns those of the given snapshots that retention has removed from the store before. */
export async function findForgottenSnapshots(
  { client, prefix }: RedisHandle,
  store: string,
  clusterFolder: string,
  snapshotIds: readonly string[],
): Promise<ReadonlySet<string>> {
  if (snapshotIds.length === 0) return new Set();
  const folderQualifiedIds = snapshotIds.map((id) => `${clusterFolder}/${id}`);
  const forgottenAtScores = await orRedisError(
    client.zmscore(keys.forgotten(prefix, store), ...folderQualifiedIds),
  );
  return new Set(snapshotIds.filter((_, at) => forgottenAtScores[at] !== null));
}

export async function recordMassDeletion(
  { client, prefix }: RedisHandle,
  store: string,
  deletion: RecordedMassDeletion,
): Promise<void> {
  await orRedisError(
    client.hset(keys.kept(prefix, store), `deletion ${deletion.cluster}`, JSON.stringify(deletion)),
  );
}
