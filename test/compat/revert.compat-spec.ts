import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findCommands } from '@etcd-kloset/cli/testing';
import { type JsonObject } from '@etcd-kloset/kubernetes';
import { type KubeApi, planRevert, writePlan } from '@etcd-kloset/revert';
import { connectToCluster } from '@etcd-kloset/revert/connect';
import { describeWith, EtcdCluster, provideTool, requireRedis, run } from '@etcd-kloset/testing';
import { buildAccidents } from './support/revert-accidents.ts';
import { buildAftermathRows } from './support/revert-aftermath.ts';
import { type ClusterState, requireRevertTools, RevertBed } from './support/revert-bed.ts';
import { expectSameObjects, startApi } from './support/revert-console.ts';
import { INCIDENTS, type Scene } from './support/revert-incidents.ts';
import { buildConfigMaps, buildDeployment, buildObject, buildSecret } from './support/revert-objects.ts';
import { VOLUME_INCIDENTS } from './support/revert-volumes.ts';
import { WORKLOAD_INCIDENTS } from './support/revert-workloads.ts';

await describeWith(
  Promise.all([
    requireRevertTools(),
    provideTool('dask-operator'),
    provideTool('cert-manager'),
    requireRedis(),
  ]),
  'revert',
  ([tools, operator, certManager, redis]) => {
    let bed: RevertBed;
    let system: Awaited<ReturnType<typeof startApi>>;
    /** When the first backup under the name `early` had ended. */
    let earlyBackupMs: number;

    beforeAll(async () => {
      bed = await RevertBed.start(tools);
      await bed.kubectl('create', buildSecret('bystander', 'first'));
      await (
        await bed.createNamespace('neighbour')
      )('create', ...buildConfigMaps(1));
      await bed.run('backup', '--cluster', 'early');
      earlyBackupMs = Date.now();
      system = await startApi(bed, redis);
    });
    afterAll(() => system.stop().finally(() => bed.stop()));

    const createNamespace = (namespace: string): Promise<RevertBed['kubectl']> =>
      bed.createNamespace(namespace);

    /** Another team creates, changes and deletes objects, with the same tools and at the same time. */
    async function workNextDoor(name: string): Promise<void> {
      const collection = '/api/v1/namespaces/neighbour/configmaps';
      await bed.kube.client.create(`${collection}?fieldManager=helm`, { metadata: { name } });
      await bed.kube.client.mergePatch(`${collection}/page-0?fieldManager=kubectl-patch`, { data: { name } });
      await bed.kube.client.delete(`${collection}/old-${name}`);
    }

    it.each(
      [
        ...INCIDENTS,
        ...buildAccidents(operator),
        ...VOLUME_INCIDENTS,
        ...WORKLOAD_INCIDENTS,
        ...buildAftermathRows(certManager),
      ].map((incident) => [incident.title, incident] as const),
    )('repairs %s', async (_, incident) => {
      const { namespace, found, hasChangeLog = true } = incident;
      let expected: ClusterState = {};
      let command: readonly string[] = [];
      const scene: Scene = {
        bed,
        namespace,
        kubectl: await createNamespace(namespace),
        command: () => command,
        async revert(exitCode, ...options) {
          const result = await bed.run(...command, '--yes', ...options);
          expect(`exit code ${result.code}\n${result.stderr}${result.stdout}`).toContain(
            `exit code ${exitCode}\n`,
          );
          return result;
        },
        expectField(object, fieldPath, value) {
          const parent = fieldPath
            .slice(0, -1)
            .reduce((fields, name) => fields[name] as typeof fields, expected[object]!);
          parent[fieldPath.at(-1)!] = value;
        },
        expected: () => expected,
      };
      await incident.deploy(scene);
      await bed.kube.client.create('/api/v1/namespaces/neighbour/configmaps', {
        metadata: { name: `old-${namespace}` },
      });
      await bed.startBackups({ follows: hasChangeLog });
      // The API server refuses to list a new kind until it has filled its cache.
      await bed.waitFor('all kinds are listed', async () => (expected = await bed.readState()));

      // An alert counts every deletion of its minute, which would change its text.
      await Promise.all([incident.mistake(scene), 'burst' in found && workNextDoor(namespace)]);
      await (incident.store?.(scene) ?? (hasChangeLog ? bed.waitUntilStored() : bed.backUp()));
      if ('burst' in found) {
        const { items } = await bed.kube.client.list('/api/v1/namespaces/neighbour/configmaps');
        Reflect.deleteProperty(expected, `configmaps neighbour/old-${namespace}`);
        for (const {
          metadata: { name },
          data,
        } of items.filter(({ metadata }) => [namespace, 'page-0'].includes(metadata.name)))
          expected[`configmaps neighbour/${name}`] = expect.objectContaining(
            data === undefined ? {} : { data },
          ) as ClusterState;
      }
      const data = { password: btoa(namespace) };
      await bed.kube.client.mergePatch('/api/v1/namespaces/default/secrets/bystander', { data });
      scene.expectField('secrets default/bystander', ['data'], data);
      if ('alert' in found) {
        const alerts = await bed.listAlerts();
        expect(alerts).toMatchObject([{ cause: expect.stringMatching(found.alert) as string }]);
        command = alerts[0]!.words;
      } else command = await bed.findBurstCommand(found.burst);

      await expectSameObjects(bed, system, command);
      await incident.repair(scene);
      await bed.stopFollower();
      await bed.waitForGarbageCollector();
      await bed.waitFor('all objects are as expected', async () => {
        const state = await bed.readState();
        for (const name of Object.keys({ ...state, ...expected }))
          expect({ [name]: state[name] }).toEqual({ [name]: expected[name] });
      });
      await incident.deployAgain(scene);
    });

    it('narrows a period by namespaces and labels, and writes only what RBAC allows', async () => {
      const kubectl = await createNamespace('tenant');
      const pages = ['a', 'b'].map((team) => buildObject('v1', 'ConfigMap', team, {}, { labels: { team } }));
      await kubectl('create', buildSecret('db', 'x', { labels: { team: 'a' } }), ...pages);
      await kubectl(
        'create role pages --verb get,list,create,update --resource configmaps,serviceaccounts,persistentvolumeclaims',
      );
      await kubectl('create rolebinding pages --role pages --serviceaccount tenant:default');
      const kubeconfig = await bed.writeKubeconfig('tenant', (await kubectl('create token default')).trim());
      await bed.startBackups();
      const since = new Date().toISOString();
      await kubectl('delete secret/db configmap/a configmap/b');
      await bed.waitUntilStored();
      const words = ['revert', '--since', since, '-n', 'tenant', '-n', 'default', '--kubeconfig', kubeconfig];
      expect(await bed.run(...words)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('--yes') as string,
      });
      expect(await bed.run(...words, '-l', 'team=c', '--yes')).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(
          /no change to the selected.*\n.*matches --namespace tenant,default --label/,
        ) as string,
      });
      expect(await bed.run(...words, '-l', 'team=a', '--yes')).toMatchObject({
        code: 5,
        stdout: expect.stringMatching(/Not restored:\n {2}secrets tenant\/db: .*forbidden.*\n$/) as string,
      });
      expect(await kubectl('get configmaps,secrets -l team -o name')).toBe('configmap/a\n');
      await bed.stopFollower();
    });

    it('waits until continuous backup has stored the rest of a mistake', async () => {
      const kubectl = await createNamespace('lagging');
      await kubectl('create', ...buildConfigMaps(3));
      await bed.startBackups();
      const since = new Date().toISOString();
      await kubectl('delete configmap page-0');
      await bed.waitUntilStored();
      bed.signalFollower('SIGSTOP');
      await kubectl('delete configmap page-1 page-2');
      const { process: child, result } = bed.start('revert', '--since', since, '-n', 'lagging', '--yes');
      child.stderr!.on('data', (text) => {
        if (String(text).includes('waiting until continuous backup')) bed.signalFollower('SIGCONT');
      });
      expect(await result).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('3 restored') as string,
      });
      await bed.stopFollower();
    });

    it('exits with 5 if the backup ends before the live revision, until the range is named', async () => {
      const kubectl = await createNamespace('behind');
      await kubectl('create', ...buildConfigMaps(2));
      await bed.startBackups({ follows: false });
      const since = new Date().toISOString();
      await kubectl('delete configmap page-0');
      await bed.backUp();
      await kubectl('delete configmap page-1');
      const { code, stdout } = await bed.run('revert', '--since', since, '-n', 'behind', '--yes');
      expect([code, stdout]).toEqual([
        5,
        expect.stringMatching(/1 restored[^]*the mistake may have gone on/),
      ]);
      const range = /give the range (\S+)/.exec(stdout)![1]!;
      expect(await bed.run('revert', range, '-n', 'behind', '--yes')).toMatchObject({ code: 0 });
    });

    it('keeps the changes after --until', async () => {
      const kubectl = await createNamespace('period');
      await kubectl('create', ...buildConfigMaps(2));
      await bed.startBackups();
      const since = new Date().toISOString();
      await kubectl('delete configmap page-0');
      await bed.waitUntilStored();
      const until = new Date().toISOString();
      await kubectl('delete configmap page-1');
      await bed.waitUntilStored();
      expect(
        await bed.run('revert', '--since', since, '--until', until, '-n', 'period', '--yes'),
      ).toMatchObject({
        code: 0,
        stderr: expect.stringMatching(/\nNext: check that the application works\.\n$/) as string,
      });
      expect(await kubectl('get configmap page-0 page-1 --ignore-not-found -o name')).toBe(
        'configmap/page-0\n',
      );
      await bed.stopFollower();
    });

    it("reverts only one author's writes with --by, and undoes only its own writes", async () => {
      const kubectl = await createNamespace('overlap');
      const buildEmpty = (name: string): object => buildObject('v1', 'ConfigMap', name);
      await kubectl('create', ...['a', 'b', 'c', 'd'].map(buildEmpty), ...buildConfigMaps(1));
      await bed.startBackups();
      const from = await bed.readRevision();
      await kubectl('delete configmap a b');
      await kubectl('label configmap page-0 team=x');
      await kubectl('delete configmap c d');
      const selection = ['revert', `${from}..${await bed.readRevision()}`, '--by'];
      await bed.waitUntilStored();
      const readLabel = (): Promise<string> =>
        kubectl('get configmap page-0 -o jsonpath={.metadata.labels.team}');
      const revert = async (words: readonly string[]): Promise<readonly string[]> => {
        const result = await bed.run(...words, '--yes');
        expect(result).toMatchObject({ code: 0 });
        return findCommands(result.stdout)[0]!.words;
      };
      const undoRestore = await revert([...selection, 'deletions']);
      expect(await readLabel()).toBe('x');
      const revision = await kubectl('create -o jsonpath={.metadata.resourceVersion}', buildEmpty('other'));
      await bed.waitUntilStored();

      // The longer range stands for another client's writes during the revert.
      await revert(undoRestore.map((word) => word.replace(/\.\.\d+$/, `..${revision}`)));
      expect(await kubectl('get configmap a b c d other --ignore-not-found -o name')).toBe(
        'configmap/other\n',
      );

      // Kubernetes records no manager for a write that only removes a field.
      const undoRemoval = await revert([...selection, 'kubectl-label']);
      expect(await readLabel()).toBe('');
      await bed.waitUntilStored();
      await revert(undoRemoval);
      expect(await readLabel()).toBe('x');
      await bed.stopFollower();
    });

    it('refuses --yes for a period that begins long before --since', async () => {
      await sleep(Math.max(0, earlyBackupMs + 61_000 - Date.now()));
      const since = new Date().toISOString();
      await createNamespace('late');
      await bed.run('backup', '--cluster', 'early');
      expect(await bed.run('revert', '--since', since, '--cluster', 'early', '--yes')).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(/much earlier than --since[^]*give the range \d+\.\.\d+/) as string,
      });
    });

    it('does not blame permissions for a range from before the cluster existed', async () => {
      // The API server's first write differs from run to run, but is never a Secret.
      expect(
        await bed.run('revert', '1..2', '--cluster', 'early', '--kind', 'secrets', '--dry-run'),
      ).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('no change to the selected objects after revision 1') as string,
      });
    });

    it('refuses the backup of another cluster', async () => {
      const other = await EtcdCluster.start();
      try {
        const client = await other.createClient();
        const namespace = buildObject('v1', 'Namespace', 'kube-system', {}, { uid: 'another' });
        const revision = Number(
          await client.put('/registry/namespaces/kube-system', JSON.stringify(namespace)),
        );
        await client.put('/registry/configmaps/default/page-0', JSON.stringify(buildConfigMaps(1)[0]));
        await client.delete('/registry/configmaps/default/page-0');
        expect(
          await bed.run('backup', '--cluster', 'other', '--endpoints', other.endpoints[0]!),
        ).toMatchObject({ code: 0 });
        expect(
          await bed.run('revert', `${revision + 1}..${revision + 2}`, '--cluster', 'other', '--yes'),
        ).toMatchObject({
          code: 1,
          stderr: expect.stringContaining('is not the cluster of this backup') as string,
        });
      } finally {
        await other.stop();
      }
    });

    describe('while writing', () => {
      const signal = new AbortController().signal;
      const options = { overwriteConflicts: false, deleteCreated: false, recreate: [], revisionBefore: 1 };
      let api: KubeApi;
      beforeAll(
        () =>
          void (api = connectToCluster({
            kubeconfig: bed.kube.kubeconfig,
            context: undefined,
            environment: {},
            signal,
          })),
      );
      afterAll(() => api.close());

      /** Makes a mistake with the Deployment `web`, and returns a function that plans its revert. */
      async function prepare(namespace: string, type: 'changed' | 'deleted', mistake: string) {
        const kubectl = await createNamespace(namespace);
        await kubectl('apply --server-side', buildDeployment('web', 1, 2));
        const read = (): Promise<JsonObject> =>
          api.request('GET', `/apis/apps/v1/namespaces/${namespace}/deployments/web`);
        const before = await read();
        await kubectl(mistake);
        const place = { prefix: '/registry/', resource: 'deployments', namespace, name: 'web' };
        const change = {
          key: 'web',
          place,
          type,
          before,
          after: type === 'changed' ? await read() : undefined,
          unknownFields: [],
        };
        return {
          kubectl,
          plan: () => planRevert(api, { changes: [change], unreadable: [], routineCount: 0 }, options),
        };
      }
      const write = (plan: Parameters<typeof writePlan>[1], through = api) =>
        writePlan(through, plan, { waitMs: 0, note: () => undefined, signal });

      it('leaves a field alone that has changed since the plan, but not because another field has', async () => {
        const { kubectl, plan } = await prepare('race', 'changed', 'scale deployment web --replicas 0');
        const confirmed = await plan();
        await kubectl('scale deployment web --replicas 7');
        expect([...(await write(confirmed)).problems.values()]).toEqual([
          new Set([expect.stringContaining('after the plan')]),
        ]);
        expect(await kubectl('get deployment web -o jsonpath={.spec.replicas}')).toBe('7');
        await kubectl(
          'patch deployment web -p {"metadata":{"labels":{"later":"kept"}},"spec":{"replicas":0}}',
        );
        expect((await write(confirmed)).problems.size).toBe(0);
        expect(
          await kubectl('get deployment web -o jsonpath={.spec.replicas},{.metadata.labels.later}'),
        ).toBe('2,kept');
      });

      it.each([
        ['deleted', 'delete deployment web', 'created'],
        ['changed', 'scale deployment web --replicas 0', 'changed'],
      ] as const)(
        'recognises its own write to a %s object if the request is repeated',
        async (type, mistake, written) => {
          const { plan } = await prepare(`repeated-${type}`, type, mistake);
          const repeating: KubeApi = {
            ...api,
            async request(method, requestPath, body) {
              if (requestPath.endsWith('=etcd-kloset-revert')) await api.request(method, requestPath, body);
              return api.request(method, requestPath, body);
            },
          };
          const { problems, differences, writes } = await write(await plan(), repeating);
          expect([...problems.values(), ...differences.values()]).toEqual([]);
          expect(writes?.changes).toMatchObject([{ type: written }]);
          expect((await plan()).steps).toMatchObject([{ action: 'none', problems: [] }]);
        },
      );

      it('reports a field that a controller overwrites shortly after the writes', async () => {
        const { plan } = await prepare('overwritten', 'changed', 'scale deployment web --replicas 0');
        let overwrite: Promise<unknown> | undefined;
        const contested: KubeApi = {
          ...api,
          async request(method, requestPath, body) {
            const answer = await api.request(method, requestPath, body);
            if (requestPath.endsWith('=etcd-kloset'))
              overwrite = sleep(500).then(() =>
                bed.kube.client.mergePatch(requestPath.split('?')[0]!, { spec: { replicas: 0 } }),
              );
            return answer;
          },
        };
        const { differences } = await write(await plan(), contested);
        await overwrite;
        expect([...differences.values()]).toEqual([expect.stringContaining('spec.replicas')]);
      });

      it('finishes an object that an interrupted run has created', async () => {
        const { kubectl, plan } = await prepare('halted', 'deleted', 'delete deployment web');
        const interrupted: KubeApi = {
          ...api,
          request: (method, ...rest) =>
            method === 'PUT' ? Promise.reject(new Error('killed')) : api.request(method, ...rest),
        };
        await expect(write(await plan(), interrupted)).rejects.toThrow('killed');
        await expect(kubectl('apply --server-side', buildDeployment('web', 2, 2))).rejects.toThrow(
          'conflict',
        );
        expect((await write(await plan())).written.size).toBe(1);
        expect((await plan()).steps).toMatchObject([{ action: 'none', problems: [] }]);
        await kubectl('apply --server-side', buildDeployment('web', 2, 2));
      });
    });

    it('is not needed for an export to keep its field managers', async () => {
      const kubectl = await createNamespace('moved');
      await kubectl('apply --server-side', buildDeployment('api', 1, 1));
      await kubectl('apply', buildDeployment('scaled', 1));
      await kubectl('scale deployment scaled --replicas 4');
      await bed.startBackups({ follows: false });
      await kubectl('delete deployments --all');
      const { stdout } = await bed.run(
        'export',
        'latest',
        '-n',
        'moved',
        '--kind',
        'deploy',
        '-o',
        path.join(bed.folder, 'moved'),
      );
      await run('sh', ['-ec', stdout.split('then run:\n')[1]!], { env: bed.toolEnvironment });
      await kubectl('apply --server-side', buildDeployment('api', 2, 2));
      expect(await kubectl('apply', buildDeployment('scaled', 1))).toContain('unchanged');
      expect(await kubectl('get deployment scaled -o jsonpath={.spec.replicas}')).toBe('4');
    });
  },
);
