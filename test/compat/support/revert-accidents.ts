/* More rows for the table of incidents: accidents in which one action has many parts, or the backup lags behind. */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findCommands } from '@etcd-kloset/cli/testing';
import { type provideTool, run, ServerProcess } from '@etcd-kloset/testing';
import { type Incident, type Scene } from './revert-incidents.ts';
import {
  buildConfigMaps,
  buildDefinition,
  buildDeployment,
  buildObject,
  buildSecret,
  buildService,
  buildWebhook,
} from './revert-objects.ts';

const RBAC = 'rbac.authorization.k8s.io/v1';

function buildHelmRows(version: 3 | 4): Incident[] {
  const [values, teams] = [`values-${version}`, `teams-${version}`];
  const buildProduction = (tag: number): object[] => [
    buildDeployment('web', tag),
    buildDeployment('redis', 1),
    buildService('web', { type: 'LoadBalancer' }),
    buildObject('v1', 'ServiceAccount', 'web'),
    buildObject(RBAC, 'ClusterRole', values),
  ];
  return [
    {
      title: `an upgrade with Helm ${version} that lost its values, and with them objects and node ports`,
      namespace: values,
      found: { burst: new RegExp(`${values} +helm +deployment web changed, and 6 more$`, 'im') },
      deploy: ({ bed }) => bed.helmUpgrade(values, buildProduction(1), { version }),
      mistake: ({ bed }) =>
        bed.helmUpgrade(values, [buildDeployment('web', 2), buildService('web', { type: 'ClusterIP' })], {
          version,
        }),
      repair: ({ revert }) => revert(0),
      async deployAgain({ bed }) {
        await bed.helmUpgrade(values, buildProduction(2), { version });
        expect(await bed.helm(`status web -n ${values}`, version)).toMatch(/STATUS: deployed\nREVISION: 2/);
      },
    },
    {
      title: `a bad image from Helm ${version}, while another team installs a release in the same namespace`,
      namespace: teams,
      found: { burst: new RegExp(`${teams} +helm +deployment web changed, and 2 more$`, 'im') },
      deploy: ({ bed }) => bed.helmUpgrade(teams, [buildDeployment('web', 1)], { version }),
      mistake: ({ bed }) =>
        Promise.all([
          bed.helmUpgrade(teams, [buildDeployment('web', 666)], { version }),
          bed.helmUpgrade(teams, [buildDeployment('pay', 1)], { version, release: 'pay' }),
        ]),
      async repair({ bed, revert, expected }) {
        const others = Object.entries(await bed.readState()).filter(
          ([name]) => name.includes(` ${teams}/`) && /[/.]pay\b/.test(name),
        );
        expect(others).toHaveLength(2);
        Object.assign(expected(), Object.fromEntries(others));
        await revert(0);
      },
      deployAgain: ({ bed }) => bed.helmUpgrade(teams, [buildDeployment('web', 2)], { version }),
    },
  ];
}

function buildSyncedObjects(app: string, subjects: readonly string[], env: readonly object[]): object[] {
  const template = {
    metadata: { labels: { app } },
    spec: { containers: [{ name: 'main', image: 'example.test/app:1', env }] },
  };
  return [
    buildObject('apps/v1', 'Deployment', 'web', { spec: { selector: { matchLabels: { app } }, template } }),
    buildService('web'),
    buildSecret('db', app),
    buildObject(RBAC, 'RoleBinding', 'viewers', {
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'view' },
      subjects: subjects.map((name) => ({ kind: 'Group', name })),
    }),
  ];
}

function buildPoolDefinition(...fields: readonly string[]): object {
  const properties = Object.fromEntries(fields.map((name) => [name, { type: 'string' }]));
  const schema = { type: 'object', properties: { spec: { type: 'object', properties } } };
  return buildDefinition('pools', 'Pool', schema);
}

const POOL = buildObject('example.com/v1', 'Pool', 'main', { spec: { size: 'small', auth: 'required' } });
const COREFILE = `.:53 {\n${'    # A long comment.\n'.repeat(10)}    forward corp.example 10.0.0.2\n}\n`;
const buildCorefile = (Corefile: string): object =>
  buildObject('v1', 'ConfigMap', 'coredns', { data: { Corefile } });
const nothing = (): Promise<void> => Promise.resolve();

/** An alert counts by the minute, so deletions that must share an alert begin in the first half of one. */
export function waitForRoomInMinute(): Promise<void> {
  const elapsedMs = Date.now() % 60_000;
  return sleep(elapsedMs < 30_000 ? 0 : 60_000 - elapsedMs);
}

