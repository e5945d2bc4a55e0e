/**
 * Tracks the Redis clients that tests open. One that stays open would outlive its server in this long-lived
 * process, and print connection errors while other files run.
 */
import { Redis } from 'ioredis';

/** Each client, with the stack trace of its first connection. */
const clients = new Map<Redis, Error>();

const connect = Reflect.get(Redis.prototype, 'connect');
Redis.prototype.connect = function (this: Redis, ...args) {
  if (!clients.has(this)) clients.set(this, new Error('The test file left this Redis client open.'));
  return connect.apply(this, args);
};

/** Disconnects the clients that are still open, and returns an error for each. */
export function closeForgottenRedisClients(): Error[] {
  // ioredis sets `manuallyClosing` in `quit` and `disconnect`. The status changes only later, or never.
  const forgotten = [...clients].filter(
    ([client]) => client.status !== 'end' && Reflect.get(client, 'manuallyClosing') !== true,
  );
  clients.clear();
  for (const [client] of forgotten) client.disconnect();
  return forgotten.map(([, error]) => error);
}
