// Writes one key again and again until it receives a message, and then reports its longest write in milliseconds.
import { setTimeout as sleep } from 'node:timers/promises';
import { connectEtcd } from '@etcd-kloset/etcd';

const PAUSE_MS = 25;

const client = await connectEtcd({ endpoints: [process.argv[2]!] });
const ending = new AbortController();
process.once('message', () => ending.abort());
process.send!('ready');
let longestMs = 0;
while (!ending.signal.aborted) {
  const begun = performance.now();
  await client.writeIf([], [{ key: Buffer.from('/timed-write'), value: Buffer.from('value') }]);
  longestMs = Math.max(longestMs, performance.now() - begun);
  await sleep(PAUSE_MS);
}
process.send!(longestMs);
client.close();
