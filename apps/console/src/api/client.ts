import { ApiProblem, createClient } from '@etcd-kloset/client';
import { QueryCache, QueryClient } from '@tanstack/react-query';

/**
 * The API serves the console, so both have the same base URL, also behind a proxy. Unit tests run without a
 * page.
 */
export const API_URL =
  'location' in globalThis ? new URL('.', location.href).href.replace(/\/$/, '') : 'http://127.0.0.1';

/** Requests are authenticated by the session cookie. */
export const api = createClient({ url: API_URL });

export const SESSION = ['session'];

export const queries = new QueryClient({
  queryCache: new QueryCache({
    onError: (error, query) => {
      // The session has ended. Refetching it makes the app show the sign-in page.
      if (error instanceof ApiProblem && error.status === 401 && query.queryKey !== SESSION)
        void queries.invalidateQueries({ queryKey: SESSION });
    },
  }),
  defaultOptions: {
    // By default, a request would wait without a message while the browser is offline.
    mutations: { networkMode: 'always' },
    queries: {
      networkMode: 'always',
      refetchOnReconnect: true,
      staleTime: 5000,
      // The API has already retried a store that is unavailable.
      retry: (failures, error) =>
        failures < 2 &&
        !isRefusal(error) &&
        !(error instanceof ApiProblem && /^stor(e|age)\./.test(error.code ?? '')),
    },
  },
});

/** Whether the API has rejected the request itself, so that repeating it cannot help. */
export function isRefusal(error: unknown): boolean {
  return error instanceof ApiProblem && error.status < 500 && error.status !== 429;
}
