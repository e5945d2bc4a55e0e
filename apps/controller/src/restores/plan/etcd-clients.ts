import { hasLabels } from '@etcd-kloset/platform';
import { type KubeRequests } from '../../kube/kube-client.ts';
import { buildObjectPath, type Service, type StatefulSet, type Workload } from '../../kube/workloads.ts';
import { type RestoreSpec, type Scalable } from '../../resources/restore-run.ts';
import { readWorkloadReplicas } from '../../products/product-steps.ts';
import { unsupportedFailure } from '../../restore-failure.ts';

/** Returns a test for whether an endpoint addresses the StatefulSet, through a Service or the name of a pod. */
export function createEndpointMatcher(
  statefulSet: StatefulSet,
  services: readonly Service[],
): (endpoint: string) => boolean {
  const labels = statefulSet.spec.template.metadata?.labels ?? {};
  const serviceNames = services
    .filter(({ spec }) => spec.selector !== undefined && hasLabels(labels, spec.selector))
    .map(({ metadata }) => metadata.name);
  const podPattern = `${statefulSet.metadata.name.replaceAll('.', '\\.')}-\\d+\\.`;
  const hostPattern = `(${podPattern})?(${serviceNames.join('|')})(\\.${statefulSet.metadata.namespace!}(\\.svc[\\w.-]*)?)?`;
  const ownEndpointPattern = new RegExp(`^(https?://)?${hostPattern}:\\d+/?$`);
  return (endpoint) => serviceNames.length > 0 && ownEndpointPattern.test(endpoint);
}

/** Finds the Deployments and StatefulSets of the namespace whose command line or variables name this etcd. */
export async function findEtcdClientWorkloads(
  kube: KubeRequests,
  statefulSet: StatefulSet,
  isOwnEndpoint: (endpoint: string) => boolean,
): Promise<Scalable[]> {
  const namespace = statefulSet.metadata.namespace!;
  const clients: Scalable[] = [];
  for (const kind of ['Deployment', 'StatefulSet'] as const) {
    for (const { metadata, spec } of (await kube.list<Workload>(buildObjectPath(kind, namespace))).items) {
      const commandAndEnvWords = spec.template.spec.containers
        .flatMap(({ command = [], args = [], env = [] }) => [
          ...command,
          ...args,
          ...env.map(({ value = '' }) => value),
        ])
        .flatMap((text) => text.split(/[\s,;="']+/));
      if (metadata.uid !== statefulSet.metadata.uid && commandAndEnvWords.some(isOwnEndpoint))
        clients.push({ kind, namespace, name: metadata.name, replicas: spec.replicas });
    }
  }
  return clients;
}

/** @throws RestoreFailure if one of the listed workloads does not exist */
export async function readListedClientWorkloads(
  kube: KubeRequests,
  namespace: string,
  listedClients: NonNullable<RestoreSpec['into']['clients']>,
): Promise<Scalable[]> {
  const workloads = await readWorkloadReplicas(
    kube,
    listedClients.map((each) => ({ ...each, namespace })),
  );
  const missingClient = listedClients.find(
    ({ kind, name }) => !workloads.some((each) => each.kind === kind && each.name === name),
  );
  if (missingClient === undefined) return workloads;
  throw unsupportedFailure(
    `The ${missingClient.kind} ${missingClient.name} in into.clients does not exist in this namespace.`,
  );
}

/** Removes duplicates, such as a client that is both listed and part of a product. */
export function mergeClientWorkloads(...lists: readonly (readonly Scalable[])[]): Scalable[] {
  return [
    ...new Map(lists.flat().map((each) => [`${each.kind}/${each.namespace}/${each.name}`, each])).values(),
  ];
}
