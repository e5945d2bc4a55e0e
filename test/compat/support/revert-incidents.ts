/* The table of incidents. Each has a namespace of its own, in which its commands run. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { findCommands } from '@etcd-kloset/cli/testing';
import { type CommandResult } from '../../e2e/support/command.ts';
import { expectTranscript } from '../../e2e/support/transcript.ts';
import { type ClusterState, type RevertBed } from './revert-bed.ts';
import {
  buildClaim,
  buildConfigMaps,
  buildDefinition,
  buildDeployment,
  buildJob,
  buildObject,
  buildSecret,
  buildService,
  buildStatefulSet,
  buildVolume,
  buildWebhook,
} from './revert-objects.ts';

export interface Scene {
  readonly bed: RevertBed;
  readonly namespace: string;
  readonly kubectl: RevertBed['kubectl'];
  readonly command: () => readonly string[];
  /** Runs the printed command, and checks its exit code. */
  readonly revert: (exitCode: number, ...options: readonly string[]) => Promise<CommandResult>;
  /** Accepts that a field of an object differs from the state before the incident. */
  readonly expectField: (object: string, path: readonly (string | number)[], value: unknown) => void;
  readonly expected: () => ClusterState;
}

export interface Incident {
  readonly title: string;
  readonly namespace: string;
  /** The cause that the alert gives, or the line in the list of changes. */
  readonly found: { readonly alert: RegExp } | { readonly burst: RegExp };
  readonly hasChangeLog?: false;
  readonly deploy: (scene: Scene) => Promise<unknown>;
  readonly mistake: (scene: Scene) => Promise<unknown>;
  /** Gets the mistake into the backup. By default, the follower stores all of it. */
  readonly store?: (scene: Scene) => Promise<unknown>;
  /** Makes later changes, and runs the command. */
  readonly repair: (scene: Scene) => Promise<unknown>;
  readonly deployAgain: (scene: Scene) => Promise<unknown>;
}

const IMAGE = ['spec', 'template', 'spec', 'containers', 0, 'image'];
const SERVER_SIDE = 'apply --server-side --field-manager argocd-controller';

async function buildOwnerReferences(
  { kubectl }: Scene,
  apiVersion: string,
  kind: string,
  name: string,
): Promise<object> {
  const uid = await kubectl(`get ${kind} ${name} -o jsonpath={.metadata.uid}`);
  return { ownerReferences: [{ apiVersion, kind, name, uid, controller: true }] };
}

async function finishJob({ bed, namespace, kubectl }: Scene, name: string): Promise<void> {
  let pod = '';
  await bed.waitFor('the Job has a pod', async () =>
    expect((pod = await kubectl(`get pods -l app=${name} -o jsonpath={.items[*].metadata.name}`))).not.toBe(
      '',
    ),
  );
  await bed.kube.client.mergePatch(`/api/v1/namespaces/${namespace}/pods/${pod}/status`, {
    status: { phase: 'Succeeded' },
  });
  await kubectl(`wait job/${name} --for condition=Complete --timeout 120s`);
}

const waitUntilBound = ({ kubectl }: Scene, claim: string): Promise<string> =>
  kubectl(`wait pvc/${claim} --for jsonpath={.status.phase}=Bound --timeout 120s`);

const SHOP = [
  buildDeployment('scaled', 1),
  buildService('scaled'),
  buildJob('reset-db'),
  buildClaim('data-db-0'),
  buildStatefulSet('db'),
];
const buildRelease = (tag: number): object[] => [
  buildDeployment('web', tag),
  buildObject('rbac.authorization.k8s.io/v1', 'ClusterRole', 'web'),
  buildDefinition('issuers', 'Issuer'),
  ...buildConfigMaps(24),
];
const WIDGETS = ['a', 'b', 'c'].map((name) =>
  buildObject('example.com/v1', 'Widget', name, { spec: { size: 3 } }),
);
const NODES = ['a', 'b', 'c'].map((name) =>
  buildObject('v1', 'Node', `node-${name}`, {}, { labels: { disk: 'ssd' } }),
);
const CHECKED = buildObject('v1', 'ConfigMap', 'rules', {}, { labels: { checked: 'true' } });
/** The controller manager erases a released host path only below /tmp. */
let disk = '';

