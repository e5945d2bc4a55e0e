import { setTimeout as sleep } from 'node:timers/promises';
import { type Redis } from 'ioredis';
import { type ReportedChunk } from '../backup/chunk-job.ts';
import { disconnect, type RedisHandle } from '../redis/connect-redis.ts';

export interface NumberedChunk extends ReportedChunk {
  readonly sequence: number;
}

/** The Redis keys of an attempt's stream of stored chunks and of its hash of MACs. */
interface StoredKeys {
  readonly stream: string;
  readonly macs: string;
}

/** How long one read blocks on the stream. It must be shorter than the socket timeout in connect-redis.ts. */
const BLOCK_MS = 5000;
const AFTER_ERROR_MS = 200;

/**
 * Yields each stored chunk of an attempt once, until `signal` is aborted. It blocks on its own connection.
 * After a reconnection it reads the stream from the start, so that no entry is missed if Redis restarted.
 */
export async function* watchStoredChunks(
  redis: RedisHandle,
  keys: StoredKeys,
  signal: AbortSignal,
): AsyncGenerator<NumberedChunk, void, undefined> {
  const client = redis.duplicateForBlocking();
  const disconnectClient = (): void => disconnect(client);
  signal.addEventListener('abort', disconnectClient);
  const yieldedSequences = new Set<number>();
  let cursor = '0';
  client.on('close', () => (cursor = '0'));
  try {
    while (!signal.aborted) {
      for (const [id, chunk] of await readNextStoredChunks(client, keys, cursor, signal)) {
        cursor = id;
        if (yieldedSequences.has(chunk.sequence)) continue;
        yieldedSequences.add(chunk.sequence);
        yield chunk;
      }
    }
  } finally {
    signal.removeEventListener('abort', disconnectClient);
    disconnect(client);
  }
}

async function readNextStoredChunks(
  client: Redis,
  { stream: streamKey, macs: macsKey }: StoredKeys,
  afterEntryId: string,
  signal: AbortSignal,
): Promise<[string, NumberedChunk][]> {
  try {
    const xreadReply = await client.xread(
      'COUNT',
      1000,
      'BLOCK',
      BLOCK_MS,
      'STREAMS',
      streamKey,
      afterEntryId,
    );
    const storedEntries = (xreadReply?.[0]?.[1] ?? []).map(
      ([id, fields]) => [id, parseStoredEntry(fields)] as const,
    );
    if (storedEntries.length === 0) return [];
    const storedMacs = await client.hmget(
      macsKey,
      ...storedEntries.map(([, { sequence }]) => String(sequence)),
    );
    return storedEntries.map(([id, chunk], at) => [id, { ...chunk, mac: storedMacs[at] ?? undefined }]);
  } catch {
    // The connection reports errors to its own listener. Here a failure only means that nothing was read.
    if (!signal.aborted) await sleep(AFTER_ERROR_MS, undefined, { signal }).catch(() => undefined);
    return [];
  }
}

function parseStoredEntry(fields: readonly string[]): Omit<NumberedChunk, 'mac'> {
  const getField = (name: string): string => fields[fields.indexOf(name) + 1]!;
  return {
    sequence: Number(getField('sequence')),
    digest: getField('digest'),
    size: Number(getField('size')),
  };
}
