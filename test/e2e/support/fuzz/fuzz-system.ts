import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { newApiKey, generateDefinitionKeyPair, type Role } from '@etcd-kloset/platform';
import { EtcdCluster, reserveFreePorts, requireRedis } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { backupThroughApi, getJson } from '../services/api-calls.ts';
import { type ServiceProcess } from '../services/service-process.ts';
import { TestSystem } from '../services/test-system.ts';
import { WebhookReceiver } from '../services/webhook-receiver.ts';
import { confineConnections } from './confine-connections.ts';

const ROLES = {
  admin: 'admin',
  operator: 'operator',
  reader: 'reader',
  requester: 'requester',
  viewer: 'viewer',
  red: 'admin',
} as const;

/**
 * The initial clusters and their teams. They are defined in the configuration file, so no request can change
 * them.
 */
const CLUSTERS: Readonly<Record<string, string>> = { 'fixed-1': 'blue', 'fixed-2': 'blue', 'fixed-3': 'red' };

/**
 * The built services with a small etcd. The cluster, job, snapshot and dead-letter lists each have several
 * entries. The services can connect only to this system's own servers.
 */
export interface FuzzSystem {
  readonly url: string;
  /** One unrestricted API key per role, and `red`, an admin key that is restricted to one team. */
  readonly keys: Readonly<Record<keyof typeof ROLES, string>>;
  readonly api: ServiceProcess;
  readonly system: TestSystem;
  readonly etcd: EtcdCluster;
  /** The etcd endpoints, followed by a closed port. All are on loopback. */
  readonly endpoints: readonly string[];
  stop(): Promise<void>;
}

/** @param nodeOptions further Node flags for the process of the services */
export async function startFuzzSystem(nodeOptions: readonly string[] = []): Promise<FuzzSystem> {
  const etcd = await EtcdCluster.start();
  const client = await etcd.createClient();
  await client.txn(
    Array.from({ length: 50 }, (_, i) => ({ key: `/registry/pods/default/p-${i}`, value: `pod ${i}` })),
  );
  const made = Object.entries(ROLES).map(([name, role]) => ({ name, role, ...newApiKey(name) }));
  const keys = Object.fromEntries(made.map(({ name, token }) => [name, token])) as FuzzSystem['keys'];
  const [port, unusedPort] = await reserveFreePorts(2);
  const inside = await WebhookReceiver.start(() => ({ status: 200 }));
  const system = await TestSystem.start({
    redisServer: await requireRedis(),
    stores: ['main'],
    configuration: buildConfiguration(etcd.endpoints, { port: port!, inside }, made),
  });
  writeFileSync(path.join(system.folder, 'webhook.secret'), 'a secret of webhooks\n', { mode: 0o600 });
  const { signingKey, publicKey } = generateDefinitionKeyPair();
  writeFileSync(path.join(system.folder, 'signing.key'), signingKey, { mode: 0o600 });
  writeFileSync(path.join(system.folder, 'definitions.pub'), publicKey);
  const endpoints = [...etcd.endpoints, `http://127.0.0.1:${unusedPort!}`];
  const ownPorts = [system.redisServer.url, ...endpoints].map((address) => Number(new URL(address).port));
  const confinement = confineConnections([...ownPorts, inside.port], system.folder);
  const api = await system.run('embedded', {
    ETCD_KLOSET_STATE: path.join(system.folder, 'state'),
    NODE_OPTIONS: [confinement['NODE_OPTIONS'], ...nodeOptions].join(' '),
  });
  const url = `http://127.0.0.1:${port!}`;
  await fillLists({ apiUrl: url, apiKey: keys.admin });
  return {
    url,
    keys,
    system,
    etcd,
    api,
    endpoints,
    async stop() {
      await system.stop();
      await Promise.all([etcd.stop(), inside.stop()]);
    },
  };
}

function buildConfiguration(
  endpoints: readonly string[],
  { port, inside }: { readonly port: number; readonly inside: WebhookReceiver },
  keys: readonly { readonly name: string; readonly role: Role; hash: string }[],
): NonNullable<Parameters<typeof TestSystem.start>[0]['configuration']> {
  const cluster = { store: 'main', endpoints: [...endpoints], schedule: { cron: '0 3 29 2 *' } };
  return {
    clusters: Object.fromEntries(
      Object.entries(CLUSTERS).map(([name, team]) => [name, { ...cluster, labels: { team } }]),
    ),
    definitions: { signingKeyFile: 'signing.key', publicKeyFile: 'definitions.pub' },
    // The webhook has a private address without `allowPrivate`, so every event becomes a dead letter.
    webhooks: [{ name: 'inside', url: `http://127.0.0.1:${inside.port}/`, secretFile: 'webhook.secret' }],
    api: {
      listen: { host: '127.0.0.1', port },
      rateLimit: { requestsPerMinute: 1_000_000, unauthenticatedPerMinute: 1_000_000 },
      quotas: { writesPerDay: 1_000_000, clusters: 100_000 },
      keys: keys.map(({ name, role, hash }) => ({
        name,
        role,
        hash,
        ...(name === 'red' ? { clusters: { team: 'red' } } : {}),
      })),
    },
  };
}

async function fillLists(api: { readonly apiUrl: string; readonly apiKey: string }): Promise<void> {
  const names = Object.keys(CLUSTERS);
  for (const name of names) await backupThroughApi(api, name);
  for (const list of ['snapshots', 'webhooks/dead-letters']) {
    await pollUntil(
      async () => (await getJson<{ items: unknown[] }>(api, `/v1/${list}`)).items.length >= names.length,
      { intervalMs: 50 },
    );
  }
}
