/** Starts a Redis in the given state folder, prints its URL, and waits to be killed. */
import { startEmbeddedRedis } from '../redis/embedded-redis.ts';
import { createAndLockStateFolder } from '../state/state-folder.ts';

const [, , folder, program] = process.argv;
const redis = await startEmbeddedRedis(await createAndLockStateFolder(folder!), program!, () => undefined);
process.stdout.write(`${redis.url}\n`);
setInterval(() => undefined, 60_000);
