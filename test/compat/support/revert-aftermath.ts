/* More rows for the table of incidents: accidents after which a controller, a person or another team acts. */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findCommands } from '@etcd-kloset/cli/testing';
import { type provideTool, run, ServerProcess } from '@etcd-kloset/testing';
import { waitForRoomInMinute } from './revert-accidents.ts';
import { type Incident, type Scene } from './revert-incidents.ts';
import {
  buildConfigMaps,
  buildDefinition,
  buildDeployment,
  buildObject,
  buildSecret,
  buildService,
  buildStatefulSet,
} from './revert-objects.ts';

const RBAC = 'rbac.authorization.k8s.io';
const nothing = (): Promise<void> => Promise.resolve();

function buildAccess(name: string, namespace: string, ...resources: readonly string[]): object[] {
  return [
    buildObject(`${RBAC}/v1`, 'ClusterRole', name, {
      rules: [{ apiGroups: [''], resources, verbs: ['list'] }],
    }),
    buildObject(`${RBAC}/v1`, 'ClusterRoleBinding', name, {
      roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name },
      subjects: [{ kind: 'ServiceAccount', name: 'default', namespace }],
    }),
  ];
}

function buildIngress(host: string): object {
  const defaultBackend = { service: { name: 'web', port: { number: 443 } } };
  const spec = { defaultBackend, tls: [{ hosts: [host], secretName: 'tls' }] };
  return buildObject('networking.k8s.io/v1', 'Ingress', 'web', { spec });
}

function waitForOutput({ bed, kubectl }: Scene, line: string, output: string): Promise<void> {
  return bed.waitFor(line, async () => expect(await kubectl(line)).toBe(output));
}

/** Accepts the present state of the objects whose names match. */
async function keep({ bed, expected }: Scene, pattern: RegExp): Promise<void> {
  for (const name of Object.keys(expected()).filter((each) => pattern.test(each)))
    Reflect.deleteProperty(expected(), name);
  const kept = Object.entries(await bed.readState()).filter(([name]) => pattern.test(name));
  Object.assign(expected(), Object.fromEntries(kept));
}

const buildUnboundClaim = (storage: string): object => ({
  accessModes: ['ReadWriteOnce'],
  storageClassName: 'none',
  resources: { requests: { storage } },
});
const buildSearch = (storage: string): object =>
  buildStatefulSet('es', {
    claimSpec: buildUnboundClaim(storage),
    spec: { replicas: 2, podManagementPolicy: 'Parallel' },
  });
const POD_UIDS = 'get pods -o jsonpath={.items[*].metadata.uid}';
const POD_IMAGE = 'get pod db-0 -o jsonpath={.spec.containers[0].image}';
let podUids = '';

const PRODUCTION = [buildDeployment('web', 1, 2), buildDeployment('worker', 1), buildIngress('shop.example')];
const STAGING = [
  buildDeployment('web', 2, 1),
  buildDeployment('mailhog', 1),
  buildIngress('staging.example'),
];
const REPLICAS = 'get deployment web -o jsonpath={.spec.replicas}';

const buildShop = (password: string): object[] => [
  buildDeployment('web', 1),
  buildSecret('db', password),
  buildService('web', { type: 'NodePort' }),
];
const buildManifest = (): object[] => [
  buildObject('v1', 'Namespace', 'agent'),
  ...buildAccess('agent', 'agent', 'pods'),
  buildDeployment('agent', 1),
];

