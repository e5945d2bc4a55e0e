/* Opens a store session of the API, and renews it when it has expired. */
import { type IncomingMessage } from 'node:http';
import { type components } from '@etcd-kloset/client';
import { isKlosetError } from '@etcd-kloset/errors';
import { createRetryRunner } from '@etcd-kloset/storage';
import { readDocument } from './api-client.ts';
import { type ApiConnection } from './api-connection.ts';

export type Schemas = components['schemas'];

export interface StoreSession extends Omit<Schemas['StoreSession'], 'token'> {
  /** Like {@link ApiConnection.post}, for a path below `store/`. */
  post<T>(
    path: string,
    body: unknown,
    signal: AbortSignal | undefined,
    read?: (response: IncomingMessage) => Promise<T>,
  ): Promise<T>;
}

/** A command may open the store several times, but it gets one session, and thus one entry in the audit trail. */
const sessionsByCommandLine = new WeakMap<readonly string[], Schemas['StoreSession']>();

/** @param words the command line, whose first word names the command in the audit trail */
export async function openStoreSession(
  connection: ApiConnection,
  words: readonly string[],
): Promise<StoreSession> {
  const [command] = words;
  const open = (store: string | undefined): Promise<Schemas['StoreSession']> =>
    createRetryRunner(connection.retryPolicy)('open', {}, ({ signal }) =>
      connection.post(
        'store-sessions',
        { body: { command, store }, signal },
        readDocument<Schemas['StoreSession']>,
      ),
    );
  const first = sessionsByCommandLine.get(words) ?? (await open(undefined));
  sessionsByCommandLine.set(words, first);
  let current = Promise.resolve(first);
  return {
    ...first,
    async post<T>(path: string, body: unknown, signal: AbortSignal | undefined, read = readDocument<T>) {
      const send = async (session: typeof current): Promise<T> => {
        const headers = { 'x-kloset-session': (await session).token };
        return connection.post(`store/${path}`, { body, headers, signal }, read);
      };
      const used = current;
      try {
        return await send(used);
      } catch (error) {
        if (!isKlosetError(error) || error.code !== 'auth.session-expired') throw error;
        // Concurrent requests share one renewal.
        if (current === used) current = open(first.store);
        return send(current);
      }
    },
  };
}
