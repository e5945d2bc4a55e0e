import { readFileSync } from 'node:fs';

import { type EtcdConnection } from '../client/connection-settings.ts';
import { connectEtcd } from '../client/connect-etcd.ts';

/**
 * Makes a backup's calls to the endpoint in its first argument, and prints the error codes and its peak
 * memory in bytes. It runs as a separate process so that its memory can be measured.
 */
const connection: EtcdConnection = { endpoints: [process.argv[2]!], commandTimeoutMs: 60_000 };
const codes: string[] = [];
const recordErrorCode = (error: unknown): void => void codes.push((error as { code: string }).code);
try {
  const client = await connectEtcd(connection);
  await client.alarms().catch(recordErrorCode);
  const [member] = await client.members();
  await client.streamSnapshot(member!, () => undefined).catch(recordErrorCode);
  client.close();
} catch (error) {
  recordErrorCode(error);
}
// Use VmHWM, because `maxRSS` includes the peak of the parent process.
const peakKilobytes = Number(/^VmHWM:\s+(\d+) kB$/m.exec(readFileSync('/proc/self/status', 'utf8'))![1]);
process.stdout.write(JSON.stringify({ codes, peakBytes: peakKilobytes * 1024 }));
