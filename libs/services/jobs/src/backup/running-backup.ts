import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';
import { redisScript, runScript } from '../redis/run-script.ts';

/** Identifies the running backup of a cluster in a store. There is at most one at a time. */
export interface RunningBackup {
  readonly store: string;
  readonly cluster: string;
  readonly backup: string;
}

export interface ClaimRunningOptions extends RunningBackup {
  /** Returns whether the backup's job is unfinished, or `undefined` if the job does not exist (yet). */
  readonly isAlive: (backup: string) => Promise<boolean | undefined>;
}

/**
 * How long a claim is valid without a job. The dispatcher may crash after claiming and add the job on its
 * retry.
 */
const GRACE_MS = 120_000;
const KEEP_MS = 30 * 24 * 3600 * 1000;

/**
 * Claims the cluster for `backup`, or returns the backup that already holds the claim, so that two requests
 * never run two backups at once. A claim is taken over if its backup has finished or never started. Repeating
 * the call with the same backup is safe.
 */
export async function claimRunning(
  redis: RedisHandle,
  { store, cluster, backup, isAlive }: ClaimRunningOptions,
): Promise<{ backup: string; joined: boolean }> {
  const claimKey = keys.running(redis.prefix, store, cluster);
  for (;;) {
    const storedClaimText = await orRedisError(redis.client.get(claimKey));
    const existingClaim = storedClaimText === null ? undefined : parseClaim(storedClaimText);
    if (existingClaim?.backup === backup) return { backup, joined: false };
    if (existingClaim !== undefined) {
      const isHolderAlive =
        (await isAlive(existingClaim.backup)) ?? Date.now() - existingClaim.since < GRACE_MS;
      if (isHolderAlive) return { backup: existingClaim.backup, joined: true };
    }
    const ownClaimText = `${backup} ${Date.now()}`;
    if (
      (await runScript(redis.client, REPLACE, claimKey, [storedClaimText ?? '', ownClaimText, KEEP_MS])) === 1
    ) {
      return { backup, joined: false };
    }
    // Another process changed the claim first. Read it again.
  }
}

/** Releases the claim after the backup has finished. A claim held by another backup is left unchanged. */
export async function releaseRunning(
  redis: RedisHandle,
  { store, cluster, backup }: RunningBackup,
): Promise<void> {
  await runScript(redis.client, RELEASE, keys.running(redis.prefix, store, cluster), [`${backup} `]);
}

function parseClaim(value: string): { backup: string; since: number } {
  const [backupId = '', claimedAtMsText = '0'] = value.split(' ');
  return { backup: backupId, since: Number(claimedAtMsText) };
}

const REPLACE = redisScript(`
local found = redis.call('GET', KEYS[1]) or ''
if found ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])
return 1
`);

const RELEASE = redisScript(`
local found = redis.call('GET', KEYS[1]) or ''
if string.sub(found, 1, #ARGV[1]) ~= ARGV[1] then return 0 end
return redis.call('DEL', KEYS[1])
`);
