/* The keys that five applications keep in etcd, and how they change them. The numbers are scaled down. */
import { type Change, type EtcdModel } from '../model/etcd-model.ts';

export class Client {
  readonly #etcd: EtcdModel;
  static #serial = 0;

  constructor(etcd: EtcdModel) {
    this.#etcd = etcd;
  }

  /** Writes the keys in one transaction. Each gets a new UID, unless a value is given. */
  put(keys: readonly string[], { value, lease = 0 }: { value?: string; lease?: number } = {}): void {
    if (lease !== 0 && !this.#etcd.disk.leases.includes(lease)) this.#etcd.apply({ type: 'grant', lease });
    const createValue = (): string =>
      `{"uid":"${String(++Client.#serial).padStart(8, '0')}-0000-4000-8000-000000000000"}`;
    this.#etcd.apply({
      type: 'transaction',
      changes: keys.map((key) => [key, value ?? createValue(), lease]),
    });
  }

  putEach(keys: readonly string[]): void {
    for (const key of keys) this.put([key]);
  }

  /** Deletes the matching keys in one transaction. */
  delete(pattern: string): void {
    const expression = new RegExp(pattern);
    const keys = [...this.#etcd.disk.state.keys.keys()].filter((key) => key !== '' && expression.test(key));
    this.#etcd.apply({ type: 'transaction', changes: keys.map((key): Change => [key, null]) });
  }

  expire(lease: number): void {
    if (this.#etcd.disk.leases.includes(lease)) this.#etcd.apply({ type: 'revoke', lease });
  }
}

export interface Workload {
  /** What the application writes into an empty etcd. */
  install(client: Client): void;
  /** What its users add. */
  fill(client: Client): void;
  /** One round of routine work. */
  work(client: Client, round: number): void;
  /** A pattern of the keys that a user deletes by mistake. */
  readonly mistake: string;
}

export const ROUTINE_DELETIONS = { ignoreNamespaces: ['ci-*'], ignorePrefixes: ['/ci/run-*/'] };

const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => prefix + String(index));
const named = (prefix: string, names: string): string[] => names.split(' ').map((name) => prefix + name);
const repeated = (key: string, count: number): string[] => Array.from({ length: count }, () => key);
/** At a peak, the transient keys outnumber all others. They are in one snapshot, and gone in the next. */
const isPeak = (round: number): boolean => round % 7 === 3;

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  Kubernetes: {
    install(client) {
      client.put(named('/registry/ranges/', 'serviceips servicenodeports'), { value: 'empty' });
      client.putEach([
        ...named('/registry/namespaces/', 'kube-system default'),
        ...numbered('/registry/clusterroles/role-', 30),
      ]);
    },
    fill: (client) =>
      client.putEach(['/registry/namespaces/shop', ...numbered('/registry/configmaps/shop/map-', 25)]),
    work(client, round) {
      client.putEach(repeated('/registry/leases/kube-system/scheduler', 10));
      client.expire(round);
      client.delete('/pods/|/ci-');
      client.put(numbered(`/registry/events/default/${round}-`, isPeak(round) ? 80 : 5), {
        lease: round + 1,
      });
      client.put(numbered(`/registry/pods/default/job-${round}-`, isPeak(round) ? 80 : 5));
      client.put([
        `/registry/namespaces/ci-${round}`,
        ...numbered(`/registry/secrets/ci-${round}/s`, isPeak(round) ? 80 : 2),
      ]);
    },
    mistake: '/shop',
  },
  Patroni: {
    install: (client) => client.putEach(named('/service/pg/', 'initialize config status')),
    fill: (client) => client.put(named('/service/pg/', 'leader members/a members/b'), { lease: 1 }),
    work(client, round) {
      client.putEach([...repeated('/service/pg/status', 30), '/service/pg/config']);
      client.delete('/failover');
      this.fill(client);
      if (!isPeak(round)) return;
      client.put(['/service/pg/failover']);
      client.expire(1);
    },
    mistake: '^/service/',
  },
  APISIX: {
    install(client) {
      for (const key of named('/apisix/', 'routes/ upstreams/ services/ consumers/ ssls/ plugins/ protos/'))
        client.put([key], { value: 'init_dir' });
    },
    fill: (client) =>
      client.putEach([...numbered('/apisix/routes/', 30), ...numbered('/apisix/upstreams/', 30)]),
    work(client, round) {
      client.expire(round);
      client.put(numbered(`/apisix/data_plane/server_info/${round}-`, 4), { lease: round + 1 });
      client.delete('/canary-|^/ci/');
      client.putEach([
        ...numbered(`/apisix/routes/canary-${round}-`, 3),
        ...numbered('/apisix/upstreams/', 10),
      ]);
      if (isPeak(round))
        client.put([...numbered('/apisix/routes/', 30), ...numbered(`/ci/run-${round}/`, 100)]);
    },
    mistake: '^/apisix/routes/',
  },
  Vault: {
    install: (client) =>
      client.putEach(named('/vault/core/', 'keyring master mounts auth audit seal-config')),
    fill: (client) =>
      client.putEach([...numbered('/vault/logical/kv/', 25), ...numbered('/vault/sys/policy/', 25)]),
    work(client, round) {
      client.expire(round);
      client.put([`/vault/core/lock/${round}`], { lease: round + 1 });
      for (const folder of named('/vault/sys/', 'token/id/ token/accessor/ expire/id/auth/')) {
        client.delete(folder);
        client.put(numbered(`${folder}${round}-`, isPeak(round) ? 40 : 8));
      }
      client.putEach(numbered('/vault/logical/kv/', 3));
    },
    mistake: '^/vault/logical/',
  },
  Milvus: {
    install: (client) =>
      client.putEach(
        named('by-dev/', 'kv/gid/timestamp kv/gid/idTimestamp meta/session/id meta/root-coord/database/1'),
      ),
    fill(client) {
      client.put(numbered('by-dev/meta/root-coord/fields/', 25));
      client.put(numbered('by-dev/meta/field-index/', 25));
    },
    work(client, round) {
      client.putEach(repeated('by-dev/kv/gid/timestamp', 15));
      client.expire(round);
      client.put(named('by-dev/meta/session/', 'rootcoord datanode querynode'), { lease: round + 1 });
      client.delete('/datacoord-meta/|/segment-index/');
      const folders = named('by-dev/meta/', 'datacoord-meta/s/ datacoord-meta/binlog/ segment-index/');
      client.put(folders.flatMap((folder) => numbered(`${folder}${round}/`, isPeak(round) ? 40 : 8)));
    },
    mistake: '/root-coord/',
  },
};
