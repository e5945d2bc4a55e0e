import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { mock } from 'node:test';
import { createMemoryStorage, newStore, SyntheticCluster } from '@etcd-kloset/kloset/testing';
import { StorageError } from '@etcd-kloset/storage';
import { type EtcdCluster } from '@etcd-kloset/testing';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { HostRounds } from '../unit-tasks/host-rounds.ts';
import { type UnitContext } from '../unit-tasks/unit-context.ts';

interface PagerDutyEvent {
  readonly event_action: 'trigger' | 'resolve';
  readonly dedup_key: string;
  readonly payload?: { readonly summary: string; readonly custom_details: { readonly details: string } };
}

/**
 * Runs the rounds of the hosts of a real etcd, stores the active host's segments, and moves the clock. A host is
 * identified by the index of its member.
 */
export class SimulatedHosts {
  readonly prod: SyntheticCluster;
  /** The rounds of each host that is installed and running. */
  readonly rounds = new Map<number, HostRounds>();
  /** The index of each host that has pinged, followed by `/fail` for a failure. */
  pings: string[] = [];
  /** The bodies of the Slack messages. */
  messages: string[] = [];
  /** The events that PagerDuty has received. */
  pages: PagerDutyEvent[] = [];
  withoutChannel: number[] = [];
  /** The hosts that cannot reach the store while it works for the others. */
  withoutStore: number[] = [];
  isStoreDown = false;
  readonly #etcd: EtcdCluster;
  readonly #receiver: Server;

  /** Installs a host for each member. The caller must call `stop`. */
  static async start(etcd: EtcdCluster): Promise<SimulatedHosts> {
    mock.timers.enable({ apis: ['Date'], now: Date.now() });
    const prod = new SyntheticCluster(await newStore(createMemoryStorage({ lockDays: 30 })), 'prod');
    await prod.setUp();
    await prod.backUp();
    const hosts = new SimulatedHosts(etcd, prod);
    await once(hosts.#receiver, 'listening');
    for (const index of etcd.members.keys()) hosts.install(index);
    return hosts;
  }

  private constructor(etcd: EtcdCluster, prod: SyntheticCluster) {
    this.#etcd = etcd;
    this.prod = prod;
    this.#receiver = createServer((request, response) => {
      const [, format, ...ping] = request.url!.split('/');
      void text(request).then((body) => {
        if (this.withoutChannel.includes(Number(ping[0]))) response.statusCode = 403;
        else if (format === 'slack') this.messages.push(body);
        else if (format === 'pagerduty') this.pages.push(JSON.parse(body) as PagerDutyEvent);
        else this.pings.push(ping.join('/'));
        response.end();
      });
    }).listen(0, '127.0.0.1');
  }

  /** The last trigger of each alert that is open in PagerDuty. */
  get openAlerts(): NonNullable<PagerDutyEvent['payload']>[] {
    const lastEvents = new Map(this.pages.map((event) => [event.dedup_key, event]));
    return [...lastEvents.values()].flatMap(({ payload }) => payload ?? []);
  }

  stop(): void {
    this.#receiver.close();
    mock.timers.reset();
  }

  install(index: number): void {
    const { members, endpoints, folder } = this.#etcd;
    const { port } = this.#receiver.address() as AddressInfo;
    const channels = (['heartbeat', 'slack', 'pagerduty'] as const).map((format) => {
      const secrets = { url: `http://127.0.0.1:${port}/${format}/${index}`, signingSecrets: [], headers: {} };
      return { name: format, format, allowPrivate: true, timeout: 60_000, source: 'test', secrets };
    });
    const context: Partial<UnitContext> = {
      settings: {
        role: 'member',
        name: members[index]!.name,
        program: '',
        retention: [],
        prunes: false,
        extendsLocks: false,
        channels,
      },
      storeAddress: '/store',
      clusterName: 'prod',
      environment: { STATE_DIRECTORY: mkdtempSync(path.join(folder, 'state-')) },
      report: { note: () => undefined, warn: () => undefined, print: () => undefined },
      signal: new AbortController().signal,
      backupOptions: {},
      renewKeys: () => Promise.resolve(),
      readStatusOptions: (now) => ({ now }),
      readEtcdConnection: () => Promise.resolve({ endpoints: [endpoints[index]!] }),
      withCluster: (_access, work) =>
        this.isStoreDown || this.withoutStore.includes(index)
          ? Promise.reject(new StorageError('storage.unreachable', 'The store is down.', { retryable: true }))
          : work(this.prod.cluster, 'prod'),
    };
    this.rounds.set(index, new HostRounds(context as UnitContext));
  }

  /** Has a round on each host every minute. @returns the hosts that were active in the last minute */
  async pass(
    minutes: number,
    indexes = [...this.rounds.keys()],
    storesSegments = !this.isStoreDown,
  ): Promise<number[]> {
    let active: number[] = [];
    for (let minute = 0; minute < minutes; minute++) {
      mock.timers.tick(MINUTE_MS);
      if (storesSegments) await this.prod.follow(Date.now());
      active = [];
      for (const index of indexes)
        if ((await this.rounds.get(index)!.run({ canFollow: true })).role === 'active') active.push(index);
    }
    return active;
  }
}
