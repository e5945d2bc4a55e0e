/*
 * A round collects what one task has done for the clusters of a store, for the store's totals. It is complete when
 * every cluster has had its turn without a failure. A request gives all clusters a new turn at once, and takes over the
 * results of the open round, so each result is counted exactly once.
 *
 * The keys, after their common prefix:
 * - `round`: a hash with the round's start, and the request that will close it
 * - `pending`: the folders that have not had their turn
 * - `requested`: the folders whose task runs even if it is not due, with the id of the request
 * - `results`: a list of the clusters' results
 * - `failures` and `failed`: each cluster's last failure, and their order, in which those that only Redis knows come first
 */
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';
import { type RedisScript, redisScript, runScript } from '../redis/run-script.ts';
import { ClusterSchedule, toScore } from './cluster-schedule.ts';
import { type FailedRun } from './last-runs.ts';
import { type ClusterTask } from './store-jobs.ts';

export interface ClosedRound {
  readonly startedAt: string;
  readonly clusterCount: number;
  /** The number of clusters that have not had their turn, or have failed. */
  readonly pendingCount: number;
  /** The JSON of each result, oldest first. A cluster can have several. */
  readonly results: readonly string[];
  readonly failure: FailedRun | undefined;
}

/** In every script, KEYS[1] is the schedule, ARGV[1] the common prefix, and ARGV[2] the time. */
function roundScript(text: string): RedisScript {
  return redisScript(`local function key(part) return ARGV[1] .. ':' .. part end${text}`);
}

/** ARGV[3]: the task's interval, which also separates the rounds of a store without clusters. */
const OPEN_IF_DUE = roundScript(`
if redis.call('EXISTS', key('round')) == 1 then return end
if redis.call('EXISTS', KEYS[1]) == 0 then
  if not redis.call('SET', key('empty'), 1, 'NX', 'PX', ARGV[3]) then return end
elseif redis.call('ZCOUNT', KEYS[1], '-inf', ARGV[2]) == 0 then return end
redis.call('HSET', key('round'), 'startedAtMs', ARGV[2])
for _, folder in ipairs(redis.call('ZRANGE', KEYS[1], 0, -1)) do redis.call('SADD', key('pending'), folder) end
`);

/** ARGV[3]: the request's id. */
const REQUEST_ALL = roundScript(`
if redis.call('HGET', key('round'), 'request') == ARGV[3] then return end
redis.call('HSET', key('round'), 'startedAtMs', ARGV[2], 'request', ARGV[3])
for _, folder in ipairs(redis.call('ZRANGE', KEYS[1], 0, -1)) do
  redis.call('ZADD', KEYS[1], 0, folder)
  redis.call('HSET', key('requested'), folder, ARGV[3])
  redis.call('SADD', key('pending'), folder)
end
`);

/** ARGV[3]: the request's id. ARGV[4]: the folder. */
const REQUEST_ONE = roundScript(`
redis.call('ZADD', KEYS[1], 0, ARGV[4])
redis.call('HSET', key('requested'), ARGV[4], ARGV[3])
`);

/** ARGV from 3: the folder, the request that the job has seen or *, the next time, the result, whether it has failed. */
const END_TURN = roundScript(`
local folder = ARGV[3]
if ARGV[6] ~= '' then redis.call('RPUSH', key('results'), ARGV[6]) end
if ARGV[4] ~= '*' and (redis.call('HGET', key('requested'), folder) or '') ~= ARGV[4] then
  redis.call('ZADD', KEYS[1], 'XX', 0, folder)
  return
end
redis.call('HDEL', key('requested'), folder)
redis.call('ZADD', KEYS[1], 'XX', ARGV[5], folder)
if ARGV[7] == 'false' then redis.call('SREM', key('pending'), folder) end
`);

/** ARGV from 3: the folder, its failure, the failure's rank, and the key and field that show the first failure. */
const SET_FAILURE = roundScript(`
if ARGV[4] ~= '' then
  redis.call('HSET', key('failures'), ARGV[3], ARGV[4])
  redis.call('ZADD', key('failed'), ARGV[5], ARGV[3])
elseif redis.call('HDEL', key('failures'), ARGV[3]) == 1 then redis.call('ZREM', key('failed'), ARGV[3])
else return end
local first = redis.call('ZRANGE', key('failed'), 0, 0)[1]
if first then redis.call('HSET', ARGV[6], ARGV[7], redis.call('HGET', key('failures'), first))
else redis.call('HDEL', ARGV[6], ARGV[7]) end
`);

