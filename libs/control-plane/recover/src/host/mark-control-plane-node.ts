import { findApiServer } from '@etcd-kloset/hosts';
import { type HostContext } from '../host-context.ts';
import { callApiServer } from './host-probes.ts';

const ROLE = 'node-role.kubernetes.io/control-plane';

interface Node {
  readonly metadata: { readonly resourceVersion: string };
  readonly spec: { readonly taints?: readonly { readonly key: string }[] };
}

/**
 * Gives a node kubeadm's labels and taint, through this host's own API server. kubeadm would use the load balancer,
 * which can lead to another cluster.
 *
 * @returns false if the node has not registered yet, or the request must be repeated for another reason
 */
export async function markControlPlaneNode(context: HostContext, name: string): Promise<boolean> {
  const server = (await findApiServer(context.hostFileSystem))?.url;
  if (server === undefined) return false;
  const path = `/api/v1/nodes/${name}`;
  let answer = await callApiServer(context, server, path);
  if (answer.ok) {
    const { metadata, spec } = JSON.parse(answer.text) as Node;
    answer = await callApiServer(context, server, path, {
      metadata: {
        resourceVersion: metadata.resourceVersion,
        labels: { [ROLE]: '', 'node.kubernetes.io/exclude-from-external-load-balancers': '' },
      },
      spec: {
        taints: [
          ...(spec.taints ?? []).filter(({ key }) => key !== ROLE),
          { key: ROLE, effect: 'NoSchedule' },
        ],
      },
    });
  }
  if (!answer.ok) {
    context.report.waitingFor(
      answer.text.startsWith('HTTP 404')
        ? 'the kubelet has not registered its node yet'
        : 'the API server does not accept changes to the node yet',
    );
  }
  return answer.ok;
}
