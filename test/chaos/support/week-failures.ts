/* The kinds of failure that begin just before a restart, a failover and a change of the configuration in the fleet's week. */
import { rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { EtcdCluster, ROOT, TcpProxy } from '@etcd-kloset/testing';
import { DAY_MS } from '@etcd-kloset/timing';
import { type Installation, MINUTE_MS } from '../../e2e/support/monitoring/installation.ts';
import { type ServiceKeys } from '../../e2e/support/monitoring/service-keys.ts';

export const NIGHTLY = { cron: '0 0 * * *' };
export const UNAVAILABLE = 'etcd unavailable: no member answers';

/** Prepares a disruption of the API, and returns the function that causes it. @param how how a replica ends */
export type Disruption = (how: 'stop' | 'kill') => Promise<() => Promise<void>>;

interface Outage {
  readonly titles: readonly string[];
  /** @returns what remains to do after the disruption */
  readonly begin: (site: Installation) => Promise<(() => Promise<void>) | undefined>;
  readonly end: (site: Installation, keys: ServiceKeys) => Promise<unknown>;
}

export const OUTAGES: readonly Outage[] = [
  {
    titles: ['Store unavailable'],
    begin: ({ store }) => rename(store.folder, `${store.folder}-away`).then(() => undefined),
    end: ({ store }) => rename(`${store.folder}-away`, store.folder),
  },
  {
    titles: ['Redis is unavailable'],
    begin: ({ system }) => system.redisServer.kill().then(() => undefined),
    end: ({ system }) => system.redisServer.restart(),
  },
  {
    titles: ['No worker is running', 'No follower is running'],
    async begin(site) {
      await Promise.all([site.end('follower'), site.end('snapshot-worker')]);
      await site.call('POST', '/v1/clusters/steady/backups');
      return () => site.wait(5.5 * MINUTE_MS);
    },
    end: (_, keys) => keys.run(['follower', 'snapshot-worker']),
  },
];

const LABELS = { environment: 'production' };
const WRONG_PASSWORD = 'changed';

/** Five clusters that fail at once, each in its own way. The etcd of `restarting` returns within a minute. */
export class ClusterFailures {
  static readonly TITLES = [
    UNAVAILABLE,
    'Next backup would fail: etcd rejects the credentials',
    'Backup failed: unreadable attachment',
    'Mass deletion',
  ];
  /** The clusters whose nightly backups fail. */
  static readonly FAILING = ['silent', 'restarting', 'locked', 'unattached'];
  /** The clusters with continuous backup. */
  readonly followed: string[] = [];
  readonly #site: Installation;
  #links!: Readonly<Record<'silent' | 'restarting', TcpProxy>>;
  #lockedEtcd!: EtcdCluster;
  #emptiedEtcd!: EtcdCluster;

  constructor(site: Installation) {
    this.#site = site;
  }

  /** Registers the clusters, and waits for their first backups. */
  async start(): Promise<void> {
    const site = this.#site;
    const startedAt = site.clock.now();
    const startLink = async (): Promise<TcpProxy> => {
      const link = await TcpProxy.start(Number(new URL(site.etcd.endpoints[0]!).port));
      site.own({ stop: () => link.close() });
      return link;
    };
    this.#links = { silent: await startLink(), restarting: await startLink() };
    this.#lockedEtcd = site.own(await EtcdCluster.start({ auth: true }));
    this.#emptiedEtcd = site.own(await EtcdCluster.start());
    await Promise.all([this.#putSettings(), writeFile(this.#attachment, 'content')]);
    const common = { store: 'main', labels: LABELS, schedule: NIGHTLY };
    site.configure(({ clusters }) => {
      clusters['unattached'] = { ...common, endpoints: site.etcd.endpoints, attach: [this.#attachment] };
    });
    const register = (name: string, settings: object): Promise<unknown> =>
      site.call('PUT', `/v1/clusters/${name}`, { ...common, ...settings });
    for (const [name, { port }] of Object.entries(this.#links))
      await register(name, { endpoints: [`127.0.0.1:${port}`], onlyEndpoints: true });
    const login = { auth: { user: ROOT.name }, credentials: { password: ROOT.password } };
    await register('locked', { endpoints: this.#lockedEtcd.endpoints, ...login });
    await register('emptied', {
      endpoints: this.#emptiedEtcd.endpoints,
      schedule: undefined,
      followSeconds: 5,
      // Its only snapshot would miss the default RPO.
      objectiveSeconds: (7 * DAY_MS) / 1000,
    });
    for (const name of ClusterFailures.FAILING) {
      const request = () => site.call('POST', `/v1/clusters/${name}/backups`).then(Boolean, () => false);
      await site.until(`the API knows ${name}`, request);
      await site.awaitJob(name, 'committed', startedAt);
    }
    this.followed.push('emptied');
    await site.awaitFollower(this.followed);
  }

  async begin(): Promise<void> {
    for (const link of Object.values(this.#links)) link.interruptNetwork('refuse');
    await Promise.all([
      rm(this.#attachment),
      this.#changePassword(ROOT.password, WRONG_PASSWORD),
      this.#emptiedEtcd.etcdctl(['del', '--prefix', '/settings/']),
    ]);
  }

  /** Lets the etcd of `restarting` return once its nightly backup has failed. */
  async endRestart(dueMs: number): Promise<void> {
    await this.#site.awaitJob('restarting', 'failed', dueMs);
    await this.#links.restarting.endNetworkInterruption();
  }

  async end(): Promise<void> {
    await Promise.all([
      this.#links.silent.endNetworkInterruption(),
      writeFile(this.#attachment, 'content'),
      this.#changePassword(WRONG_PASSWORD, ROOT.password),
      // The backup of a write-back would have the new key, which the API lacks during the rotation.
      this.#putSettings().then(() => this.#site.confirmWithApi('emptied')),
    ]);
  }

  get #attachment(): string {
    return path.join(this.#site.folder, 'attached.yaml');
  }

  async #putSettings(): Promise<void> {
    const client = await this.#emptiedEtcd.createClient();
    await client.txn(Array.from({ length: 40 }, (_, index) => ({ key: `/settings/${index}`, value: 'x' })));
  }

  async #changePassword(password: string, next: string): Promise<void> {
    await this.#lockedEtcd.etcdctl(['user', 'passwd', ROOT.name, '--interactive=false'], {
      user: { ...ROOT, password },
      input: `${next}\n`,
    });
  }
}