/** ARGV[3]: a round that has started by this time is closed even if it is incomplete. */
const CLOSE = roundScript(`
local startedAtMs, request = unpack(redis.call('HMGET', key('round'), 'startedAtMs', 'request'))
if not startedAtMs then return end
local pendingCount = redis.call('SCARD', key('pending'))
if (request or pendingCount > 0) and tonumber(startedAtMs) > tonumber(ARGV[3]) then return end
local results = redis.call('LRANGE', key('results'), 0, -1)
redis.call('DEL', key('round'), key('pending'), key('results'))
local first = redis.call('ZRANGE', key('failed'), 0, 0)[1]
local failure = first and redis.call('HGET', key('failures'), first) or ''
return { startedAtMs, redis.call('ZCARD', KEYS[1]), pendingCount, results, failure }
`);

interface Turn {
  /** What {@link MaintenanceRound.readRequest} returned before the task ran. After a later request, the task runs again. */
  readonly request: string | undefined;
  readonly nextDelayMs: number;
  readonly result?: object | undefined;
  readonly failure?: FailedRun | undefined;
}

export class MaintenanceRound {
  readonly schedule: ClusterSchedule;
  readonly #client: RedisHandle['client'];
  readonly #keyPrefix: string;
  /** Where `lastRuns` finds the task's failure. */
  readonly #failureKeyAndField: readonly [string, string];

  constructor(redis: RedisHandle, store: string, task: ClusterTask) {
    this.schedule = new ClusterSchedule(redis, store, task);
    this.#client = redis.client;
    this.#keyPrefix = keys.task(redis.prefix, store, task);
    this.#failureKeyAndField = [keys.kept(redis.prefix, store), `${task} failed`];
  }

  async setClusters(folders: ReadonlySet<string>): Promise<void> {
    for (const folder of await this.schedule.setClusters(folders))
      await this.endTurn(folder, { request: '*', nextDelayMs: Infinity });
  }

  async openIfDue(intervalMs: number): Promise<void> {
    await this.#run(OPEN_IF_DUE, intervalMs);
  }

  /** Makes the task run now for all clusters. A repeated call with the same id changes nothing. The caller closes the round. */
  async requestAll(request: string): Promise<void> {
    await this.#run(REQUEST_ALL, request);
  }

  async requestOne(request: string, folder: string): Promise<void> {
    await this.#run(REQUEST_ONE, request, folder);
  }

  async readRequest(folder: string): Promise<string | undefined> {
    return (await orRedisError(this.#client.hget(`${this.#keyPrefix}:requested`, folder))) ?? undefined;
  }

  async hasFailed(folder: string): Promise<boolean> {
    return (await orRedisError(this.#client.hexists(`${this.#keyPrefix}:failures`, folder))) === 1;
  }

  async hasOpenRequests(): Promise<boolean> {
    return (await orRedisError(this.#client.exists(`${this.#keyPrefix}:requested`))) === 1;
  }

  async endTurn(folder: string, { request = '', nextDelayMs, result, failure }: Turn): Promise<void> {
    await this.setFailure(folder, failure);
    const resultJson = result === undefined ? '' : JSON.stringify(result);
    const hasFailed = String(failure !== undefined);
    await this.#run(END_TURN, folder, request, toScore(nextDelayMs), resultJson, hasFailed);
  }

  /** Adds the result of a run before the cluster's turn. */
  async addResult(result: object): Promise<void> {
    await orRedisError(this.#client.rpush(`${this.#keyPrefix}:results`, JSON.stringify(result)));
  }

  /** @param folder empty for a failure of the whole store */
  async setFailure(folder: string, failure: FailedRun | undefined): Promise<void> {
    const failureJson = failure === undefined ? '' : JSON.stringify(failure);
    const rank = Number(failure?.isStored === true);
    await this.#run(SET_FAILURE, folder, failureJson, rank, ...this.#failureKeyAndField);
  }

  /**
   * Closes the round if it is complete. Only one caller receives it.
   *
   * @param expiredUntilMs a round that has started by this time is closed in any case
   */
  async close(expiredUntilMs: number): Promise<ClosedRound | undefined> {
    const reply = await this.#run(CLOSE, expiredUntilMs);
    if (reply === null) return undefined;
    const [startedAtMs, clusterCount, pendingCount, results, failureJson] = reply as [
      string,
      number,
      number,
      string[],
      string,
    ];
    return {
      startedAt: new Date(Number(startedAtMs)).toISOString(),
      clusterCount,
      pendingCount,
      results,
      failure: failureJson === '' ? undefined : (JSON.parse(failureJson) as FailedRun),
    };
  }

  #run(script: RedisScript, ...args: readonly (string | number)[]): Promise<unknown> {
    return runScript(this.#client, script, this.schedule.key, [this.#keyPrefix, Date.now(), ...args]);
  }
}
