/*
 * Recognizes the hosts that Cluster API manages. Its controllers replace a Machine whose Node or etcd member looks unhealthy,
 * as all do during a recovery, unless `spec.paused` of the Cluster is set. The annotations are declared in Cluster API's
 * common_types.go.
 */
import { formatShellCommand } from '@etcd-kloset/errors';
import { decodeObject, getAtPath, getStringAtPath } from '@etcd-kloset/kubernetes';

/** A `Cluster` resource of a management cluster. */
export interface ClusterApiCluster {
  readonly namespace: string;
  readonly name: string;
  /** The Machines of the control-plane Nodes. */
  readonly machines: readonly { readonly node: string; readonly machine: string }[];
  readonly pauseCommand: string;
  readonly resumeCommand: string;
}

/** @param encodedNodes the Nodes as etcd stores them */
export function findClusterApiClusters(encodedNodes: readonly Uint8Array[]): ClusterApiCluster[] {
  const managedNodes = encodedNodes
    .map((encoded) => {
      const metadata = getAtPath(decodeObject(encoded)?.object, 'metadata');
      const getAnnotation = (name: string): string =>
        getStringAtPath(metadata, 'annotations', `cluster.x-k8s.io/${name}`);
      return {
        node: getStringAtPath(metadata, 'name'),
        isControlPlane: getAtPath(metadata, 'labels', 'node-role.kubernetes.io/control-plane') !== undefined,
        namespace: getAnnotation('cluster-namespace'),
        name: getAnnotation('cluster-name'),
        machine: getAnnotation('machine'),
      };
    })
    .filter(({ namespace, name }) => namespace !== '' && name !== '');
  // Any kubelet can annotate its own Node, so the workers count only if the control plane has no annotations.
  const controlPlaneNodes = managedNodes.filter(({ isControlPlane }) => isControlPlane);
  const nodesByCluster = Map.groupBy(
    controlPlaneNodes.length > 0 ? controlPlaneNodes : managedNodes,
    ({ namespace, name }) => JSON.stringify([namespace, name]),
  );
  return Array.from(nodesByCluster.values(), (nodes) => {
    const { namespace, name } = nodes[0]!;
    // These forms keep kubectl from taking a name for an option.
    const formatPatch = (paused: boolean): string =>
      formatShellCommand([
        'kubectl',
        'patch',
        `clusters.cluster.x-k8s.io/${name}`,
        `--namespace=${namespace}`,
        '--type=merge',
        '--patch',
        JSON.stringify({ spec: { paused } }),
      ]);
    return {
      namespace,
      name,
      machines: nodes
        .filter(({ isControlPlane, machine }) => isControlPlane && machine !== '')
        .map(({ node, machine }) => ({ node, machine }))
        .sort((a, b) => (a.node < b.node ? -1 : 1)),
      pauseCommand: formatPatch(true),
      resumeCommand: formatPatch(false),
    };
  });
}

/** Returns the lines for the plan. */
export function describePause({ machines, pauseCommand, resumeCommand }: ClusterApiCluster): string[] {
  const machineNames = machines.map(({ machine }) => formatShellCommand([machine])).join(', ');
  return [
    `Cluster API manages this cluster${machines.length === 0 ? '' : `, with the control-plane Machines ${machineNames}`}. Pause its Cluster first, or the management cluster can replace a host during the recovery. Run this against the management cluster:`,
    `  ${pauseCommand}`,
    'Resume it when the cluster works again:',
    `  ${resumeCommand}`,
  ];
}

export function describeResume({ resumeCommand }: ClusterApiCluster): string {
  return `When every control-plane Node is ready and has a Machine, resume Cluster API in the management cluster: ${resumeCommand}`;
}
