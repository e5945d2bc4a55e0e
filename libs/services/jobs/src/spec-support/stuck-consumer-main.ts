/**
 * A consumer that prints the subject of its first event and then hangs.
 *
 * Usage: node stuck-consumer-main.ts REDIS CLAIM-IDLE-MS
 */
import { connectRedis, consumeEvents } from '../index.ts';

const [url = '', claimIdleMs] = process.argv.slice(2);
await consumeEvents(connectRedis({ url }), {
  group: 'g',
  consumer: 'stuck',
  from: '0',
  claimIdleMs: Number(claimIdleMs),
  handler: (event) => new Promise(() => process.stdout.write(`${event.subject}\n`)),
  onPoison: () => undefined,
  signal: new AbortController().signal,
});
