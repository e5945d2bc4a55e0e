/* Gives a command a store and a key ring that are backed by the API. The command itself does not differ. */
import { isKlosetError } from '@etcd-kloset/errors';
import { createDelegatedRing, type KeyRing, type Store } from '@etcd-kloset/kloset';
import { createRetryRunner, type Storage, withRetry } from '@etcd-kloset/storage';
import { readDocument } from './api-client.ts';
import { type ApiConnection, type ApiInvocation, withApiConnection } from './api-connection.ts';
import { createApiStorage } from './api-storage.ts';
import { openStoreSession, type Schemas, type StoreSession } from './store-session.ts';

/** The API's limit for one request. */
const CHUNKS_PER_REQUEST = 32;
/** A restore does not depend on its records, so it waits for them only as long as a restart of the API takes. */
const RECORD_RETRY_MS = 30_000;

interface ApiStore {
  readonly storage: Storage;
  readonly recorder: Store['recorder'];
  readonly ring: KeyRing;
}

/** @param words the command line */
export function withApiStore<T>(
  url: string,
  words: readonly string[],
  invocation: ApiInvocation,
  work: (apiStore: ApiStore) => Promise<T>,
): Promise<T> {
  return withApiConnection(url, invocation, async (connection) => {
    const session = await openStoreSession(connection, words);
    if (session.isReplica)
      invocation.report.warn(
        `the cluster's own store is unavailable, so its replica ${session.store} is used, which may lack the newest backups`,
      );
    return work({
      storage: withRetry(createApiStorage(url, session), connection.retryPolicy),
      recorder: createRecorder(connection, session),
      ring: createDelegatedRing(session.keys, createSectionKeyFetcher(connection, session)),
    });
  });
}

/** The chunks that wait while a request is under way share the next one. */
function createSectionKeyFetcher(
  { retryPolicy }: ApiConnection,
  session: StoreSession,
): Parameters<typeof createDelegatedRing>[1] {
  type Chunk = Schemas['ChunkKeysRequest']['chunks'][number];
  const retry = createRetryRunner(retryPolicy);
  let previous: Promise<unknown> = Promise.resolve();
  let open: { readonly chunks: Chunk[]; readonly keys: Promise<Schemas['ChunkKeys']> } | undefined;
  return async (epoch, encapsulatedKey) => {
    if (open === undefined || open.chunks.length === CHUNKS_PER_REQUEST) {
      const chunks: Chunk[] = [];
      const keys = previous.then(() => {
        if (open?.chunks === chunks) open = undefined;
        return retry('get', {}, ({ signal }) =>
          session.post<Schemas['ChunkKeys']>('chunk-keys', { chunks }, signal),
        );
      });
      previous = keys.catch(() => undefined);
      open = { chunks, keys };
    }
    const { chunks, keys } = open;
    const index =
      chunks.push({ epoch, encapsulatedKey: Buffer.from(encapsulatedKey).toString('base64') }) - 1;
    return (await keys).sectionKeys[index]!.map((key) => Buffer.from(key, 'base64'));
  };
}

function createRecorder(connection: ApiConnection, session: StoreSession): Store['recorder'] {
  const { giveUpAfterMs = Infinity } = connection.retryPolicy;
  const retry = createRetryRunner({
    ...connection.retryPolicy,
    giveUpAfterMs: Math.min(giveUpAfterMs, RECORD_RETRY_MS),
  });
  return {
    recordAccess: (record) =>
      retry(
        'put',
        {},
        async ({ signal }) =>
          (await session.post<Schemas['AccessRecordId']>('access-records', record, signal)).id,
      ),
    async confirmIncidents(incidents) {
      for (const incident of incidents) {
        const body = { incidents: [incident], keepRestorePoints: true };
        await retry('put', {}, ({ signal }) =>
          connection.post('confirmations', { body, signal }, readDocument),
        ).catch((error: unknown) => {
          // An incident also ends by itself, when the change log shows the restored keys.
          if (!isKlosetError(error) || error.code !== 'problem.not-found') throw error;
        });
      }
    },
  };
}
