import { type ClientRequest, type IncomingMessage } from 'node:http';
import { allowPendingHandshake } from '@etcd-kloset/http/pending-handshake';
import { type EndpointSettings } from './connection-settings.ts';
import { startTls } from './dial.ts';
import { type EndpointAddress } from './endpoint-address.ts';
import { loadHttp } from './lazy-http-modules.ts';
import { type MemberSocket, openSocket } from './open-socket.ts';
import { loadSecureContext } from './tls-files.ts';

/** Only the start of the body is needed, and a v2 directory listing can be arbitrarily large. */
const MAX_BODY_BYTES = 256 * 1024;

export interface HttpAnswer {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  /** The start of the body, as text. */
  readonly body: string;
}

/**
 * Sends an HTTP/1.1 GET to a member over a separate connection, because a member without TLS distinguishes
 * HTTP from gRPC by the HTTP version. No password is sent.
 *
 * @returns undefined on any failure or timeout
 */
export async function httpGet(
  address: EndpointAddress,
  { tls, filter, tunnel, signal }: Pick<EndpointSettings, 'tls' | 'filter' | 'tunnel' | 'signal'>,
  path: string,
  timeoutMs: number,
): Promise<HttpAnswer | undefined> {
  const { host, port } = address;
  const timeoutOrAbortSignal = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
  let socket: MemberSocket | undefined;
  try {
    const secureContext = tls && (await loadSecureContext(tls));
    socket = await openSocket(address, 'http/1.1', {
      filter,
      tunnel,
      dialTimeoutMs: timeoutMs,
      signal: timeoutOrAbortSignal,
    });
    socket.on('error', () => undefined);
    const transport =
      tls === undefined
        ? socket
        : allowPendingHandshake(
            startTls(socket, address, tls, { secureContext, ALPNProtocols: ['http/1.1'] }),
          );
    return await readResponse(
      loadHttp().get({ host, port, path, createConnection: () => transport, signal: timeoutOrAbortSignal }),
    );
  } catch {
    return undefined;
  } finally {
    socket?.destroy();
  }
}

function readResponse(request: ClientRequest): Promise<HttpAnswer> {
  return new Promise((resolve, reject) => {
    request.on('error', reject);
    request.on('response', (response) => {
      let body = '';
      const finishResponse = (): void => {
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body });
        request.destroy();
      };
      response.setEncoding('latin1');
      response.on('data', (text: string) => {
        body += text;
        if (body.length >= MAX_BODY_BYTES) finishResponse();
      });
      response.on('end', finishResponse);
      response.on('error', reject);
    });
  });
}

/** Before 3.6, etcd reports its quota only as a metric. Every member serves its metrics on its client port too. */
export const METRICS_PATH = '/metrics';

/** @returns undefined if the answer has no quota, or if the quota is disabled */
export function parseQuotaBytes(answer: HttpAnswer | undefined): number | undefined {
  const quotaBytes = Number(/^etcd_server_quota_backend_bytes (\S+)\n/m.exec(answer?.body ?? '')?.[1]);
  return Number.isSafeInteger(quotaBytes) && quotaBytes > 0 ? quotaBytes : undefined;
}

/** @returns the ids of the members to which this one has a Raft connection, or undefined if the answer has no metrics */
export function parseActivePeers(answer: HttpAnswer | undefined): string[] | undefined {
  // etcd sorts its metrics by name, so a truncated answer that has this one also has all peers.
  if (answer?.body.includes('\netcd_server_has_leader ') !== true) return undefined;
  const peers = answer.body.matchAll(/^etcd_network_active_peers\{.*Remote="(\w+)".*\} [1-9]/gm);
  return Array.from(peers, ([, id]) => id!);
}

/** The puts that a member has applied since its start, and the size of their keys and values. */
export interface WriteTotals {
  readonly count: number;
  readonly bytes: number;
  readonly uptimeMs: number;
}

/** @returns undefined if the answer lacks one of the metrics */
export function parseWriteTotals(answer: HttpAnswer | undefined): WriteTotals | undefined {
  const read = (name: string): number =>
    Number(new RegExp(`^${name} (\\S+)\n`, 'm').exec(answer?.body ?? '')?.[1]);
  const totals = {
    count: read('etcd_mvcc_put_total'),
    bytes: read('etcd_debugging_mvcc_total_put_size_in_bytes'),
    uptimeMs: Date.now() - 1000 * read('process_start_time_seconds'),
  };
  return Object.values(totals).every(Number.isFinite) ? totals : undefined;
}

/**
 * Whether a cluster has data in etcd's v2 store, which snapshots do not contain. `locked` means that the v2
 * store requires authentication, so its contents are unknown.
 */
export type V2Data = 'none' | 'keys' | 'locked';

/** Only etcd 3.4 and 3.5 with `--enable-v2` serve this path. All others answer 404. */
export const V2_KEYS_PATH = '/v2/keys/';

/** @param clusterId hexadecimal; it is compared because another service could answer at this address */
export function classifyV2Response(answer: HttpAnswer | undefined, clusterId: string): V2Data {
  if (answer?.headers['x-etcd-cluster-id'] !== clusterId) return 'none';
  if (answer.status === 401) return 'locked';
  // An empty directory is written without `nodes` (etcd server/etcdserver/api/v2store/node_extern.go).
  return answer.status === 200 && answer.body.includes('"nodes":[{') ? 'keys' : 'none';
}
