import { type Endpoint } from './endpoint.ts';
import { EtcdError } from './etcd-error.ts';

/**
 * If this many new connections all reach the same member as the first one, the address is not a load
 * balancer.
 */
const PROBES = 4;
/**
 * The most connections that one search opens. With this limit, a load balancer that picks one of five members at random
 * misses a given member once in 200 searches.
 */
const MAX_CONNECTIONS = 24;
/** A failed connection can cost a whole timeout, so a search that has taken this long ends at the next failure. */
const FAILURE_BUDGET_MS = 2_000;

/**
 * Finds the members behind a TCP load balancer by opening new connections to its address. A connection stays with the
 * member that it first reached, so one connection is kept for each member. The caller closes them.
 *
 * @param options.firstMemberId the member that the existing connection leads to
 * @param options.memberCount the search ends when it has found this many members, including `firstMemberId`
 * @returns the new connections by member id
 */
export async function findMembersBehindLoadBalancer(options: {
  readonly firstMemberId: bigint;
  readonly memberCount: number;
  readonly createEndpoint: () => Endpoint;
  readonly requestMemberId: (endpoint: Endpoint) => Promise<bigint>;
}): Promise<Map<bigint, Endpoint>> {
  const { firstMemberId, memberCount, createEndpoint, requestMemberId } = options;
  const endpointsByMember = new Map<bigint, Endpoint>();
  const startedAt = performance.now();
  for (
    let connectionCount = 0;
    connectionCount < (endpointsByMember.size === 0 ? PROBES : MAX_CONNECTIONS);
    connectionCount++
  ) {
    if (endpointsByMember.size + 1 >= memberCount) break;
    const endpoint = createEndpoint();
    try {
      const id = await requestMemberId(endpoint);
      if (id === firstMemberId || endpointsByMember.has(id)) endpoint.close();
      else endpointsByMember.set(id, endpoint);
    } catch (error) {
      endpoint.close();
      if (!(error instanceof EtcdError)) throw error;
      if (performance.now() - startedAt > FAILURE_BUDGET_MS) break;
    }
  }
  return endpointsByMember;
}