const ROWS: readonly Incident[] = [
  {
    title: 'a StatefulSet that was orphaned and created with a wrong claim template, without losing its pods',
    namespace: 'search',
    found: { burst: /search +\S+ +statefulset es replaced/ },
    async deploy(scene) {
      await scene.kubectl('apply', buildSearch('1Gi'));
      await waitForOutput(scene, 'get pods -o name', 'pod/es-0\npod/es-1\n');
      podUids = await scene.kubectl(POD_UIDS);
    },
    async mistake({ kubectl }) {
      await kubectl('delete statefulset es --cascade=orphan');
      await kubectl('apply', buildSearch('2Gi'));
    },
    async repair(scene) {
      expect((await scene.revert(0)).stderr).toContain('it keeps its 2 pods');
      await waitForOutput(
        scene,
        'get pods -o jsonpath={.items[*].metadata.ownerReferences[*].name}',
        'es es',
      );
    },
    deployAgain: async ({ kubectl }) => expect(await kubectl(POD_UIDS)).toBe(podUids),
  },
  {
    title: 'a bad image of a StatefulSet, whose new pod never becomes ready',
    namespace: 'ordered',
    found: { burst: /ordered +\S+ +statefulset db changed$/m },
    async deploy(scene) {
      await scene.kubectl('apply', buildStatefulSet('db', { claimSpec: buildUnboundClaim('1Gi') }));
      await waitForOutput(scene, 'get pods -o name', 'pod/db-0\n');
    },
    async mistake(scene) {
      await scene.kubectl('set image statefulset/db main=example.test/app:666');
      await scene.bed.kube.client.mergePatch('/api/v1/namespaces/ordered/pods/db-0/status', {
        status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
      });
      await waitForOutput(scene, POD_IMAGE, 'example.test/app:666');
    },
    async repair(scene) {
      const { stdout } = await scene.revert(5);
      expect(await scene.kubectl(POD_IMAGE)).toBe('example.test/app:666');
      await scene.bed.kubectl(/run kubectl (delete pod .*)\.$/m.exec(stdout)![1]!);
      await waitForOutput(scene, POD_IMAGE, 'example.test/app:1');
    },
    deployAgain: nothing,
  },
  {
    title: 'a second installation that overwrote a ClusterRole and its binding',
    namespace: 'mesh',
    found: { burst: /clusterrole mesh changed, and 1 more$/m },
    deploy: ({ kubectl }) => kubectl('apply', ...buildAccess('mesh', 'mesh', 'pods', 'services')),
    mistake: ({ kubectl }) =>
      kubectl('apply', ...buildConfigMaps(1), ...buildAccess('mesh', 'mesh-test', 'pods')),
    async repair({ bed, kubectl, revert }) {
      const { stdout, stderr } = await revert(0);
      expect((stderr + stdout).match(/These other changes/g)).toHaveLength(1);
      expect(await kubectl('auth can-i list services --as system:serviceaccount:mesh:default')).toBe('yes\n');
      expect(stdout).toMatch(
        /These other changes of the same time stay.*\n.*namespace\/mesh: configmap page-0 created\n/,
      );
      expect(await bed.run(...findCommands(stdout).at(-1)!.words, '--yes')).toMatchObject({ code: 0 });
    },
    deployAgain: nothing,
  },
  {
    title: 'staging manifests that were applied and pruned, while an autoscaler corrects the replicas',
    namespace: 'staged',
    found: { burst: /staged +kubectl-client-side-apply\S* +deployment web changed, and \d+ more$/m },
    async deploy({ kubectl }) {
      await kubectl('apply', ...PRODUCTION);
      await kubectl('autoscale deployment web --min 2 --max 5');
    },
    async mistake(scene) {
      // The autoscaler acts every 15 seconds, so the apply goes on with further objects until it has.
      await scene.kubectl('apply', STAGING[0]!);
      let count = 0;
      await scene.bed.waitFor('the autoscaler acts', async () => {
        await scene.kubectl('apply', buildSecret(`staging-${count++}`, 'x'));
        await sleep(1000);
        expect(await scene.kubectl(REPLICAS)).toBe('2');
      });
      await scene.kubectl('apply', ...STAGING.slice(1));
      await scene.kubectl('delete deployment worker');
    },
    repair: ({ revert }) => revert(0),
    deployAgain: ({ kubectl }) => kubectl('delete hpa web'),
  },
  {
    title: 'an uninstalled definition, after which another team revokes a permission',
    namespace: 'meshes',
    found: { alert: /The custom resource definition meshes.example.com was deleted/ },
    async deploy({ bed, kubectl }) {
      await bed.helmUpgrade('meshes', [buildDefinition('meshes', 'Mesh'), buildDeployment('web', 1)]);
      await bed.waitFor('the definition is served', () =>
        kubectl('create', buildObject('example.com/v1', 'Mesh', 'main')),
      );
      await bed.kubectl('-n neighbour create rolebinding contractor --clusterrole admin --user contractor');
    },
    async mistake({ bed }) {
      await waitForRoomInMinute();
      await bed.helm('uninstall web -n meshes --wait');
      await bed.kubectl('-n neighbour delete rolebinding contractor');
    },
    async repair({ bed, revert, expected }) {
      delete expected()['rolebindings neighbour/contractor'];
      expect((await revert(0)).stdout).toMatch(
        /other changes of the same time stay.*\n.*rolebinding contractor deleted\n/,
      );
      expect(await bed.listAlerts()).toEqual([]);
    },
    deployAgain: nothing,
  },
  {
    title: '`kubectl delete -f` of a namespace with a hardened default account and cluster-wide permissions',
    namespace: 'agent',
    found: { alert: /The namespace agent was deleted/ },
    async deploy({ kubectl }) {
      await kubectl('apply', ...buildManifest());
      await kubectl('patch serviceaccount default -p {"automountServiceAccountToken":false}');
    },
    mistake: ({ kubectl }) => kubectl('delete', ...buildManifest()),
    repair: ({ revert }) => revert(0),
    deployAgain: nothing,
  },
  {
    title: 'a deleted namespace that a finalizer keeps terminating',
    namespace: 'stuck',
    found: { alert: /The namespace stuck was deleted/ },
    deploy: ({ kubectl }) =>
      kubectl(
        'create',
        buildDeployment('web', 1),
        buildSecret('held', 'x', { finalizers: ['example.com/hold'] }),
      ),
    async mistake({ kubectl }) {
      await kubectl('delete namespace stuck --wait=false');
      await kubectl('wait namespace/stuck --for condition=NamespaceFinalizersRemaining --timeout 120s');
    },
    async repair({ kubectl, revert }) {
      expect((await revert(5)).stdout).toMatch(
        /namespaces stuck: It is terminating.*finalizers remaining: example\.com\/hold.*never ends until/,
      );
      await kubectl('patch secret held -p {"metadata":{"finalizers":null}}');
      await kubectl('wait namespace/stuck --for delete --timeout 120s');
      await revert(0);
    },
    deployAgain: nothing,
  },
  {
    title: 'a release that was uninstalled, and installed again with a new password',
    namespace: 'reinstalled',
    found: { burst: /reinstalled +\S+ +deployment web deleted/ },
    deploy: ({ bed }) => bed.helmUpgrade('reinstalled', buildShop('old')),
    mistake: ({ bed }) => bed.helm('uninstall web -n reinstalled'),
    async repair(scene) {
      await scene.bed.helmUpgrade('reinstalled', buildShop('new'));
      await scene.revert(5);
      expect((await scene.revert(0, '--overwrite-conflicts')).stderr).toMatch(
        /services reinstalled\/web was created again, and no longer has the cluster IP 10\./,
      );
      for (const field of ['clusterIP', 'clusterIPs'])
        scene.expectField('services reinstalled/web', ['spec', field], expect.anything());
    },
    deployAgain: ({ bed }) => bed.helmUpgrade('reinstalled', buildShop('old')),
  },
  {
    title: 'a Helm upgrade with wrong values that was killed while it waited',
    namespace: 'killed',
    found: { burst: /killed +helm +deployment web changed/i },
    deploy: ({ bed }) => bed.helmUpgrade('killed', [buildSecret('db', 'old'), buildDeployment('web', 1)]),
    mistake: (scene) =>
      scene.bed.helmUpgrade('killed', [buildSecret('db', 'new'), buildDeployment('web', 666)], {
        killAfter: () =>
          waitForOutput(scene, 'get deployment web -o jsonpath={..image}', 'example.test/app:666'),
      }),
    async repair({ bed, revert }) {
      expect(await bed.helm('status web -n killed')).toContain('STATUS: pending-upgrade');
      expect((await revert(0)).stderr).toMatch(/a rollout replaces its \d pods?,/);
    },
    deployAgain: ({ bed }) => bed.helmUpgrade('killed', [buildDeployment('web', 2)]),
  },
  {
    title: 'a CronJob with a wrong schedule, whose Job has started',
    namespace: 'cron',
    found: { burst: /cron +\S+ +cronjob report changed$/m },
    deploy: ({ kubectl }) => kubectl('create cronjob report --image example.test/report --schedule @yearly'),
    async mistake({ bed, kubectl }) {
      await bed.kube.client.mergePatch('/apis/batch/v1/namespaces/cron/cronjobs/report', {
        spec: { schedule: '* * * * *' },
      });
      await sleep(60_000 - (Date.now() % 60_000));
      await bed.waitFor('a Job starts', async () => expect(await kubectl('get jobs -o name')).not.toBe(''));
    },
    repair: (scene) => scene.revert(0).then(() => keep(scene, /^jobs cron\//)),
    deployAgain: ({ kubectl }) => kubectl('delete cronjob report'),
  },
  {
    title: 'a new resource that has adopted and overwritten a Secret',
    namespace: 'adopted',
    found: { burst: /adopted +\S+ +import db created, and 1 more$/m },
    async deploy({ kubectl }) {
      await kubectl('create', buildDefinition('imports', 'Import'), buildSecret('db', 'old'));
      await kubectl('wait crd/imports.example.com --for condition=Established');
    },
    async mistake({ bed, kubectl }) {
      const owner = { apiVersion: 'example.com/v1', kind: 'Import', name: 'db' };
      const uid = await kubectl(
        'create -o jsonpath={.metadata.uid}',
        buildObject(owner.apiVersion, owner.kind, 'db'),
      );
      await bed.kube.client.mergePatch('/api/v1/namespaces/adopted/secrets/db?fieldManager=import-operator', {
        metadata: { ownerReferences: [{ ...owner, uid, controller: true }] },
        data: { password: btoa('imported') },
      });
    },
    repair: async ({ revert }) => expect((await revert(0)).stderr).toContain('that it has adopted stay'),
    deployAgain: nothing,
  },
];

function buildCertificateRow(program: string): Incident {
  let controller: ServerProcess;
  const certificate = {
    type: 'kubernetes.io/tls',
    data: { 'tls.crt': btoa('bought'), 'tls.key': btoa('key') },
  };
  return {
    title: 'an annotation that made cert-manager overwrite a purchased certificate',
    namespace: 'tls',
    found: { burst: /tls +\S+ +ingress web changed, and \d more$/m },
    async deploy({ bed, kubectl }) {
      const cwd = path.resolve(import.meta.dirname, '../../../tools/pinned/cert-manager');
      const { stdout } = await run(
        'go',
        ['mod', 'download', '-json', 'github.com/cert-manager/cert-manager'],
        { cwd },
      );
      await kubectl(`create -f ${(JSON.parse(stdout) as { Dir: string }).Dir}/deploy/crds`);
      const issuer = buildObject('cert-manager.io/v1', 'Issuer', 'test', { spec: { selfSigned: {} } });
      await bed.waitFor('the definition is served', () => kubectl('create', issuer));
      await kubectl('create', buildIngress('shop.example'), buildObject('v1', 'Secret', 'tls', certificate));
      controller = new ServerProcess('cert-manager');
      await controller.launch(program, [], () => Promise.resolve(true), { env: bed.toolEnvironment });
      await kubectl('wait issuer/test --for condition=Ready --timeout 120s');
    },
    async mistake({ bed, kubectl }) {
      await kubectl('annotate ingress web cert-manager.io/issuer=test');
      await bed.waitFor('the certificate is issued', () =>
        kubectl('wait certificate/tls --for condition=Ready'),
      );
      expect(await kubectl('get secret tls -o json')).not.toContain(btoa('bought'));
    },
    repair: ({ revert }) => revert(0),
    deployAgain: () => controller.stop(),
  };
}

export function buildAftermathRows(certManager: Awaited<ReturnType<typeof provideTool>>): Incident[] {
  return [...ROWS, buildCertificateRow(certManager.programs['cert-manager']!)];
}
