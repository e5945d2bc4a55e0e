import { type Cluster } from './cluster-folder.ts';
import { readMonitoringRecord, updateMonitoringRecord } from './monitoring-records.ts';

/**
 * The number of acknowledgements that are kept. Problems close by themselves long before this many newer ones are
 * acknowledged.
 */
const MAX_TOKENS = 1000;

/** The tokens of the cluster's problems that an operator has acknowledged. @throws StorageError */
export async function readAcknowledgements(cluster: Cluster): Promise<string[]> {
  return listAcknowledgedTokens(await readMonitoringRecord(cluster, 'acknowledged'));
}

/**
 * Stores acknowledgement tokens, which closes their problems for both the command line and the services. @returns all
 * acknowledged tokens @throws StorageError
 */
export async function storeAcknowledgements(cluster: Cluster, tokens: readonly string[]): Promise<string[]> {
  const addTokens = (record: unknown): object => ({
    tokens: [...new Set([...listAcknowledgedTokens(record), ...tokens])].slice(-MAX_TOKENS),
  });
  return listAcknowledgedTokens(await updateMonitoringRecord(cluster, 'acknowledged', addTokens));
}

function listAcknowledgedTokens(record: unknown): string[] {
  const { tokens } = (record ?? {}) as { tokens?: unknown };
  return Array.isArray(tokens) ? tokens.filter((token) => typeof token === 'string') : [];
}

/**
 * Builds the acknowledgement token for a cluster name that has moved to a different cluster since this snapshot was
 * taken. The next backup accepts the token as confirmation.
 */
export function buildNewClusterConfirmationToken(snapshot: string): string {
  return `new-cluster/${snapshot}`;
}
