import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { type AddressInfo } from 'node:net';
import { type ListenConfig } from '../config/configuration.ts';
import { PlatformError } from '../errors.ts';
import { type Logger } from '../logs/logger.ts';
import { type Telemetry } from '../telemetry/start-telemetry.ts';
import { type HealthRegistry } from './health-registry.ts';

export interface OpsServer {
  readonly port: number;
  close(): Promise<void>;
}

interface OpsServerOptions {
  readonly service: string;
  readonly health: HealthRegistry;
  readonly telemetry: Pick<Telemetry, 'renderPrometheusMetrics'>;
  readonly log: Logger;
  /** Port 0 selects any free port. */
  readonly listen: ListenConfig;
}

interface OpsAnswer {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

/** Without a host, Node listens on `::`, and on `0.0.0.0` if the kernel has no IPv6. */
export function toListenOptions({ host, port }: ListenConfig): { port: number; host?: string } {
  return host === '::' ? { port } : { port, host };
}

/**
 * Serves `/healthz`, `/readyz` and `/metrics` for operators, without authentication. The responses contain no
 * secrets.
 */
export async function startOpsServer({ listen, ...options }: OpsServerOptions): Promise<OpsServer> {
  const server = createServer((request, response) => void handleRequest(request, response, options));
  server.listen(toListenOptions(listen));
  try {
    await once(server, 'listening');
  } catch (cause) {
    throw new PlatformError(
      'ops.cannot-listen',
      `Health and metrics cannot be served on ${listen.host}:${listen.port}.`,
      { advice: 'Set ops.host and ops.port (ETCD_KLOSET_OPS_PORT) to a free address and port.', cause },
    );
  }
  // The server must not keep the process alive.
  server.unref();
  return { port: (server.address() as AddressInfo).port, close: () => closeServer(server) };
}

/** The response for a path, or undefined for an unknown path. */
async function buildOpsResponse(
  path: string,
  { service, health, telemetry }: Pick<OpsServerOptions, 'service' | 'health' | 'telemetry'>,
): Promise<OpsAnswer | undefined> {
  if (path === '/metrics') {
    return {
      status: 200,
      type: 'text/plain; version=0.0.4; charset=utf-8',
      body: await telemetry.renderPrometheusMetrics(),
    };
  }
  if (path !== '/healthz' && path !== '/readyz') return undefined;
  const report = path === '/healthz' ? await health.checkLiveness() : await health.checkReadiness();
  return {
    status: report.status === 'ok' ? 200 : 503,
    type: 'application/json; charset=utf-8',
    body: JSON.stringify({ service, ...report }) + '\n',
  };
}

async function handleRequest(
  { method, url = '/' }: IncomingMessage,
  response: ServerResponse,
  options: Omit<OpsServerOptions, 'listen'>,
): Promise<void> {
  try {
    const answer =
      method === 'GET' || method === 'HEAD'
        ? await buildOpsResponse(url.replace(/\?.*$/s, ''), options)
        : undefined;
    if (answer === undefined) response.writeHead(404).end();
    else
      response
        .writeHead(answer.status, { 'content-type': answer.type, 'cache-control': 'no-store' })
        .end(answer.body);
  } catch (error) {
    options.log.error('A request for health or metrics failed.', { error });
    response.writeHead(500).end();
  }
}

async function closeServer(server: Server): Promise<void> {
  server.close();
  server.closeAllConnections();
  await once(server, 'close');
}
