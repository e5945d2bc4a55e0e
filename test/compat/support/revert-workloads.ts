/* More rows for the table of incidents: deleted workloads whose pods do not follow from their template and their namespace's rules. */
import { type Incident, type Scene } from './revert-incidents.ts';
import { buildConfigMaps, buildDeployment, buildObject } from './revert-objects.ts';

const nothing = (): Promise<void> => Promise.resolve();

function buildTemplate(name: string, container: object = {}, spec: object = {}): object {
  const containers = [{ name: 'main', image: 'example.test/app:1', ...container }];
  return { metadata: { labels: { app: name } }, spec: { containers, ...spec } };
}

function buildWorkload(kind: string, name: string, spec: object, template = buildTemplate(name)): object {
  return buildObject('apps/v1', kind, name, {
    spec: { selector: { matchLabels: { app: name } }, template, ...spec },
  });
}

/** Lists each pod as the name of its application and its image's tag, such as `web:2`. */
async function listPods({ kubectl }: Scene): Promise<string> {
  const text = await kubectl(
    'get pods -l app -o custom-columns=A:.metadata.labels.app,I:.spec.containers[0].image --no-headers',
  );
  return Array.from(text.matchAll(/^(\S+) .*(:\d+)$/gm), ([, app, tag]) => app! + tag!)
    .sort()
    .join(' ');
}

function waitForPods(scene: Scene, pods: string): Promise<void> {
  return scene.bed.waitFor(`the pods are ${pods}`, async () => expect(await listPods(scene)).toBe(pods));
}

/** No kubelet runs, so the test reports the pods as ready. */
async function markPodsReady({ bed, namespace }: Scene): Promise<void> {
  const collection = `/api/v1/namespaces/${namespace}/pods`;
  for (const { metadata } of (await bed.kube.client.list(collection)).items)
    await bed.kube.client.mergePatch(`${collection}/${metadata.name}/status`, {
      status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
    });
}

const MIXED_PODS = 'canary:1 canary:1 canary:2 manual:1 paused:1 paused:1 stuck:1 stuck:1 stuck:1 stuck:2';
const RULES = [
  buildObject('v1', 'ResourceQuota', 'small', { spec: { hard: { pods: '1', configmaps: '1' } } }),
  buildObject('v1', 'LimitRange', 'small', { spec: { limits: [{ type: 'Container', max: { cpu: '1' } }] } }),
];

export const WORKLOAD_INCIDENTS: readonly Incident[] = [
  {
    title: 'a deleted namespace with a paused, a stuck, a partitioned and a manual rollout',
    namespace: 'rollouts',
    found: { alert: /The namespace rollouts was deleted/ },
    async deploy(scene) {
      const { kubectl } = scene;
      await kubectl(
        'create',
        buildDeployment('paused', 1, 2),
        buildDeployment('stuck', 1, 3),
        buildWorkload('StatefulSet', 'canary', {
          replicas: 3,
          podManagementPolicy: 'Parallel',
          updateStrategy: { rollingUpdate: { partition: 2 } },
        }),
        buildWorkload('StatefulSet', 'manual', { updateStrategy: { type: 'OnDelete' } }),
      );
      await waitForPods(
        scene,
        'canary:1 canary:1 canary:1 manual:1 paused:1 paused:1 stuck:1 stuck:1 stuck:1',
      );
      await markPodsReady(scene);
      await kubectl('rollout pause deployment/paused');
      await kubectl(
        'set image deployment/stuck statefulset/canary statefulset/manual main=example.test/app:2',
      );
      await waitForPods(scene, MIXED_PODS);
    },
    mistake: ({ kubectl }) => kubectl('delete namespace rollouts'),
    async repair(scene) {
      await scene.revert(0);
      expect(await listPods(scene)).toBe(MIXED_PODS);
      expect((await scene.revert(0)).stdout).toContain('0 to restore, 0 to revert');
    },
    async deployAgain(scene) {
      await scene.kubectl('delete pod canary-0');
      await waitForPods(scene, MIXED_PODS);
      await scene.kubectl('rollout undo deployment/stuck');
      await markPodsReady(scene);
      await waitForPods(scene, MIXED_PODS.replace(' stuck:2', ''));
    },
  },
  {
    title: 'a deleted pod whose author chose its node',
    namespace: 'pinned',
    found: { burst: /pinned +- +pod notebook deleted$/m },
    deploy: ({ kubectl }) =>
      kubectl(
        'create',
        buildObject('v1', 'Node', 'with-disk'),
        buildObject('v1', 'Pod', 'notebook', {
          ...buildTemplate('notebook', {}, { nodeName: 'with-disk', automountServiceAccountToken: false }),
          metadata: { name: 'notebook' },
        }),
      ),
    mistake: ({ kubectl }) => kubectl('delete pod notebook --force'),
    repair: ({ revert }) => revert(0),
    deployAgain: ({ kubectl }) => kubectl('delete pod/notebook node/with-disk --force'),
  },
  {
    title: 'a deleted namespace whose objects were older than its quota, its limits and its security level',
    namespace: 'rules',
    found: { alert: /The namespace rules was deleted/ },
    async deploy(scene) {
      const { kubectl } = scene;
      const template = buildTemplate('large', { resources: { requests: { cpu: '2' } } });
      await kubectl(
        'create',
        buildWorkload('Deployment', 'large', { replicas: 3 }, template),
        ...buildConfigMaps(3),
      );
      await waitForPods(scene, 'large:1 large:1 large:1');
      await kubectl('apply --server-side', ...RULES);
      await kubectl('label namespace rules pod-security.kubernetes.io/enforce=restricted');
    },
    mistake: ({ kubectl }) => kubectl('delete namespace rules'),
    async repair(scene) {
      expect((await scene.revert(0)).stderr).toContain('the rules of namespaces rules reject objects');
      expect(await listPods(scene)).toBe('large:1 large:1 large:1');
    },
    async deployAgain({ kubectl }) {
      await expect(kubectl('create configmap further')).rejects.toThrow('exceeded quota');
      expect(
        await kubectl(
          'get quota/small limits/small -o jsonpath={..managedFields[*].manager} --show-managed-fields',
        ),
      ).not.toContain('etcd-kloset');
    },
  },
  {
    title: 'a deleted Deployment whose pods a remaining quota rejects',
    namespace: 'crowded',
    found: { burst: /crowded +- +deployment web deleted$/m },
    async deploy(scene) {
      await scene.kubectl('create', buildDeployment('web', 1, 2));
      await waitForPods(scene, 'web:1 web:1');
      await scene.kubectl('create quota small --hard pods=1');
    },
    mistake: ({ kubectl }) => kubectl('delete deployment web'),
    repair: async ({ revert }) =>
      expect((await revert(5, '--wait', '3s')).stdout).toMatch(
        /Restored, but check:\n.*crowded\/web: It has only [01] of its 2 pods\. .*exceeded quota: small/,
      ),
    deployAgain: nothing,
  },
];
