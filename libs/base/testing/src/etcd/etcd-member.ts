import { rm } from 'node:fs/promises';
import { connect } from 'node:net';
import path from 'node:path';
import { type Reaper } from '../reaper.ts';
import { ServerProcess } from '../server-process.ts';

interface MemberPorts {
  readonly client: number;
  readonly peer: number;
  readonly metrics: number;
}

export interface MemberLayout {
  readonly name: string;
  /** The `etcd` program. */
  readonly program: string;
  readonly folder: string;
  readonly ports: MemberPorts;
  readonly scheme: 'http' | 'https';
  /** Flags in addition to the name, data directory and addresses. */
  readonly flags: readonly string[];
  readonly reaper: Reaper;
}

/**
 * What `start` waits for:
 * - `healthy`: the member answers quorum reads.
 * - `serving`: its client port is open.
 * - `launched`: nothing. Call {@link EtcdMember.waitUntil} later.
 */
export type Readiness = 'healthy' | 'serving' | 'launched';

/** One etcd process and its data directory. */
export class EtcdMember extends ServerProcess {
  readonly name: string;
  readonly dataDir: string;
  /** The client URL. */
  readonly endpoint: string;
  /** The client address as `host:port`. */
  readonly address: string;
  readonly peerUrl: string;
  readonly #layout: MemberLayout;

  constructor(layout: MemberLayout) {
    super(layout.name, layout);
    this.#layout = layout;
    this.name = layout.name;
    this.dataDir = path.join(layout.folder, `${layout.name}.etcd`);
    this.address = `127.0.0.1:${layout.ports.client}`;
    this.endpoint = `${layout.scheme}://${this.address}`;
    this.peerUrl = `http://127.0.0.1:${layout.ports.peer}`;
  }

  /** Starts the member on its current data directory. `extraFlags` apply only to this start. */
  async start(
    options: { readonly until?: Readiness; readonly extraFlags?: readonly string[] } = {},
  ): Promise<void> {
    await this.launch(
      this.#layout.program,
      [...this.#buildEtcdFlags(), ...(options.extraFlags ?? [])],
      () => this.#hasReached(options.until ?? 'healthy'),
      { env: withoutEtcdVariables(process.env) },
    );
  }

  async waitUntil(readiness: Readiness): Promise<void> {
    await this.waitUntilReadyOrKill(() => this.#hasReached(readiness));
  }

  /** Sends SIGTERM and waits for the member to exit. Its data is kept. */
  override async stop(): Promise<void> {
    await this.signalAndWaitForExit('SIGTERM');
  }

  /** Removes the data directory. The member must be stopped. */
  async removeData(): Promise<void> {
    if (this.running) throw new Error(`${this.name} is still running`);
    await rm(this.dataDir, { recursive: true, force: true });
  }

  #buildEtcdFlags(): string[] {
    const { ports, scheme, flags: additionalFlags, name } = this.#layout;
    return [
      ...['--name', name, '--data-dir', this.dataDir],
      ...['--listen-client-urls', `${scheme}://127.0.0.1:${ports.client}`],
      ...['--advertise-client-urls', this.endpoint],
      ...['--listen-peer-urls', this.peerUrl, '--initial-advertise-peer-urls', this.peerUrl],
      ...['--listen-metrics-urls', `http://127.0.0.1:${ports.metrics}`],
      ...additionalFlags,
    ];
  }

  #hasReached(readiness: Readiness): Promise<boolean> {
    switch (readiness) {
      case 'launched':
        return Promise.resolve(true);
      case 'serving':
        return canConnect(this.#layout.ports.client);
      case 'healthy':
        return this.#isHealthyAndListening();
    }
  }

  async #isHealthyAndListening(): Promise<boolean> {
    const { metrics: metricsPort } = this.#layout.ports;
    try {
      const url = `http://127.0.0.1:${metricsPort}/health?exclude=NOSPACE&exclude=CORRUPT`;
      const response = await fetch(url, { signal: AbortSignal.timeout(5000) });
      const { health } = (await response.json()) as { health: unknown };
      return health === 'true' && (await canConnect(this.#layout.ports.client));
    } catch {
      return false;
    }
  }
}

function canConnect(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.once('connect', () => resolve(true));
    socket.once('error', () => resolve(false));
    socket.once('close', () => resolve(false));
    socket.once('connect', () => socket.destroy());
  });
}

/**
 * Removes variables such as ETCD_NAME and ETCDCTL_USER, so that the developer's environment cannot affect
 * tests.
 */
export function withoutEtcdVariables(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !/^ETCD(CTL|UTL)?_/.test(name)));
}
