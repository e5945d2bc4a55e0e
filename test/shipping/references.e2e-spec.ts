import { describeWith } from '@etcd-kloset/testing';
import { type KubeObject, formatObjectName, selects, type Selector } from './support/kube-object.ts';
import { buildKustomizations, type Kustomization } from './support/kustomize.ts';
import { type Pod, listPods } from './support/pods.ts';
import { text } from './support/repository.ts';

/** The kustomizations that must be applied together with another one, as their comments say. */
const BESIDE: Readonly<Record<string, readonly string[]>> = {
  base: ['overlays/small'],
  'example/carrier': ['overlays/small'],
  'overlays/monitoring': ['overlays/small'],
  'overlays/redis': ['overlays/small'],
  'store-carrier': ['overlays/small'],
};

await describeWith(buildKustomizations(), 'references between Kubernetes objects', (kustomizations) => {
  const together = ({ name }: Kustomization): KubeObject[] =>
    [name, ...(BESIDE[name] ?? [])].flatMap(
      (each) => kustomizations.find((kustomization) => kustomization.name === each)!.objects,
    );

  it.each(kustomizations)(
    'lead to existing ConfigMaps, service accounts and claims in $name',
    (kustomization) => {
      const { objects } = kustomization;
      const all = together(kustomization);
      const named = listPods(objects).flatMap(({ namespace, spec }) => [
        { kind: 'ServiceAccount', namespace, name: spec.serviceAccountName! },
        ...(spec.volumes ?? []).flatMap(({ configMap, persistentVolumeClaim }) => [
          ...(configMap === undefined ? [] : [{ kind: 'ConfigMap', namespace, name: configMap.name }]),
          ...(persistentVolumeClaim === undefined
            ? []
            : [{ kind: 'PersistentVolumeClaim', namespace, name: persistentVolumeClaim.claimName }]),
        ]),
      ]);
      const missing = named.filter(
        ({ kind, namespace, name }) =>
          !all.some(
            (each) =>
              each.kind === kind && each.metadata.namespace === namespace && each.metadata.name === name,
          ),
      );
      expect(missing).toEqual([]);
    },
  );

  it.each(kustomizations)('lead to an existing namespace in $name', (kustomization) => {
    const all = together(kustomization);
    const namespaces = all.filter(({ kind }) => kind === 'Namespace').map(({ metadata }) => metadata.name);
    for (const { kind, metadata } of kustomization.objects) {
      if (kind !== 'Namespace') expect(namespaces).toContain(metadata.namespace);
    }
  });

  it.each(listSecretReferences(kustomizations))(
    'lead to a Secret that the manual shows how to create: $name, $key',
    ({ name, key }) => {
      const operations = text('docs/services/chart.md') + text('docs/reference/kustomize.md');
      expect(operations).toMatch(new RegExp(`create secret generic ${name}\\b`));
      if (key !== undefined)
        expect(operations).toMatch(new RegExp(`--from-(file|literal)=['"]?${key.replace('.', '\\.')}\\b`));
    },
  );

  it('never include a Secret itself', () => {
    expect(kustomizations.flatMap(({ objects }) => objects.filter(({ kind }) => kind === 'Secret'))).toEqual(
      [],
    );
  });

  it.each(kustomizations)(
    'select at least one pod from each Service, budget, policy and monitor of $name',
    (kustomization) => {
      const { objects } = kustomization;
      const pods = listPods(together(kustomization));
      for (const object of objects) {
        for (const selector of podSelectors(object)) {
          const selected = pods.filter((pod) => isSelected(pod, object, selector));
          expect({ object: formatObjectName(object), selected: selected.length }).not.toMatchObject({
            selected: 0,
          });
        }
      }
    },
  );

  it.each(kustomizations)('select their own pods from each workload of $name', ({ objects }) => {
    for (const object of objects.filter(
      ({ spec }) => spec?.['selector'] !== undefined && spec['template'] !== undefined,
    )) {
      const [pod] = listPods([object]);
      expect(selects(object.spec!['selector'] as Selector, pod!.labels)).toBe(true);
      for (const { labelSelector } of pod!.spec.topologySpreadConstraints ?? []) {
        expect(selects(labelSelector!, pod!.labels)).toBe(true);
      }
    }
  });

  it.each(kustomizations)(
    'lead from each autoscaler of $name to a Deployment without a fixed replica count',
    ({ objects }) => {
      for (const { kind, spec } of objects) {
        if (kind !== 'ScaledObject' && kind !== 'HorizontalPodAutoscaler') continue;
        const { name } = spec!['scaleTargetRef'] as { name: string };
        const target = objects.find((each) => each.kind === 'Deployment' && each.metadata.name === name);
        expect(target?.spec).toBeDefined();
        expect(target!.spec).not.toHaveProperty('replicas');
      }
    },
  );

  it.each(kustomizations)(
    'lead to container ports from each Service and policy of $name',
    (kustomization) => {
      const pods = listPods(together(kustomization));
      for (const object of kustomization.objects) {
        for (const port of listIncomingPorts(object)) {
          const [selector] = podSelectors(object);
          const ports = pods
            .filter((pod) => isSelected(pod, object, selector!))
            .flatMap((pod) => pod.spec.containers.flatMap(({ ports = [] }) => ports));
          expect(
            ports.map(({ name, containerPort }) => (typeof port === 'string' ? name : containerPort)),
          ).toContain(port);
        }
      }
    },
  );
});

