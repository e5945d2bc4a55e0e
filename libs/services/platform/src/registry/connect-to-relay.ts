/* The workers' side of the relay, which is part of the API. */
import { type Socket } from 'node:net';
import { describeError } from '@etcd-kloset/errors';
import { EtcdError, type Tunnel, TunnelKey } from '@etcd-kloset/etcd';
import { HttpClient } from '@etcd-kloset/http';
import { deriveTunnelId, findTunnel, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { unlessAborted } from '@etcd-kloset/timing';

/** After the upgrade, the connection carries plain bytes. */
export const RELAY_PROTOCOL = 'etcd-kloset-relay';

const CONNECT_MS = 4000;
const KEEP_ALIVE_MS = 30_000;

/** The replicas are neighbours of the workers, so no proxy applies. */
const client = new HttpClient({ chooseProxy: () => undefined, connectMs: CONNECT_MS });

export function buildTunnel(
  redis: RedisHandle,
  joinId: string,
  hosts: Tunnel['hosts'],
  privateKey: string,
): Tunnel {
  return {
    key: new TunnelKey(privateKey),
    hosts,
    open: (hostKey, signal) => connectToRelay(redis, deriveTunnelId(joinId, hostKey), signal),
  };
}

/**
 * Opens a stream of bytes to a join job, through the replica of the API that holds its tunnel.
 *
 * @param waitingTicket joins the stream to the worker that waits under this ticket, instead of to the job
 * @returns undefined if the job is not connected
 * @throws EtcdError `etcd.relay-unreachable`; the signal's reason
 */
export async function connectToRelay(
  redis: RedisHandle,
  tunnelId: string,
  signal: AbortSignal,
  waitingTicket?: string,
): Promise<Socket | undefined> {
  let part = 'Redis, which lists the tunnels of the join jobs,';
  try {
    const entry = await unlessAborted(findTunnel(redis, tunnelId), signal);
    if (entry === undefined) return undefined;
    const url = new URL(waitingTicket ?? '', entry.url);
    part = `The API at ${url.host}, which holds the tunnel of a join job,`;
    const headers = { connection: 'Upgrade', upgrade: RELAY_PROTOCOL };
    const response = await client.send(url, { method: 'GET', headers, signal });
    if (response.statusCode === 101)
      return response.socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS);
    response.destroy();
    return undefined;
  } catch (cause) {
    signal.throwIfAborted();
    throw new EtcdError('etcd.relay-unreachable', `${part} cannot be reached: ${describeError(cause)}`, {
      advice:
        "Check that the snapshot workers, the followers and the API reach Redis and each replica of the API, at the replica's own address.",
      retryable: true,
      cause,
    });
  }
}
