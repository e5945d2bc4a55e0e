import { describeWith, EtcdCluster, KubeApiserver, requireKubeApiserver } from '@etcd-kloset/testing';
import { parseAllDocuments } from 'yaml';
import { type KubeObject, formatObjectName } from '../shipping/support/kube-object.ts';
import { chartVariants } from '../shipping/support/chart.ts';
import { buildKustomizations } from '../shipping/support/kustomize.ts';
import { listPods } from '../shipping/support/pods.ts';
import { text } from '../shipping/support/repository.ts';
import { schemalessCrd } from './support/schemaless-crd.ts';

/**
 * Custom resources of third-party operators. They have no schema here.
 * test/shipping/kubernetes-schemas.e2e-spec.ts validates their fields against the operators' types.
 */
const CUSTOM = {
  'keda.sh/v1alpha1': ['ScaledObject'],
  'monitoring.coreos.com/v1': ['ServiceMonitor', 'PodMonitor', 'PrometheusRule'],
};

/** Manifests that users apply directly, without Helm or Kustomize. */
const FILES = [
  'docs/kubernetes/kubeadm-cronjob.yaml',
  'docs/kubernetes/openshift.yaml',
  'k8s/example/volume.yaml',
  'k8s/example/cronjob/volume.yaml',
];

await describeWith(
  Promise.all([requireKubeApiserver(), buildKustomizations(), chartVariants()]),
  'a kube-apiserver with strict validation',
  ([program, kustomizations, variants]) => {
    const files = FILES.map((name) => ({
      name,
      objects: parseAllDocuments(text(name)).map((document) => document.toJS() as KubeObject),
    }));
    const given = [...kustomizations, ...variants, ...files];
    let etcd: EtcdCluster;
    let kube: KubeApiserver;
    const places = new Map<string, string>();

    beforeAll(async () => {
      etcd = await EtcdCluster.start();
      kube = await KubeApiserver.start(program, {
        etcd: etcd.endpoints,
        // As in real clusters, allow privileged pods and leave restrictions to each namespace's policy.
        flags: ['--allow-privileged'],
      });
      for (const definition of Object.entries(CUSTOM).flatMap(([version, kinds]) =>
        kinds.map((kind) => schemalessCrd(version, kind)),
      ))
        await kube.client.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', definition);
      const all = given.flatMap(({ objects }) => objects);
      for (const version of new Set(all.map(({ apiVersion }) => apiVersion))) {
        const place = version.includes('/') ? `/apis/${version}` : `/api/${version}`;
        const kinds = new Set(all.filter(({ apiVersion }) => apiVersion === version).map(({ kind }) => kind));
        for (const { kind, name } of await listResources(place, kinds.size))
          if (!name.includes('/')) places.set(`${version} ${kind}`, `${place}/NAMESPACE${name}`);
      }
      // The API server rejects namespaced objects until their namespace exists.
      for (const name of new Set(all.flatMap(({ metadata }) => metadata.namespace ?? []))) {
        if (name !== 'kube-system') await kube.client.create('/api/v1/namespaces', { metadata: { name } });
      }
    });
    afterAll(async () => {
      await kube.stop();
      await etcd.stop();
    });

    /** Waits until at least `least` kinds are served, which takes a moment after a CRD is created. */
    async function listResources(place: string, least: number): Promise<{ kind: string; name: string }[]> {
      for (;;) {
        const found = await kube.client
          .get<{ resources: { kind: string; name: string }[] }>(place)
          .catch(() => ({ resources: [] }));
        if (new Set(found.resources.map(({ kind }) => kind)).size >= least) return found.resources;
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    }

    /** Creates the object as a dry run. Returns the reason if the server rejects it. */
    async function refusal(object: KubeObject): Promise<string | undefined> {
      const { apiVersion, kind, metadata } = object;
      const { namespace } = metadata;
      const place = places
        .get(`${apiVersion} ${kind}`)!
        .replace('NAMESPACE', namespace === undefined ? '' : `namespaces/${namespace}/`);
      try {
        await kube.client.create(`${place}?dryRun=All&fieldValidation=Strict`, object);
        return undefined;
      } catch (error) {
        const isThere = kind === 'Namespace' && String(error).includes('AlreadyExists');
        return isThere ? undefined : `${formatObjectName(object)}: ${String(error)}`;
      }
    }

    it.each(given)('accepts $name and its pods', async ({ objects }) => {
      // Apply this variant's namespace labels, because variants use different Pod Security levels.
      for (const { metadata } of objects.filter(({ kind }) => kind === 'Namespace'))
        await kube.client.mergePatch(`/api/v1/namespaces/${metadata.name}`, { metadata });
      const pods = listPods(objects).map(({ kind, name, namespace, labels, spec }) => ({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: `${name}-0`, namespace, labels },
        // The StatefulSet controller would add the volume for the claim template.
        spec: {
          ...spec,
          volumes: [
            ...(spec.volumes ?? []),
            ...(kind === 'StatefulSet' ? [{ name: 'data', emptyDir: {} }] : []),
          ],
        },
      }));
      const refused = await Promise.all([...objects, ...(pods as unknown as KubeObject[])].map(refusal));
      expect(refused.filter((each) => each !== undefined)).toEqual([]);
    });

    it('rejects a misspelled field and a pod that violates the Pod Security level', async () => {
      const of = { apiVersion: 'v1', metadata: { name: 'x', namespace: 'etcd-kloset' } };
      const service = { ...of, kind: 'Service', spec: { ports: [{ port: 80, targetprot: 80 }] } };
      expect(await refusal(service)).toMatch(/unknown field.*targetprot/);
      const pod = { ...of, kind: 'Pod', spec: { containers: [{ name: 'x', image: 'x' }] } };
      expect(await refusal(pod)).toMatch(/violates PodSecurity/);
    });
  },
);