/** Returns the object's selectors for pods in its own namespace. */
function podSelectors({ kind, spec = {} }: KubeObject): Selector[] {
  switch (kind) {
    case 'Service':
      return [{ matchLabels: spec['selector'] as Selector['matchLabels'] }];
    case 'PodDisruptionBudget':
    case 'PodMonitor':
      return [spec['selector'] as Selector];
    case 'NetworkPolicy':
      return [spec['podSelector'] as Selector];
    case 'ServiceMonitor':
      // A ServiceMonitor selects Services, and ours have the same labels as their pods.
      return [spec['selector'] as Selector];
    default:
      return [];
  }
}

function isSelected(pod: Pod, { metadata }: KubeObject, selector: Selector): boolean {
  return pod.namespace === metadata.namespace && selects(selector, pod.labels);
}

function listIncomingPorts({ kind, spec = {} }: KubeObject): (string | number)[] {
  if (kind === 'Service')
    return (spec['ports'] as { targetPort: string }[]).map(({ targetPort }) => targetPort);
  if (kind === 'PodMonitor')
    return (spec['podMetricsEndpoints'] as { port: string }[]).map(({ port }) => port);
  if (kind !== 'NetworkPolicy') return [];
  const ingress = (spec['ingress'] ?? []) as { ports: { port: number }[] }[];
  return ingress.flatMap(({ ports }) => ports.map(({ port }) => port));
}

function listSecretReferences(
  kustomizations: readonly Kustomization[],
): { name: string; key: string | undefined }[] {
  const found = new Map<string, { name: string; key: string | undefined }>();
  const add = (name: string, key?: string): void => void found.set(`${name} ${key ?? ''}`, { name, key });
  for (const { spec } of listPods(kustomizations.flatMap(({ objects }) => objects))) {
    for (const { secret, projected } of spec.volumes ?? []) {
      // The numbered Secrets are created like the first one.
      for (const { secret: source } of projected?.sources ?? []) add(source!.name!.replace(/-\d$/, ''));
      if (secret === undefined) continue;
      if (secret.items === undefined) add(secret.secretName!);
      for (const { key } of secret.items ?? []) add(secret.secretName!, key);
    }
    for (const { env = [] } of spec.containers) {
      for (const { valueFrom } of env)
        if (valueFrom?.secretKeyRef) add(valueFrom.secretKeyRef.name!, valueFrom.secretKeyRef.key);
    }
  }
  return [...found.values()];
}
