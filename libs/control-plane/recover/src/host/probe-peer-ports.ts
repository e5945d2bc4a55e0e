import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import http from 'node:http';
import https from 'node:https';
import { connect, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { describeError, type Probe } from '@etcd-kloset/errors';
import { type EtcdTls, parseEndpoint } from '@etcd-kloset/etcd';
import { type HostFiles, resolveHostPath, type HostTls } from '@etcd-kloset/hosts';
import { buildTlsContext } from '@etcd-kloset/http';
import { pollUntil } from '@etcd-kloset/timing';

const RESPONSE_TIMEOUT_MS = 3000;
/** The size limit for a member list. */
const MAX_BYTES = 1024 * 1024;

/** What etcd reports on its peer port, even without a quorum. */
interface PeerAnswer {
  readonly clusterId: string;
  readonly members: readonly { readonly name: string; readonly peerUrls: readonly string[] }[];
}

/**
 * Asks a member on its peer URLs which cluster it belongs to (etcd: server/etcdserver/api/etcdhttp/peer.go).
 *
 * @returns undefined if it does not answer, or rejects the certificate
 */
export async function fetchClusterInfoFromPeerPort(
  peerUrls: readonly string[],
  tls: EtcdTls | undefined,
): Promise<PeerAnswer | undefined> {
  for (const url of peerUrls) {
    const answer = await requestMembers(`${url}/members`, tls).catch(() => undefined);
    if (answer !== undefined) return answer;
  }
  return undefined;
}

/** @returns whether the member answered on its peer port in time */
export async function waitForPeerPort(
  peerUrls: readonly string[],
  tls: EtcdTls | undefined,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const isAnswering = async (): Promise<boolean> =>
    (await fetchClusterInfoFromPeerPort(peerUrls, tls)) !== undefined;
  return pollUntil(isAnswering, { timeoutMs, onTimeout: () => false, signal });
}

async function requestMembers(url: string, tls: EtcdTls | undefined): Promise<PeerAnswer | undefined> {
  const readIfPresent = async (file: string | undefined): Promise<Buffer | undefined> =>
    file === undefined ? undefined : readFile(file);
  const isTls = url.startsWith('https:');
  const options = {
    timeout: RESPONSE_TIMEOUT_MS,
    signal: AbortSignal.timeout(2 * RESPONSE_TIMEOUT_MS),
    agent: false,
    ...(isTls && {
      secureContext: buildTlsContext({
        ca: await readIfPresent(tls?.caFile),
        cert: await readIfPresent(tls?.certFile),
        key: await readIfPresent(tls?.keyFile),
      }),
    }),
  } as const;
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    const request = (isTls ? https : http).get(url, options, resolve);
    request.on('error', reject).on('timeout', () => request.destroy(new Error('the request timed out')));
  });
  const clusterId = response.headers['x-etcd-cluster-id'];
  let text = '';
  for await (const part of response.setEncoding('utf8')) {
    text += part as string;
    if (text.length > MAX_BYTES) return undefined;
  }
  if (response.statusCode !== 200 || typeof clusterId !== 'string') return undefined;
  const members = JSON.parse(text) as { name?: string; peerURLs?: string[] | null }[];
  return {
    clusterId,
    members: members.map(({ name = '', peerURLs }) => ({ name, peerUrls: peerURLs ?? [] })),
  };
}

/** For waiting until a member has started. Use {@link probeListening} to decide whether a member is stopped. */
export async function isPeerPortListening(peerUrls: readonly string[]): Promise<boolean> {
  return (await probeListening(peerUrls)).answer === 'yes';
}

/** Whether one of the URLs accepts a TCP connection, which needs no certificate. Only refused connections mean `no`. */
export async function probeListening(urls: readonly string[]): Promise<Probe> {
  const probes = await Promise.all(urls.map(probePort));
  return (
    probes.find(({ answer }) => answer === 'yes') ??
    probes.find(({ answer }) => answer === 'unknown') ??
    probes[0] ?? { answer: 'unknown', reason: 'its address is not known' }
  );
}

async function probePort(url: string): Promise<Probe> {
  let socket: Socket | undefined;
  try {
    const { host, port } = parseEndpoint(url);
    socket = connect({ host, port, timeout: RESPONSE_TIMEOUT_MS });
    socket.on('timeout', () => socket?.destroy(new Error('the connection timed out')));
    await once(socket, 'connect');
    return { answer: 'yes' };
  } catch (error) {
    const failures = (error instanceof AggregateError ? error.errors : [error]) as NodeJS.ErrnoException[];
    // A name can also have an address of a family that this host does not use.
    const codes = new Set(failures.map(({ code }) => code).filter((code) => code !== 'EADDRNOTAVAIL'));
    if (codes.size === 1 && codes.has('ECONNREFUSED')) return { answer: 'no' };
    return { answer: 'unknown', reason: `${url} cannot be reached: ${describeError(failures[0])}` };
  } finally {
    socket?.destroy();
  }
}

/** Translates the host's paths of a client certificate to paths that this process can open. */
export function resolveTlsPaths(hostFileSystem: HostFiles, tls: HostTls | undefined): EtcdTls | undefined {
  if (tls === undefined) return undefined;
  const toLocalPath = (file: string): string => resolveHostPath(hostFileSystem, file).here;
  return {
    caFile: toLocalPath(tls.caFile),
    certFile: toLocalPath(tls.certFile),
    keyFile: toLocalPath(tls.keyFile),
  };
}

/** Returns the host part of a member's first peer URL. */
export function parsePeerAddress(peerUrls: readonly string[]): string {
  return new URL(peerUrls[0]!).hostname.replaceAll(/[[\]]/g, '');
}

export function listOwnAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap(
    (addresses) => addresses?.map(({ address }) => address) ?? [],
  );
}
