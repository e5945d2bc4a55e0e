import { bodyOf, type components } from '@etcd-kloset/client';
import { queryOptions, useQuery } from '@tanstack/react-query';
import { api, queries, SESSION } from './client.ts';
import { clustersQuery } from './clusters.ts';

export type Session = components['schemas']['Session'];
export type SignIn = components['schemas']['SignIn'];
type Role = Session['key']['role'];

/** The signed-in user, or the available sign-in methods if there is no session. */
export const session = queryOptions({
  queryKey: SESSION,
  queryFn: async (): Promise<Session | SignIn> => {
    const sessionState = await bodyOf(api.GET('/v1/session'));
    const previousSession = queries.getQueryData<Session | SignIn>(SESSION);
    // The session has expired, or another user has signed in from another tab.
    if (
      previousSession !== undefined &&
      'key' in previousSession &&
      getSignedInIdentity(previousSession) !== getSignedInIdentity(sessionState)
    ) {
      if (!('key' in sessionState)) sessionStorage.setItem(SESSION_ENDED, 'true');
      await reloadPage();
    }
    // Most pages show clusters, so start loading them before the first render.
    if ('key' in sessionState) void queries.query(clustersQuery).catch(() => undefined);
    return sessionState;
  },
  staleTime: 60_000,
  // Polling removes a revealed Secret from an idle or hidden page soon after the session ends.
  refetchInterval: ({ state: { data } }) => (data !== undefined && 'key' in data ? 30_000 : false),
  refetchIntervalInBackground: true,
});

const SESSION_ENDED = 'session-ended';

/** Whether this tab was signed out because its session expired or its API key was removed. */
export function hasSessionEnded(): boolean {
  return sessionStorage.getItem(SESSION_ENDED) !== null;
}

function getSignedInIdentity(sessionState: Session | SignIn): string | undefined {
  return 'key' in sessionState ? JSON.stringify(sessionState.key) : undefined;
}

/** Reloading drops all loaded data from memory. The promise never settles. */
function reloadPage(): Promise<never> {
  return new Promise(() => location.reload());
}

export const useSession = () => useQuery(session);

/** The roles that each role includes. The API enforces them; the console only hides what would be refused. */
const INCLUDED_ROLES: Record<Role, readonly Role[]> = {
  viewer: ['viewer'],
  requester: ['viewer', 'requester'],
  reader: ['viewer', 'reader'],
  operator: ['viewer', 'requester', 'operator'],
  admin: ['viewer', 'requester', 'operator', 'admin'],
};

export function useHasRole(role: Role): boolean {
  const { data } = useSession();
  return (
    data !== undefined &&
    'key' in data &&
    data.key.roles.some((ownRole) => INCLUDED_ROLES[ownRole].includes(role))
  );
}

/** Whether the user may pin or release restore points. Besides the role, the API needs its signing key. */
export function useCanOrder(role: Role): boolean {
  const { data } = useSession();
  return useHasRole(role) && data !== undefined && 'key' in data && data.signsOrders === true;
}

export function useHasJoinKey(): boolean {
  const { data } = useSession();
  return data !== undefined && 'key' in data && data.hasJoinKey === true;
}

/** Whether the user is limited to some clusters. The API then refuses requests that concern a whole store. */
export function useIsLimitedToClusters(): boolean {
  const { data } = useSession();
  return data !== undefined && 'key' in data && data.key.clusters !== undefined;
}

/** @throws ApiProblem if the API key is not valid */
export async function signIn(key: string): Promise<void> {
  queries.setQueryData(SESSION, await bodyOf(api.POST('/v1/session', { body: { key } })));
  sessionStorage.removeItem(SESSION_ENDED);
}

export async function signOut(): Promise<void> {
  const request = api.DELETE('/v1/session');
  await bodyOf(request);
  const providerSignOutUrl = (await request).response.headers.get('x-kloset-sign-out');
  if (providerSignOutUrl === null) await reloadPage();
  else location.assign(providerSignOutUrl);
}
