import { type Host } from './hosts.ts';

/**
 * Builds a one-host cluster on a blank host. It has no load balancer and no Services.
 *
 * @param configuration the kubeadm configuration of the test's first cluster
 * @returns its kubeconfig
 */
export async function installOtherCluster(host: Host, name: string, configuration: string): Promise<string> {
  await host.writeFile(
    'cluster.yaml',
    `${configuration}\n`
      .replace(/^controlPlaneEndpoint: .*/m, `clusterName: ${name}`)
      .replace('[addon/coredns]', '[addon/coredns, addon/kube-proxy]'),
  );
  await host.sh('kubeadm init --config cluster.yaml --ignore-preflight-errors=SystemVerification');
  return host.sh('cat /etc/kubernetes/admin.conf');
}