export const INCIDENTS: readonly Incident[] = [
  {
    title: 'a deleted namespace with a release, a retained volume and a finished Job',
    namespace: 'shop',
    found: { alert: /The namespace shop was deleted/ },
    async deploy(scene) {
      const { bed, kubectl } = scene;
      await bed.helmUpgrade('shop', [buildDeployment('web', 1)]);
      await kubectl('apply', buildVolume('shop-db', bed.folder, 'Retain'), ...SHOP);
      await kubectl(SERVER_SIDE, buildDeployment('api', 1, 1));
      await kubectl('scale deployment scaled --replicas 4');
      await kubectl(
        'create',
        buildSecret('owned', 'x', await buildOwnerReferences(scene, 'apps/v1', 'StatefulSet', 'db')),
      );
      await kubectl('patch serviceaccount default -p {"imagePullSecrets":[{"name":"registry"}]}');
      await Promise.all([finishJob(scene, 'reset-db'), waitUntilBound(scene, 'data-db-0')]);
    },
    mistake: ({ kubectl }) => kubectl('delete namespace shop'),
    async repair({ bed, revert }) {
      await revert(0);
      expect(await bed.listAlerts()).toEqual([]);
    },
    async deployAgain({ bed, kubectl }) {
      await bed.helmUpgrade('shop', [buildDeployment('web', 2)]);
      await kubectl(SERVER_SIDE, buildDeployment('api', 2, 2));
      expect(await kubectl('apply', ...SHOP)).not.toContain('created');
      expect(await kubectl('get deployment scaled -o jsonpath={.spec.replicas}')).toBe('4');
      expect(await kubectl('get pods -l app=reset-db -o name')).toBe('');
    },
  },
  {
    title: '`helm uninstall` of a release with cluster-wide objects',
    namespace: 'certs',
    found: { alert: /objects were deleted .* The namespace certs lost objects/ },
    deploy: ({ bed }) => bed.helmUpgrade('certs', buildRelease(1)),
    mistake: ({ bed }) => bed.helm('uninstall web -n certs --wait'),
    repair: ({ revert }) => revert(0),
    async deployAgain({ bed }) {
      await bed.helmUpgrade('certs', buildRelease(2));
      expect(await bed.helm('status web -n certs')).toMatch(/STATUS: deployed\nREVISION: 2/);
    },
  },
  {
    title: 'a prune in a namespace that survives, after which a password is rotated there',
    namespace: 'team',
    found: { alert: /29 objects were deleted/ },
    deploy: ({ kubectl }) => kubectl('apply', buildSecret('db', 'old'), ...buildConfigMaps(29)),
    mistake: ({ kubectl }) => kubectl('delete --wait=false', ...buildConfigMaps(29)),
    async repair({ bed, kubectl, revert, expectField }) {
      await kubectl(`patch secret db -p {"data":{"password":"${btoa('new')}"}}`);
      expectField('secrets team/db', ['data', 'password'], btoa('new'));
      await bed.waitUntilStored();
      expect((await revert(0, '--dry-run')).stderr).toMatch(/Next: .* without --dry-run\.\n$/);
      expect(await kubectl('get configmap page-1 --ignore-not-found')).toBe('');
      await revert(0, '--name', 'page-1,page-2');
      expect((await revert(0)).stdout).toContain('27 restored');
    },
    deployAgain: async ({ kubectl }) =>
      expect(await kubectl('apply', ...buildConfigMaps(29))).toMatch(/^(.* unchanged\n){29}$/),
  },
  {
    title: 'a deleted definition with three resources, of which one owns a Secret',
    namespace: 'widgets',
    found: { alert: /The custom resource definition widgets.example.com was deleted/ },
    async deploy(scene) {
      await scene.kubectl('apply', buildDefinition('widgets', 'Widget'));
      await scene.bed.waitFor('the definition is served', () => scene.kubectl('apply', ...WIDGETS));
      await scene.kubectl(
        'create',
        buildSecret('owned', 'x', await buildOwnerReferences(scene, 'example.com/v1', 'Widget', 'a')),
      );
    },
    async mistake({ kubectl }) {
      await kubectl('delete crd widgets.example.com');
      // The garbage collector does this too, but only once it has noticed the new kind.
      await kubectl('delete secret owned --ignore-not-found');
    },
    repair: ({ revert }) => revert(0),
    deployAgain: async ({ kubectl }) =>
      expect(await kubectl('apply', ...WIDGETS)).toMatch(/^(.* unchanged\n){3}$/),
  },
  {
    title: 'Deployments that were scaled to zero, and of which one got a new image',
    namespace: 'fleet',
    found: { burst: /fleet +scaler +deployment a changed, and 2 more$/m },
    deploy: ({ kubectl }) =>
      kubectl(SERVER_SIDE, ...['a', 'b', 'c'].map((name) => buildDeployment(name, 1, 2))),
    mistake: ({ kubectl }) =>
      kubectl('patch deployment a b c --field-manager scaler -p {"spec":{"replicas":0}}'),
    async repair({ kubectl, command, revert, expectField }) {
      await kubectl('set image deployment/a main=example.test/app:2');
      expectField('deployments fleet/a', IMAGE, 'example.test/app:2');
      const { stdout, stderr } = await revert(0);
      const transcript = `$ etcd-kloset ${command().join(' ')} --yes\n${stderr}${stdout}`.replace(
        /127\.0\.0\.1:\d+, context test/,
        '10.0.0.1:6443, context prod',
      );
      for (const page of ['README.md', 'docs/revert.md']) expectTranscript(page, 'revert', transcript);
      expect(stderr).toMatch(/\nNext: correct the source from which Argo CD deploys.*\n$/);
      expect(stderr).toMatch(/Argo CD manages deployments fleet\/a and 2 more[^]*spec\.replicas: 0 -> 2/);
    },
    deployAgain: ({ kubectl }) =>
      kubectl(SERVER_SIDE, ...['a', 'b', 'c'].map((name) => buildDeployment(name, 2, 1))),
  },
  {
    title: 'blanked Secrets, of which one was set again',
    namespace: 'vault',
    found: { burst: /vault +kubectl-patch +secret a changed, and 2 more$/m },
    deploy: ({ kubectl }) =>
      kubectl('apply', ...['a', 'b', 'c'].map((name) => buildSecret(name, 'correct horse'))),
    mistake: ({ kubectl }) => kubectl('patch secret a b c -p {"data":{"password":""}}'),
    async repair({ kubectl, revert }) {
      await kubectl(`patch secret a -p {"data":{"password":"${btoa('later')}"}}`);
      await revert(5, '--dry-run');
      const { stdout, stderr } = await revert(5);
      expect(stdout).toMatch(/Not restored:\n {2}secrets vault\/a: Later changes conflict in data\.password/);
      expect(stderr).toMatch(/\nNext: decide about each object above.*\n$/);
      expect(await kubectl('get secret a b -o jsonpath={.items[*].data.password}')).toBe(
        `${btoa('later')} ${btoa('correct horse')}`,
      );
      const overwritten = await revert(0, '--overwrite-conflicts', '--json');
      expect(stdout + stderr + overwritten.stdout + overwritten.stderr).not.toContain(btoa('correct horse'));
    },
    deployAgain: async ({ kubectl }) =>
      expect(await kubectl('apply', buildSecret('a', 'correct horse'))).toContain('unchanged'),
  },
  {
    title: 'the deletion of all Nodes, of which one registers again',
    namespace: 'nodes',
    found: { alert: /All Nodes were deleted/ },
    deploy: ({ kubectl }) => kubectl('create', ...NODES),
    mistake: ({ kubectl }) => kubectl('delete nodes --all'),
    async repair({ kubectl, revert }) {
      await kubectl('create', buildObject('v1', 'Node', 'node-a'));
      await revert(0);
    },
    deployAgain: ({ kubectl }) => kubectl('apply', ...NODES),
  },
  {
    title: 'a deleted claim that a pod still uses',
    namespace: 'orders',
    found: { burst: /orders +- +persistentvolumeclaim data deleted$/m },
    async deploy(scene) {
      disk = await mkdtemp('/tmp/etcd-kloset-volume-');
      await writeFile(`${disk}/table`, 'orders');
      const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
      const pod = buildObject('v1', 'Pod', 'db', {
        spec: { nodeName: 'db-host', volumes, containers: [{ name: 'db', image: 'example.test/db' }] },
      });
      await scene.kubectl(
        'apply',
        buildObject('v1', 'Node', 'db-host'),
        buildVolume('orders', disk, 'Delete'),
        buildClaim('data'),
        pod,
      );
      await waitUntilBound(scene, 'data');
    },
    mistake: ({ kubectl }) => kubectl('delete pvc data --wait=false'),
    async repair({ kubectl, revert, expectField, expected }) {
      expect((await revert(5)).stdout).toMatch(
        /orders now has the reclaim policy Retain[^]*stop the pods that use it/,
      );
      expect(await kubectl('get pvc data -o jsonpath={.metadata.finalizers}')).toContain('pvc-protection');
      await kubectl('delete pod db --force');
      await kubectl('wait pv/orders --for jsonpath={.status.phase}=Released --timeout 120s');
      expect((await revert(0)).stderr).toMatch(/reclaim policy of the volume orders to Retain\. Set it back/);
      expectField('persistentvolumes orders', ['spec', 'persistentVolumeReclaimPolicy'], 'Retain');
      delete expected()['pods orders/db'];
    },
    async deployAgain({ kubectl }) {
      expect(await kubectl('apply', buildClaim('data'))).toContain('unchanged');
      expect(await readFile(`${disk}/table`, 'utf8')).toBe('orders');
      await rm(disk, { recursive: true });
    },
  },
  {
    title: 'a deleted claim whose volume was erased',
    namespace: 'cache',
    found: { burst: /cache +- +persistentvolumeclaim data deleted, and 1 more$/m },
    async deploy(scene) {
      disk = await mkdtemp('/tmp/etcd-kloset-volume-');
      await scene.kubectl('apply', buildVolume('erased', disk, 'Delete'), buildClaim('data'));
      await waitUntilBound(scene, 'data');
    },
    async mistake({ kubectl }) {
      await kubectl('delete pvc data');
      await kubectl('wait pv/erased --for delete --timeout 120s');
    },
    async repair(scene) {
      const { bed, kubectl, revert, expected } = scene;
      const advice = 'delete the claim, its pods and its PersistentVolume';
      expect((await revert(5)).stdout).toContain(advice);
      await waitUntilBound(scene, 'data');
      expect((await revert(5, '--recreate', 'volumes')).stdout).toContain(advice);
      await kubectl('delete pvc/data pv/erased --ignore-not-found');
      expect((await revert(5, '--recreate', 'volumes')).stdout).toMatch(
        /cache\/data: Its volume erased was deleted.* It gets an empty one/,
      );
      await revert(0, '--recreate', 'volumes');
      expect(await kubectl('get pv erased --ignore-not-found')).toBe('');
      // This stands for the provisioner.
      await kubectl('apply', buildVolume('empty', bed.folder, 'Retain'));
      await waitUntilBound(scene, 'data');
      delete expected()['persistentvolumes erased'];
      expected()['persistentvolumes empty'] = expect.objectContaining({ phase: 'Bound' }) as ClusterState;
      scene.expectField('persistentvolumeclaims cache/data', ['spec', 'volumeName'], 'empty');
    },
    deployAgain: async ({ kubectl }) =>
      expect(await kubectl('apply', buildClaim('data'))).toContain('unchanged'),
  },
  {
    title: 'a bad `helm upgrade` that also added objects',
    namespace: 'blog',
    found: { burst: /blog +helm +deployment web changed, and 3 more$/im },
    deploy: ({ bed }) => bed.helmUpgrade('blog', [buildDeployment('web', 1)]),
    mistake: ({ bed }) => bed.helmUpgrade('blog', [buildDeployment('web', 666), ...buildConfigMaps(1)]),
    async repair({ bed, kubectl, command, revert }) {
      expect(
        await bed.run(...command().filter((word) => word !== '--delete-created'), '--yes'),
      ).toMatchObject({
        code: 5,
        stdout: expect.stringContaining("Helm still has the mistake's revision") as string,
      });
      expect(await kubectl('get configmap page-0 -o name')).toBe('configmap/page-0\n');
      await revert(0);
    },
    async deployAgain({ bed }) {
      await bed.helmUpgrade('blog', [buildDeployment('web', 2)]);
      expect(await bed.helm('status web -n blog')).toMatch(/STATUS: deployed\nREVISION: 2/);
    },
  },
  {
    title: 'a deleted namespace that had the Service of a webhook',
    namespace: 'hooks',
    found: { alert: /The namespace hooks was deleted/ },
    deploy: ({ kubectl }) =>
      kubectl(
        'apply',
        CHECKED,
        buildDeployment('hook', 1),
        buildService('hook'),
        buildWebhook('hooks', 'Fail'),
      ),
    mistake: ({ kubectl }) => kubectl('delete namespace hooks'),
    async repair({ bed, kubectl, command, revert }) {
      const interrupted = bed.start(...command(), '--yes');
      await bed.waitFor('the revert has begun', () => kubectl('get deployment hook'));
      interrupted.process.kill('SIGTERM');
      expect((await interrupted.result).stderr).toMatch(
        /confirmed writes to [1-9] objects[^]*\n {2}etcd-kloset revert \d+\.\.\d+ .*--by etcd-kloset-revert --delete-created/,
      );
      expect((await revert(5, '--wait', '2s')).stdout).toMatch(
        /configmaps hooks\/rules: .*failed calling webhook "check.example.com"/,
      );
      expect(await kubectl('get deployment/hook service/hook -o name')).toContain('service/hook');
      expect(await bed.listAlerts()).toHaveLength(1);
      // This stands for the webhook's pod becoming ready.
      await kubectl('apply', buildWebhook('hooks', 'Ignore'));
      expect((await revert(0)).stdout).toContain('1 restored');
      await kubectl('apply', buildWebhook('hooks', 'Fail'));
    },
    deployAgain: ({ kubectl }) => kubectl('apply', CHECKED, buildDeployment('hook', 2), buildService('hook')),
  },
  {
    title: 'a deleted token, a running Job, and a Service whose address was given away',
    namespace: 'ci',
    found: { burst: /ci +- +secret token deleted, and 2 more$/m },
    async deploy({ bed, kubectl }) {
      const annotations = { 'kubernetes.io/service-account.name': 'default' };
      const token = buildObject(
        'v1',
        'Secret',
        'token',
        { type: 'kubernetes.io/service-account-token' },
        { annotations },
      );
      await kubectl('apply', token, buildJob('migrate'), buildService('web', { clusterIP: '10.96.0.77' }));
      await bed.waitFor('the token exists', async () =>
        expect(await kubectl('get secret token -o jsonpath={.data.token}')).not.toBe(''),
      );
    },
    mistake: ({ kubectl }) => kubectl('delete secret/token job/migrate service/web'),
    async repair({ bed, revert, expectField }) {
      await bed.waitFor('the address is free', () =>
        bed.kubectl('create', buildService('other', { clusterIP: '10.96.0.77' })),
      );
      const { stdout, stderr } = await revert(5);
      expect(stderr).toMatch(/ci\/web +with a new address, because another Service has the cluster IP/);
      await revert(0, '--overwrite-conflicts');
      expect(stdout).toMatch(
        /Restored, but check:\n {2}secrets ci\/token: It has a new token[^]*ci\/web: Its old cluster IP[^]*ci\/migrate: It had not finished/,
      );
      await bed.kubectl('delete service other');
      expectField('secrets ci/token', ['data', 'token'], expect.any(String));
      expectField('services ci/web', ['spec', 'clusterIP'], expect.stringMatching(/^10\.96\./));
      expectField('services ci/web', ['spec', 'clusterIPs', 0], expect.stringMatching(/^10\.96\./));
      expectField('jobs ci/migrate', ['spec', 'suspend'], true);
    },
    async deployAgain({ kubectl }) {
      await kubectl('apply', buildJob('migrate'));
      expect(await kubectl('get pods -o name')).toBe('');
    },
  },
  {
    title: 'a revert that is reverted, and then repeated',
    namespace: 'undo',
    found: { burst: /undo +kubectl-patch +configmap page-0 changed, and 1 more$/m },
    deploy: ({ kubectl }) => kubectl('apply', ...buildConfigMaps(2)),
    mistake: ({ kubectl }) => kubectl('patch configmap page-0 page-1 -p {"data":{"text":"wrong"}}'),
    async repair({ bed, kubectl, revert }) {
      const [undo] = findCommands((await revert(0)).stdout);
      await bed.waitUntilStored();
      expect(await bed.run(...undo!.words, '--yes')).toMatchObject({ code: 0 });
      expect(await kubectl('get configmap page-0 page-1 -o jsonpath={.items[*].data.text}')).toBe(
        'wrong wrong',
      );
      await revert(0);
    },
    deployAgain: async ({ kubectl }) =>
      expect(await kubectl('apply', ...buildConfigMaps(2))).toMatch(/^(.* unchanged\n){2}$/),
  },
  {
    title: 'a deletion between two snapshots, without a change log',
    namespace: 'plain',
    found: { burst: /plain +- +deployment web deleted, and 2 more$/m },
    hasChangeLog: false,
    deploy: ({ kubectl }) => kubectl('apply', buildDeployment('web', 1), ...buildConfigMaps(2)),
    mistake: ({ kubectl }) => kubectl('delete', buildDeployment('web', 1), ...buildConfigMaps(2)),
    store: ({ bed }) => bed.compact().then(() => bed.backUp()),
    async repair({ revert }) {
      await revert(5, '--dry-run');
      expect((await revert(5)).stdout).toMatch(/Restored, but check:\n.*plain\/page-0: .* may be outdated/);
      await revert(0);
    },
    deployAgain: ({ kubectl }) => kubectl('apply', buildDeployment('web', 2), ...buildConfigMaps(2)),
  },
];
