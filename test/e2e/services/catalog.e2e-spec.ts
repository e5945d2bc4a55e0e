import { readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { type components } from '@etcd-kloset/client';
import { buildTargetStatus } from '@etcd-kloset/controller';
import {
  clusterByName,
  openCredentialFile,
  openStore,
  putRetraction,
  readSummary,
} from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { BackedUpCluster } from '../support/backed-up-cluster.ts';
import { runCommand } from '../support/command.ts';
import { eventually } from '../support/eventually.ts';
import { callApi, getJson } from '../support/services/api-calls.ts';
import { TestSystem } from '../support/services/test-system.ts';
import { markForgotten, misdateLatest, storeWithRevokedKey } from '../support/misplaced-snapshots.ts';

type ClusterView = components['schemas']['Cluster'];

interface Scenario {
  /**
   * Sets up the scenario on a registered cluster that has one verified snapshot. Returns the snapshot that
   * `latest` must resolve to, or that its refusal must offer.
   */
  readonly arrange: (cluster: BackedUpCluster, first: string) => Promise<string | undefined>;
  /** The first health problem, and the reason that the controller gives for it. */
  readonly problem?: readonly [code: string, reason: string];
  /** The code with which a restore of `latest` is refused. */
  readonly refusal?: string;
}

async function writeAndBackUp(cluster: BackedUpCluster): Promise<string> {
  await cluster.client.put('k', 'newer');
  return cluster.backUp();
}

/** Replaces the cluster by an empty one with the same name and the same etcd cluster id. */
async function recreate(cluster: BackedUpCluster): Promise<void> {
  const member = cluster.etcd.members[0]!;
  await member.kill();
  await member.removeData();
  await member.start({ extraFlags: ['--initial-cluster', `${member.name}=${member.peerUrl}`] });
  cluster.client = await cluster.etcd.createClient();
}

async function listChunks({ store }: BackedUpCluster): Promise<string[]> {
  const files = await readdir(store.folder, { recursive: true, withFileTypes: true });
  return files
    .filter((each) => each.isFile() && each.parentPath.includes('chunks'))
    .map((each) => path.join(each.parentPath, each.name));
}

const SCENARIOS: Record<string, Scenario> = {
  healthy: { arrange: writeAndBackUp },
  'ambiguous-name': {
    async arrange({ name, store }) {
      const other = await BackedUpCluster.start(name, store);
      try {
        await expect(writeAndBackUp(other)).rejects.toThrow('backup.after-data-loss');
      } finally {
        await other.stop();
      }
      return undefined;
    },
    problem: ['name.ambiguous', 'AmbiguousName'],
    refusal: 'snapshot.ambiguous',
  },
  'recreated-cluster': {
    async arrange(cluster) {
      await recreate(cluster);
      await expect(writeAndBackUp(cluster)).rejects.toThrow('backup.after-data-loss');
      return undefined;
    },
    problem: ['etcd.data-lost', 'EtcdDataLost'],
    refusal: 'snapshot.ambiguous',
  },
  forgotten: {
    async arrange(cluster, first) {
      await markForgotten(cluster, await writeAndBackUp(cluster));
      return first;
    },
  },
  incomplete: {
    async arrange(cluster, first) {
      const before = await listChunks(cluster);
      await writeAndBackUp(cluster);
      for (const file of await listChunks(cluster)) if (!before.includes(file)) await rm(file);
      await cluster.run('repair', '--yes', '--no-cache');
      return first;
    },
    problem: ['backup.incomplete', 'BackupIncomplete'],
    refusal: 'moment.doubtful',
  },
  'replaced-key': {
    async arrange(cluster, first) {
      await storeWithRevokedKey(cluster, first);
      return first;
    },
    problem: ['backup.revoked-key', 'RevokedKeyInUse'],
  },
  'future-date': { arrange: misdateLatest, problem: ['backup.in-the-future', 'BackupInTheFuture'] },
  rollback: {
    async arrange(cluster) {
      const file = await cluster.saveWithEtcdctl();
      await writeAndBackUp(cluster);
      await writeAndBackUp(cluster);
      await cluster.rollBack(file);
      // No restore was recorded, so the rollback needs a confirmation.
      await cluster.backUpAndConfirm();
      return writeAndBackUp(cluster);
    },
  },
  gap: {
    async arrange({ name, store: { folder, writerKeyFile } }, first) {
      const storage = await openStorage(folder);
      const store = await openStore(storage);
      const cluster = clusterByName(
        store,
        await openCredentialFile(store, writerKeyFile, 'writer', () => undefined),
        name,
      );
      const { etcd, revision } = await readSummary(cluster, first);
      await putRetraction(cluster, { etcdCluster: etcd.clusterId!, timeline: etcd.timeline }, [
        revision,
        revision + 5,
      ]);
      await storage.close();
      return first;
    },
    problem: ['change-log.unusable', 'ChangeLogUnusable'],
    refusal: 'moment.doubtful',
  },
};

await describeWith(requireRedis(), 'the CLI, the API and the controller', (redisServer) => {
  const clusters = new Map<string, BackedUpCluster>();
  const expectedLatest = new Map<string, string | undefined>();
  let system: TestSystem;

  const register = ({ name, etcd }: BackedUpCluster, as = name): Promise<Response> =>
    callApi(system, 'POST', '/v1/clusters', {
      body: { name: as, store: name, endpoints: etcd.endpoints, objectiveSeconds: 3600 },
    });

  beforeAll(async () => {
    const names = Object.keys(SCENARIOS);
    system = await TestSystem.start({
      redisServer,
      stores: names,
      configuration: { api: { storeScan: '10s' }, limits: { stagingBytes: '512MiB' } },
    });
    for (const name of names) clusters.set(name, await BackedUpCluster.start(name, system.stores[name]));
    const api = await system.run('api');
    for (const cluster of clusters.values()) await register(cluster);
    await api.kill();
    for (const [name, cluster] of clusters) {
      await cluster.client.put('k', name);
      expectedLatest.set(name, await SCENARIOS[name]!.arrange(cluster, await cluster.backUp()));
    }
    // The killed process would keep the lease for scanning the stores for a minute.
    const leases = await system.redis.client.keys('*looks/*');
    if (leases.length > 0) await system.redis.client.del(leases);
    await system.run('api');
  }, 600_000);
  afterAll(async () => {
    await Promise.all([...clusters.values()].map((cluster) => cluster.stop()));
    await system.stop();
  });

  async function expectFromApiAndController(
    name: string,
    problem: Scenario['problem'],
    status = problem === undefined ? 'healthy' : 'unhealthy',
  ): Promise<void> {
    let view!: ClusterView;
    await eventually(`the API assesses ${name}`, 60_000, async () => {
      view = await getJson<ClusterView>(system, `/v1/clusters/${name}`);
      const { health } = view.status;
      const isExpected =
        health.status === status && (status === 'starting' || health.problems[0]?.code === problem?.[0]);
      return isExpected ? undefined : JSON.stringify(view.status);
    });
    const target = { metadata: { name, uid: 'uid', generation: 1 }, spec: {} } as Parameters<
      typeof buildTargetStatus
    >[0];
    const firstBackup = { snapshot: 'first', targetUid: 'uid' };
    const { conditions } = buildTargetStatus(target, {
      cluster: name,
      view,
      firstBackup,
      probe: undefined,
      problem: undefined,
      missing: [],
    });
    expect(conditions).toContainEqual(
      expect.objectContaining({
        type: 'Protected',
        status: problem === undefined ? 'True' : 'False',
        reason: problem?.[1] ?? 'Proven',
      }),
    );
  }

  it.each(Object.entries(SCENARIOS))(
    'agree on health and on `latest`: %s',
    async (name, { problem, refusal }) => {
      const cluster = clusters.get(name)!;
      const status = await cluster.run('status', '--max-age', '1h', '--json');
      const [{ health, newest }] = (
        JSON.parse(status.stdout) as {
          clusters: [{ health: ClusterView['status']['health']; newest: { snapshot: string } }];
        }
      ).clusters;
      expect([status.code, health.problems[0]?.code]).toEqual([problem === undefined ? 0 : 1, problem?.[0]]);
      await expectFromApiAndController(name, problem);
      await eventually('the API shows the same newest snapshot', 60_000, async () => {
        const { id } = (await getJson<ClusterView>(system, `/v1/clusters/${name}`)).status.newest!;
        return id === newest.snapshot ? undefined : id;
      });

      const restored = await cluster.run('restore', 'latest', '--output', cluster.newFile(), '--json');
      const recovery = await fetch(`${system.apiUrl}/v1/snapshots/latest/recovery?cluster=${name}`, {
        headers: { authorization: `Bearer ${system.apiKey}` },
      });
      const snapshot = expectedLatest.get(name);
      for (const answer of [restored.stdout + restored.stderr, await recovery.text()]) {
        expect(answer).toContain(refusal === undefined ? `"snapshot":"${snapshot!}"` : `"code":"${refusal}"`);
        if (snapshot !== undefined) expect(answer).toContain(snapshot);
      }
    },
  );

  it('do not count the snapshots of a deleted cluster for a new one of the same name', async () => {
    const cluster = clusters.get('rollback')!;
    await fetch(`${system.apiUrl}/v1/clusters/rollback`, {
      method: 'DELETE',
      headers: { authorization: `Bearer ${system.apiKey}` },
    });
    await register(cluster);
    await expectFromApiAndController('rollback', ['backup.predates-cluster', 'NoProvenBackup'], 'starting');
    await cluster.backUp();
    await expectFromApiAndController('rollback', undefined);
  });

  it('agree that a cluster is not healthy while its store is down', async () => {
    const { folder, writerKeyFile } = system.stores['healthy']!;
    await rename(folder, `${folder}-moved`);
    expect((await runCommand(['status', '--store', folder, '--key-file', writerKeyFile])).code).toBe(1);
    await expectFromApiAndController('healthy', ['store.unavailable', 'StoreUnavailable']);
  });
});