const ACCIDENTS: readonly Incident[] = [
  {
    title: 'a forced replacement with a new selector, variable, address and subject',
    namespace: 'forced',
    found: { burst: /forced +kubectl-replace +deployment web replaced, and 3 more$/m },
    deploy: ({ kubectl }) => kubectl('apply', ...buildSyncedObjects('old', ['staff'], [])),
    mistake: ({ kubectl }) =>
      kubectl(
        'replace --force',
        ...buildSyncedObjects('new', ['staff', 'guests'], [{ name: 'DEBUG', value: 'hunter2' }]),
      ),
    async repair({ kubectl, revert, expectField }) {
      await kubectl('label deployment web later=kept');
      expectField('deployments forced/web', ['metadata', 'labels'], { later: 'kept' });
      const { stdout } = await revert(0, '--dry-run', '--diff');
      expect(stdout).toContain('that deletes everything that it owns, including its 1 pod, at once');
      expect(stdout).toMatch(/^-.* name: guests$/m);
      expect(stdout).toMatch(/^- +value: hidden value 1$/m);
      expect(stdout).toMatch(/^- +password: hidden value 1\n\+ +password: hidden value 2$/m);
      for (const secret of ['hunter2', btoa('old'), btoa('new')]) expect(stdout).not.toContain(secret);
      await revert(0);
    },
    deployAgain: ({ kubectl }) => kubectl('apply', ...buildSyncedObjects('old', ['staff'], [])),
  },
  {
    title: 'an upgrade that only a snapshot has, of a release whose installation only the change log has',
    namespace: 'advised',
    found: { burst: /advised +helm +deployment web changed, and 2 more$/im },
    deploy: nothing,
    async mistake({ bed, expected }) {
      await bed.helmUpgrade('advised', [buildDeployment('web', 1)]);
      const installed = Object.entries(await bed.readState()).filter(([name]) => name.includes(' advised/'));
      Object.assign(expected(), Object.fromEntries(installed));
      await bed.waitUntilStored();
      await bed.stopFollower();
      await bed.compact();
      await bed.helmUpgrade('advised', [buildDeployment('web', 666)]);
    },
    store: ({ bed }) => bed.backUp(),
    repair: ({ revert }) => revert(0),
    deployAgain: ({ bed }) => bed.helmUpgrade('advised', [buildDeployment('web', 2)]),
  },
  {
    title: 'a deleted namespace of whose deletion the backup has only the beginning',
    namespace: 'begun',
    found: { burst: /begun +- +namespace begun deleted/ },
    deploy: ({ bed }) => bed.helmUpgrade('begun', [buildDeployment('web', 1), ...buildConfigMaps(3)]),
    mistake: ({ kubectl }) => kubectl('delete namespace begun --wait=false'),
    // Kubernetes waits five seconds before it deletes the first object.
    store: ({ bed }) => bed.waitUntilStored().then(() => bed.stopFollower()),
    async repair({ kubectl, revert }) {
      await kubectl('wait namespace/begun --for delete --timeout 120s');
      await revert(0);
    },
    deployAgain: ({ bed }) => bed.helmUpgrade('begun', [buildDeployment('web', 2)]),
  },
  {
    title: 'a prune of two namespaces',
    namespace: 'pruned',
    found: { alert: /pruned, pruned-too|pruned and pruned-too|pruned-too(,| and) pruned/ },
    async deploy({ bed, kubectl }) {
      await kubectl('apply', ...buildConfigMaps(2));
      await (
        await bed.createNamespace('pruned-too')
      )('apply', buildDeployment('web', 1));
    },
    mistake: ({ kubectl }) => kubectl('delete namespace pruned pruned-too'),
    async repair({ bed, revert }) {
      expect((await revert(0, '--dry-run')).stdout).toMatch(
        /restore +namespaces pruned\s[^]*restore +deployments pruned-too\/web/,
      );
      // A narrowed command closes the alert if it covers all of the alert's objects.
      await revert(0, '-n', 'pruned,pruned-too');
      expect(await bed.listAlerts()).toEqual([]);
    },
    deployAgain: ({ kubectl }) => kubectl('apply', ...buildConfigMaps(2)),
  },
  {
    title: 'a deleted namespace, and a deletion in another one that the same alert counts',
    namespace: 'counted',
    found: { alert: /The namespace counted was deleted.* The namespace counted-too lost objects/ },
    async deploy({ bed, kubectl }) {
      await kubectl('apply', ...buildConfigMaps(1));
      await (
        await bed.createNamespace('counted-too')
      )('apply', ...buildConfigMaps(1));
    },
    async mistake({ bed, kubectl }) {
      await waitForRoomInMinute();
      await bed.kubectl('delete configmap page-0 -n counted-too');
      await kubectl('delete namespace counted');
    },
    async repair({ bed, revert }) {
      const { stdout } = await revert(0);
      expect(await bed.listAlerts()).toEqual([]);
      expect(await bed.kubectl('get configmap page-0 -n counted-too --ignore-not-found')).toBe('');
      expect(stdout).toContain('namespace/counted-too: configmap page-0 deleted');
      expect(await bed.run(...findCommands(stdout).at(-1)!.words, '--yes')).toMatchObject({ code: 0 });
    },
    deployAgain: nothing,
  },
  {
    title: "a deleted namespace, whose alert also counts a revert's deletions",
    namespace: 'joined',
    found: { alert: /The namespace joined was deleted.* The namespace joined-too lost objects/ },
    async deploy({ bed }) {
      await bed.createNamespace('joined-too');
      await bed.helmUpgrade('joined-too', [buildDeployment('web', 1)]);
    },
    async mistake({ bed, kubectl }) {
      await bed.helmUpgrade('joined-too', [buildDeployment('web', 666), ...buildConfigMaps(1)]);
      await bed.waitUntilStored();
      const words = await bed.findBurstCommand(/joined-too +helm +deployment web changed/i);
      await waitForRoomInMinute();
      await kubectl('delete namespace joined --wait=false');
      expect(await bed.run(...words, '--yes')).toMatchObject({ code: 0 });
      await kubectl('wait namespace/joined --for delete --timeout 120s');
    },
    repair: async ({ revert }) => expect((await revert(0)).stdout).toContain('1 restored'),
    deployAgain: ({ bed }) => bed.helmUpgrade('joined-too', [buildDeployment('web', 2)]),
  },
  {
    title: 'a deletion, just after which a webhook that refuses writes is created and reverted',
    namespace: 'refused',
    found: { burst: /refused +- +configmap page-0 deleted$/m },
    deploy: ({ kubectl }) => kubectl('apply', ...buildConfigMaps(1)),
    mistake: ({ kubectl }) => kubectl('delete configmap page-0'),
    async store({ bed, kubectl }) {
      await kubectl('create', buildWebhook('refused', 'Fail', 'refuse'));
      await bed.waitUntilStored();
      const words = await bed.findBurstCommand(/validatingwebhookconfiguration refuse created$/m);
      expect(await bed.run(...words, '--yes')).toMatchObject({ code: 0 });
      await bed.waitUntilStored();
    },
    repair: ({ revert }) => revert(0),
    deployAgain: ({ kubectl }) => kubectl('apply', ...buildConfigMaps(1)),
  },
  {
    title: 'an overwritten Corefile',
    namespace: 'dns',
    found: { burst: /dns +kubectl-replace +configmap coredns changed$/m },
    deploy: ({ kubectl }) => kubectl('create', buildCorefile(COREFILE)),
    mistake: ({ kubectl }) => kubectl('replace', buildCorefile(COREFILE.replace(/.*corp.*\n/, ''))),
    repair: async ({ revert }) =>
      expect((await revert(0, '--diff')).stderr).toMatch(/^\+ +forward corp\.example 10\.0\.0\.2$/m),
    deployAgain: nothing,
  },
  {
    title: 'a lost environment variable',
    namespace: 'env',
    found: { burst: /env +\S+ +deployment web changed$/m },
    deploy: ({ kubectl }) =>
      kubectl('apply', ...buildSyncedObjects('a', ['staff'], [{ name: 'URL', value: 'x' }])),
    mistake: ({ kubectl }) => kubectl('set env deployment/web URL-'),
    repair: ({ revert }) => revert(0),
    deployAgain: nothing,
  },
  {
    title: 'wiped taints, after which the node is taken out of service',
    namespace: 'taints',
    found: { burst: /node gpu changed$/m },
    deploy: ({ kubectl }) =>
      kubectl(
        'create',
        buildObject('v1', 'Node', 'gpu', { spec: { taints: [{ key: 'gpu', effect: 'NoSchedule' }] } }),
      ),
    mistake: ({ kubectl }) => kubectl('patch node gpu -p {"spec":{"taints":null}}'),
    async repair({ kubectl, revert }) {
      await kubectl('taint node gpu node.kubernetes.io/out-of-service:NoExecute');
      await revert(0);
      expect((await kubectl('get node gpu -o jsonpath={.spec.taints[*].key}')).split(' ')).toEqual(
        expect.arrayContaining(['gpu', 'node.kubernetes.io/out-of-service']),
      );
    },
    deployAgain: ({ kubectl }) => kubectl('delete node gpu'),
  },
  {
    title: 'a field that an older definition has pruned, but only once the definition is reverted',
    namespace: 'pools',
    found: { burst: /pools +\S+ +pool main changed$/m },
    async deploy({ bed, kubectl }) {
      await kubectl('create', buildPoolDefinition('size', 'auth'));
      await bed.waitFor('the definition is served', () => kubectl('create', POOL));
    },
    async mistake({ bed, kubectl }) {
      await kubectl(
        'patch crd pools.example.com --type json -p [{"op":"remove","path":"/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/auth"}]',
      );
      await bed.waitFor('the field is pruned', async () =>
        expect(await kubectl('get pool main -o jsonpath={.spec}')).toBe('{"size":"small"}'),
      );
      await kubectl('annotate pool main seen=true');
    },
    async repair({ bed, kubectl, revert }) {
      expect((await revert(5)).stdout).toMatch(
        /Not restored:\n.*pools\/main: It differs from the plan in spec\.auth\./,
      );
      const words = await bed.findBurstCommand(/customresourcedefinition pools.example.com changed$/m);
      expect(await bed.run(...words, '--yes')).toMatchObject({ code: 0 });
      await bed.waitFor('the field is accepted', async () =>
        expect(
          await kubectl(
            'patch pool main --type merge --dry-run=server -p {"spec":{"auth":"x"}} -o jsonpath={.spec.auth}',
          ),
        ).toBe('x'),
      );
      await revert(0);
    },
    deployAgain: nothing,
  },
];

