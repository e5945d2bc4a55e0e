import { type Cluster } from './cluster-folder.ts';
import { readMonitoringRecord, writeMonitoringRecord } from './monitoring-records.ts';

/** Problems close by themselves long before this many newer ones are acknowledged. */
const MAX_TOKENS = 1000;

/** The tokens of the cluster's problems that an operator has acknowledged. @throws StorageError */
export async function readAcknowledgements(cluster: Cluster): Promise<string[]> {
  const record = (await readMonitoringRecord(cluster, 'acknowledged')) as { tokens?: unknown } | undefined;
  return Array.isArray(record?.tokens) ? record.tokens.filter((token) => typeof token === 'string') : [];
}

/** Closes problems for the command line and the services alike. @returns all acknowledged tokens @throws StorageError */
export async function acknowledge(cluster: Cluster, tokens: readonly string[]): Promise<string[]> {
  const all = [...new Set([...(await readAcknowledgements(cluster)), ...tokens])].slice(-MAX_TOKENS);
  await writeMonitoringRecord(cluster, 'acknowledged', { tokens: all });
  return all;
}

/** The token which confirms that a name now belongs to another cluster than it did at this snapshot. The next backup honours it. */
export function newClusterConfirmation(snapshot: string): string {
  return `new-cluster/${snapshot}`;
}
