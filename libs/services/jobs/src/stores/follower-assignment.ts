import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';
import { redisScript, runScript } from '../redis/run-script.ts';

export interface SharedClusters {
  /** The unique id of the calling follower process. */
  readonly follower: string;
  /** All clusters that have continuous backup enabled. */
  readonly clusters: readonly string[];
  /** The clusters that this follower has now. It keeps them unless another follower has taken them over. */
  readonly held: readonly string[];
  /** Whether this follower accepts unassigned clusters. Default: true. */
  readonly takesMore?: boolean;
  /** A follower that has not polled for this long is considered dead. */
  readonly expiryMs: number;
}

/**
 * One hash stores the last poll time of each follower (`follower ID`) and the owner of each cluster (`cluster
 * NAME`).
 * ARGV: the follower, the expiry, whether it accepts more clusters, the number of clusters it has, then all
 * clusters with its own first.
 */
const SHARE = redisScript(`
  local key, me, expiry, takesMore, held = KEYS[1], ARGV[1], tonumber(ARGV[2]), ARGV[3] == '1', tonumber(ARGV[4])
  local time = redis.call('TIME')
  local now = time[1] * 1000 + math.floor(time[2] / 1000)
  redis.call('HSET', key, 'follower ' .. me, now)
  local all = redis.call('HGETALL', key)
  local seen, owners, followers = {}, {}, 0
  for i = 1, #all, 2 do
    local follower = string.match(all[i], '^follower (.*)$')
    if follower and now - tonumber(all[i + 1]) < expiry then
      seen[follower] = true
      followers = followers + 1
    elseif follower then
      redis.call('HDEL', key, all[i])
    end
  end
  for i = 1, #all, 2 do
    local cluster = string.match(all[i], '^cluster (.*)$')
    if cluster and seen[all[i + 1]] then
      owners[cluster] = all[i + 1]
    elseif cluster then
      redis.call('HDEL', key, all[i])
    end
  end
  local mine, most = {}, math.ceil((#ARGV - 4) / followers)
  for i = 5, #ARGV do
    local cluster = ARGV[i]
    local owner = owners[cluster]
    local isFree = not owner and (takesMore or i - 4 <= held)
    if #mine < most and (owner == me or isFree) then
      mine[#mine + 1] = cluster
      redis.call('HSET', key, 'cluster ' .. cluster, me)
    elseif owner == me then
      redis.call('HDEL', key, 'cluster ' .. cluster)
    end
    owners[cluster] = nil
  end
  for cluster, owner in pairs(owners) do
    if owner == me then redis.call('HDEL', key, 'cluster ' .. cluster) end
  end
  return mine
`);

/**
 * Distributes clusters among the followers, so that none has more than an even share. Each follower calls
 * this periodically.
 *
 * @returns the clusters that the calling follower should back up
 * @throws JobsError `redis.unreachable`
 */
export async function shareClusters(
  { client, prefix }: RedisHandle,
  { follower, clusters, held: heldClusters, takesMore: acceptsMoreClusters = true, expiryMs }: SharedClusters,
): Promise<readonly string[]> {
  const clustersNotHeld = new Set(clusters);
  const stillAssignedClusters = heldClusters.filter((cluster) => clustersNotHeld.delete(cluster));
  const args = [
    follower,
    expiryMs,
    acceptsMoreClusters ? 1 : 0,
    stillAssignedClusters.length,
    ...stillAssignedClusters,
    ...clustersNotHeld,
  ];
  return (await runScript(client, SHARE, keys.followers(prefix), args)) as string[];
}

/** A follower counts as alive for this long after its last poll. This is far longer than the polling interval. */
const ALIVE_MS = 2 * 60_000;

/** Whether any follower has polled recently. */
export async function hasLiveFollower(redis: RedisHandle): Promise<boolean> {
  return (await countLiveFollowers(redis)) > 0;
}

export async function countLiveFollowers({ client, prefix }: RedisHandle): Promise<number> {
  const [redisNowSeconds] = await orRedisError(client.time());
  const assignmentHashEntries = Object.entries(await orRedisError(client.hgetall(keys.followers(prefix))));
  return assignmentHashEntries.filter(
    ([field, polledAt]) =>
      field.startsWith('follower ') && Number(redisNowSeconds) * 1000 - Number(polledAt) < ALIVE_MS,
  ).length;
}

const LEAVE = redisScript(`
  local all = redis.call('HGETALL', KEYS[1])
  for i = 1, #all, 2 do
    if all[i + 1] == ARGV[1] or all[i] == 'follower ' .. ARGV[1] then redis.call('HDEL', KEYS[1], all[i]) end
  end
`);

/** Unregisters a follower, so that others can take over its clusters immediately. */
export async function leaveFollowers({ client, prefix }: RedisHandle, follower: string): Promise<void> {
  await runScript(client, LEAVE, keys.followers(prefix), [follower]);
}