function buildOperatorRow(python: string): Incident {
  let operator: ServerProcess;
  const podSpec = { containers: [{ name: 'dask', image: 'example.test/dask:1' }] };
  const service = {
    selector: { 'dask.org/component': 'scheduler' },
    ports: [{ name: 'tcp-comm', port: 8786 }],
  };
  const spec = { worker: { replicas: 2, spec: podSpec }, scheduler: { spec: podSpec, service } };
  const waitForDeployments = ({ bed, kubectl }: Scene, count: number): Promise<void> =>
    bed.waitFor('the operator has created its workloads', async () =>
      expect((await kubectl('get deployments -o name')).trim().split('\n')).toHaveLength(count),
    );
  return {
    title: 'a deleted namespace with the workloads of a running Dask operator',
    namespace: 'dask',
    found: { burst: /dask +\S+ +namespace dask deleted/ },
    async deploy(scene) {
      const { bed, kubectl } = scene;
      const { stdout } = await run(python, ['-c', 'import sysconfig; print(sysconfig.get_path("purelib"))']);
      const chart = 'dask_kubernetes/operator/deployment/helm/dask-kubernetes-operator';
      await kubectl(`create -f ${path.join(stdout.trim(), chart, 'crds')}`);
      const cluster = buildObject('kubernetes.dask.org/v1', 'DaskCluster', 'jobs', { spec });
      await bed.waitFor('the definition is served', () => kubectl('create', cluster));
      operator = new ServerProcess('dask-operator');
      const args = '-m kopf run -m dask_kubernetes.operator.controller --standalone --all-namespaces';
      await operator.launch(python, args.split(' '), () => Promise.resolve(true), {
        env: bed.toolEnvironment,
      });
      await waitForDeployments(scene, 3);
      await kubectl('wait daskcluster/jobs --for jsonpath={.status.phase}=Running --timeout 120s');
      await waitForRoomInMinute();
    },
    mistake: ({ kubectl }) => kubectl('delete namespace dask'),
    async repair({ bed, revert, expected, expectField }) {
      // The operator copies its owner reference into each pod template, where Kubernetes ignores it.
      for (const name of Object.keys(expected()).filter((each) => each.startsWith('deployments dask/')))
        expectField(name, ['spec', 'template', 'metadata', 'ownerReferences'], expect.any(Array));
      expect(await bed.listAlerts()).toHaveLength(1);
      await revert(0);
      // The alert also counts the other team's deletion, but closes with the entry that raised it.
      expect(await bed.listAlerts()).toEqual([]);
    },
    async deployAgain(scene) {
      await scene.kubectl('scale daskworkergroup jobs-default --replicas 3');
      await waitForDeployments(scene, 4);
      await operator.stop();
    },
  };
}

export function buildAccidents(operator: Awaited<ReturnType<typeof provideTool>>): Incident[] {
  return [
    ...buildHelmRows(3),
    ...buildHelmRows(4),
    ...ACCIDENTS,
    buildOperatorRow(operator.programs['python']!),
  ];
}
