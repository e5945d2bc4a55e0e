/* The API of release 0.7.0 stores three definitions, and this version takes them over. Each test continues the one before. */
import { createHmac, createPrivateKey } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { bodyOf, type components, type KlosetClient } from '@etcd-kloset/client';
import { clusterByName, listClusterConfigNumbers, readClusterDefinition } from '@etcd-kloset/kloset';
import { newApiKey } from '@etcd-kloset/platform';
import { EtcdCluster, needs, requireRedis, run, temporaryFolder } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { parse, stringify } from 'yaml';
import { runCommand, runJson } from '../e2e/support/command.ts';
import { eventually } from '../e2e/support/eventually.ts';
import { JoinJob, readJoinVariables } from '../e2e/support/hosts/join-job.ts';
import { generateServiceAccountKey, KubeadmHost } from '../e2e/support/hosts/kubeadm-host.ts';
import { openAsOwner } from '../e2e/support/open-as-owner.ts';
import { backupThroughApi, callApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { storeArguments } from '../e2e/support/services/test-store.ts';
import { TestSystem } from '../e2e/support/services/test-system.ts';
import { buildEarlierRelease, EARLIER_NODE, PREVIOUS_RELEASE } from './support/earlier-release.ts';

const CLUSTERS = ['direct', 'forwarded', 'by-hand'];
const STORES = ['main', 'offsite'];
const WORKERS = ['snapshot-worker', 'chunk-worker', 'storage-writer'] as const;
const API_SERVER = 'https://127.0.0.1:1';

const release = await buildEarlierRelease(PREVIOUS_RELEASE);
const suite = needs({ description: 'the full Git history', isMet: release !== undefined }).describe;
const folder = temporaryFolder();
const at = (name: string): string => path.join(folder, name);
const directKey = newApiKey('direct');
const forwardingKey = newApiKey('forwarding');
const serviceAccountKey = generateServiceAccountKey();

suite('clusters that release 0.7.0 has joined or port-forwarded', () => {
  let etcd: EtcdCluster;
  let system: TestSystem;
  let api: KlosetClient;
  let host: KubeadmHost;
  const oldSnapshots = new Map<string, string>();

  const paramsOf = (cluster: string): { path: { cluster: string } } => ({ path: { cluster } });
  const readCluster = (cluster: string): Promise<components['schemas']['Cluster']> =>
    bodyOf(api.GET('/v1/clusters/{cluster}', { params: paramsOf(cluster) }));

  function configureJoinKeys(direct: object, forwarding: object): void {
    const settings = { store: 'main', image: 'etcd-kloset', schedule: { cron: '0 0 1 1 *' } };
    const config = parse(readFileSync(system.configFile, 'utf8')) as { api: { joinKeys?: object[] } };
    config.api.joinKeys = [
      { ...settings, name: 'direct', hash: directKey.hash, ...direct },
      { ...settings, name: 'forwarding', hash: forwardingKey.hash, ...forwarding },
    ];
    writeFileSync(system.configFile, stringify(config));
  }

  const runOldProgram = (...words: string[]): ReturnType<typeof run> =>
    run(EARLIER_NODE, [path.join(release!, 'apps/cli/src/main.ts'), ...words], {
      env: { ...process.env, ETCD_KLOSET_API_KEY: directKey.token, XDG_STATE_HOME: at('state') },
    });
  const runOldJob = (): ReturnType<typeof run> =>
    runOldProgram('join', '--api', system.apiUrl, '--host-root', host.root, '--cluster', 'direct');

  async function put(route: string, key: string, body: object): Promise<void> {
    const response = await fetch(system.apiUrl + route, {
      method: 'PUT',
      headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(await response.text());
  }

  /** The old job would need a Kubernetes API server for its token, so the test sends the job's request. */
  async function registerPortForwardedClusters(): Promise<void> {
    const { name, endpoint } = etcd.members[0]!;
    const { cert, key } = etcd.clientCertificate!;
    const read = (file: string): string => readFileSync(file, 'utf8');
    const credentials = { ca: read(etcd.certificates!.ca), cert: read(cert), key: read(key) };
    const keyBytes = createPrivateKey(serviceAccountKey).export({ type: 'pkcs8', format: 'der' });
    await put('/v1/join/clusters/forwarded', forwardingKey.token, {
      secret: createHmac('sha256', keyBytes).update('etcd-kloset join v1 forwarded').digest('hex'),
      etcdClusterId: (await readCluster('direct')).join!.etcdClusterId,
      members: [{ name, endpoint }],
      member: name,
      digest: 'first',
      credentials,
      apiServer: { url: API_SERVER, ca: credentials.ca, token: 'token', renewAt: '2100-01-01T00:00:00Z' },
    });
    await put('/v1/clusters/by-hand', system.apiKey, {
      store: 'main',
      endpoints: [endpoint],
      schedule: { cron: '0 0 1 1 *' },
      portForward: { server: API_SERVER, pods: [{ endpoint, namespace: 'kube-system', name: 'etcd-cp1' }] },
      credentials: { ...credentials, apiServerCa: credentials.ca, apiServerToken: 'token' },
    });
  }

  /** Returns the credentials that any version of a cluster's definition has in a store. */
  async function listStoredCredentials(storeName: string, name: string): Promise<string[]> {
    const { store, ring } = await openAsOwner(system.stores[storeName]!);
    const cluster = clusterByName(store, ring, name);
    const fields = new Set<string>();
    for (const id of await listClusterConfigNumbers(cluster)) {
      const envelope = (await readClusterDefinition(cluster, Number(id) + 1))?.definition;
      const { storedSecrets } = JSON.parse((envelope as { text?: string } | undefined)?.text ?? '{}') as {
        storedSecrets?: { credentials: { fields: string[] } };
      };
      for (const field of storedSecrets?.credentials.fields ?? []) fields.add(field);
    }
    await store.storage.close();
    return [...fields];
  }

  beforeAll(async () => {
    await runJson(['services', 'signing-key', '--output', at('signing.key')]);
    writeFileSync(at('credentials.key'), 'c'.repeat(32), { mode: 0o600 });
    const maintenanceKeyFile = at('maintenance.key');
    [etcd, system] = await Promise.all([
      EtcdCluster.start({ tls: 'mutual' }),
      TestSystem.start({
        redisServer: await requireRedis(),
        stores: STORES,
        places: {
          main: { url: at('main'), configuration: { maintenanceKeyFile, replicateTo: ['offsite'] } },
          offsite: { url: at('offsite'), like: 'main', configuration: { maintenanceKeyFile } },
        },
        configuration: {
          api: { publicUrl: 'https://backups.example.net' },
          definitions: {
            signingKeyFile: at('signing.key'),
            publicKeyFile: at('signing.key.pub'),
            credentialsKeyFile: at('credentials.key'),
          },
        },
      }),
    ]);
    const main = storeArguments(system.stores['main']!);
    await runJson(['keys', 'maintenance', ...main, '--output', maintenanceKeyFile]);
    await etcd.etcdctl(['put', 'order', 'paid']);
    host = new KubeadmHost(at('host'), { etcd, member: etcd.members[0]!, serviceAccountKey });
    api = clientOf(system);

    const allowedEndpoints = ['127.0.0.1'];
    configureJoinKeys({ allowedEndpoints }, { allowedEndpoints, portForward: true });
    const oldApi = await system.run('api', {}, release);
    await runOldJob();
    await registerPortForwardedClusters();
    expect(await oldApi.stop()).toBe(0);
    const { cert, key } = etcd.clientCertificate!;
    for (const cluster of CLUSTERS) {
      const { stdout } = await runOldProgram(
        ...['backup', ...main, '--cluster', cluster, '--endpoints', etcd.endpoints.join(), '--json'],
        ...['--cacert', etcd.certificates!.ca, '--cert', cert, '--key', key],
      );
      oldSnapshots.set(cluster, (JSON.parse(stdout) as { snapshot: string }).snapshot);
    }

    configureJoinKeys({}, {});
    await system.runAll(['api', 'store-keeper', ...WORKERS]);
  });
  afterAll(async () => {
    await JoinJob.stopAll();
    await Promise.all([system.stop(), etcd.stop()]);
  });

  it('are listed with their credentials', async () => {
    const { items } = await bodyOf(api.GET('/v1/clusters'));
    expect(items.map(({ name }) => name)).toEqual(CLUSTERS.toSorted());
    for (const cluster of CLUSTERS) expect(await listStoredCredentials('main', cluster)).toContain('key');
  });

  it.each(CLUSTERS)('can be patched, paused, and saved as the console does: %s', async (cluster) => {
    const params = paramsOf(cluster);
    const before = await readCluster(cluster);
    await bodyOf(api.PATCH('/v1/clusters/{cluster}', { params, body: { labels: { team: 'red' } } }));
    await bodyOf(api.POST('/v1/clusters/{cluster}/schedule/pause', { params }));
    const { status: _, ...fields } = await readCluster(cluster);
    await put(`/v1/clusters/${cluster}`, system.apiKey, {
      ...fields,
      credentials: {},
      objectiveSeconds: 7200,
    });
    const after = await readCluster(cluster);
    expect(after).toMatchObject({
      labels: { team: 'red' },
      schedule: { paused: true },
      objectiveSeconds: 7200,
    });
    expect([after.join, after.portForward]).toEqual([before.join, before.portForward]);
  });

  it('are still backed up if they were reached directly', async () => {
    expect(await backupThroughApi(system, 'direct')).toMatchObject({ proof: 'proven' });
    await expect(backupThroughApi(system, 'forwarded')).rejects.toThrow(/join\.outdated|portForward/);
  });

  it("tell the old job's operator to apply the new manifest", async () => {
    await expect(runOldJob()).rejects.toThrow(/Fetch the manifest of the join job again/);
  });

  it.each(CLUSTERS)('keep their settings and their history when the new job joins: %s', async (cluster) => {
    const variables = await readJoinVariables(system.apiUrl, forwardingKey.token);
    const job = new JoinJob(host, variables, cluster);
    if (cluster === 'by-hand') {
      const [, id] = await pollUntil(() => /"id":"(\w+)"/.exec(job.log) ?? undefined);
      await bodyOf(
        api.PATCH('/v1/clusters/{cluster}', { params: paramsOf(cluster), body: { join: { id: id! } } }),
      );
    }
    await job.completeRound();
    const joined = await readCluster(cluster);
    expect(joined).toMatchObject({
      labels: { team: 'red' },
      objectiveSeconds: 7200,
      storedCredentials: { fields: ['tunnelKey'] },
    });
    expect(joined.portForward).toBeUndefined();
    await etcd.etcdctl(['put', 'order', `shipped to ${cluster}`]);
    const { snapshot, proof } = await backupThroughApi(system, cluster);
    expect(proof).toBe('proven');
    const inStore = [...storeArguments(system.stores['main']!), '--cluster', cluster];
    const readOrder = async (id: string): Promise<string> =>
      (await runCommand(['get', id, 'order', ...inStore])).stdout.trim();
    expect(await readOrder(oldSnapshots.get(cluster)!)).toBe('paid');
    expect(await readOrder(snapshot)).toBe(`shipped to ${cluster}`);
  });

  it.each(STORES)('leave no etcd credential after a prune, and no damage: %s', async (store) => {
    await eventually('the old definitions are deleted', 180_000, async () => {
      await callApi(system, 'POST', `/v1/stores/${store}/maintenance/prune`);
      const fields = await Promise.all(CLUSTERS.map((cluster) => listStoredCredentials(store, cluster)));
      return fields.every((each) => each.join() === 'tunnelKey') ? undefined : JSON.stringify(fields);
    });
    expect(await runJson(['check', ...storeArguments(system.stores[store]!)])).toMatchObject({ sound: true });
  });

  it('are backed up after that', async () => {
    for (const cluster of CLUSTERS)
      expect(await backupThroughApi(system, cluster)).toMatchObject({ proof: 'proven' });
  });

  it('show their join id and their jobs when they are signed with another key', async () => {
    await runJson(['services', 'signing-key', '--output', at('other.key')]);
    const { stderr } = await runCommand([
      ...['services', 'sign', ...storeArguments(system.stores['main']!)],
      ...['--signing-key-file', at('other.key')],
    ]);
    const { id, hosts } = (await readCluster('direct')).join!;
    expect(stderr).toContain(id);
    expect(stderr).toContain(`${hosts![0]!.endpoint}, with the key ${hosts![0]!.key}`);
  });
});
