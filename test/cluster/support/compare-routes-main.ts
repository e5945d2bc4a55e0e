/*
 * Takes full backups alternately directly and through the API server, and prints them as JSON. It runs in the network of the
 * workstation, and reads its order from the standard input.
 */
import { readFileSync } from 'node:fs';
import { json } from 'node:stream/consumers';
import { backupCluster } from '@etcd-kloset/backup';
import { type EtcdConnection } from '@etcd-kloset/etcd';
import { makeTestStore } from '../../e2e/support/test-store.ts';

export interface ComparisonOrder {
  readonly connection: EtcdConnection;
  readonly rounds: number;
  /** The API server's process, as this machine numbers it. */
  readonly apiServerPid: number;
}

interface MeasuredBackup {
  readonly ms: number;
  readonly proof: string;
  readonly streamBytes: number;
  readonly memoryBeforeBytes: number;
  readonly peakMemoryBytes: number;
}

export type ComparisonRound = Readonly<Record<'direct' | 'forwarded', MeasuredBackup>>;

const { connection, rounds, apiServerPid } = (await json(process.stdin)) as ComparisonOrder;
const testStore = await makeTestStore();

function readApiServerMemory(): number {
  return Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${apiServerPid}/status`, 'utf8'))![1]) * 1024;
}

async function backUp(portForward: EtcdConnection['portForward']): Promise<MeasuredBackup> {
  const memoryBeforeBytes = readApiServerMemory();
  let peakMemoryBytes = memoryBeforeBytes;
  const sampler = setInterval(() => (peakMemoryBytes = Math.max(peakMemoryBytes, readApiServerMemory())), 50);
  const startedAt = performance.now();
  const { proof, bytes } = await backupCluster({
    store: testStore.store,
    ring: testStore.owner,
    cluster: 'prod',
    connection: { ...connection, portForward },
  }).finally(() => clearInterval(sampler));
  const ms = performance.now() - startedAt;
  return { ms, proof, streamBytes: bytes.stream, memoryBeforeBytes, peakMemoryBytes };
}

try {
  // The first backup stores every row. The later ones store almost nothing, so the transfer weighs as much as it can.
  await backUp(undefined);
  const results: ComparisonRound[] = [];
  for (let round = 0; round < rounds; round++)
    results.push({ direct: await backUp(undefined), forwarded: await backUp(connection.portForward) });
  process.stdout.write(JSON.stringify(results));
} finally {
  await testStore.remove();
}
