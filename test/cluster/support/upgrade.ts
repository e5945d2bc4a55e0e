/* Upgrades a test cluster by one minor version of Kubernetes and of etcd. */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { run } from '@etcd-kloset/testing';
import { buildLayers, type Host } from './hosts.ts';
import { type TestCluster } from './test-cluster.ts';
import { waitFor } from './wait.ts';

export const [OLD_KUBERNETES, NEW_KUBERNETES] = ['1.33', '1.34'];

/** Runs `kubeadm upgrade apply` on the first host, and upgrades its kubelet. The old programs are kept in /root/old. */
export async function upgradeFirstHost({ hosts, desk, controlPlanes }: TestCluster): Promise<void> {
  const [etcd, kubernetes] = (await buildLayers('3.6', NEW_KUBERNETES)).split(':');
  const folders = [`${etcd!}/opt/images/.`, `${kubernetes!}/opt/images/.`, `${kubernetes!}/usr/bin/.`];
  mkdirSync(path.join(hosts.share, 'new'), { recursive: true });
  await run('cp', ['-rlf', ...folders, path.join(hosts.share, 'new')]);
  const [first, ...others] = controlPlanes as [Host, ...Host[]];
  // kubeadm tests the cluster with a pod of the new pause image, which can run on any node.
  await Promise.all([
    importNewImages(first),
    ...others.map((host) => host.importImage('/share/new/pause.tar')),
  ]);
  await desk.sh(`kubectl -n kube-system get configmap kubeadm-config -o yaml |
    sed "s/imageTag: .*/imageTag: $(cat /share/new/etcd-version)-0/" | kubectl replace -f -`);
  // The hosts have no image of CoreDNS.
  await first.sh(`mkdir -p old; cp -n /usr/bin/kube{adm,let} old; install /share/new/kubeadm /usr/bin
    kubeadm upgrade apply "$(cat /share/new/version)" --yes --force --skip-phases addon/coredns --ignore-preflight-errors all`);
  await installKubelet(first, '/share/new');
}

export async function importNewImages(host: Host): Promise<void> {
  await host.sh('for each in /share/new/*.tar; do ctr -n k8s.io images import "$each"; done');
}

/** Installs the kubelet and kubeadm of a folder, as a package manager would. */
export async function installKubelet(host: Host, folder: string): Promise<void> {
  await host.sh(`install ${folder}/kube{adm,let} /usr/bin; systemctl try-restart kubelet`);
}

/** Waits until the API server and the kubelet of a host run a minor version. */
export async function waitForVersion(host: Host, minor: string): Promise<void> {
  const kubectl = `kubectl --request-timeout=10s --server https://${host.address}:6443`;
  await waitFor(`Kubernetes ${minor} on ${host.name}`, async () => {
    const { gitVersion } = JSON.parse(await host.sh(`${kubectl} get --raw /version`)) as {
      gitVersion: string;
    };
    const kubelet = await host.sh(
      `${kubectl} get node ${host.name} -o 'jsonpath={.status.nodeInfo.kubeletVersion}'`,
    );
    return [gitVersion, kubelet].every((version) => version.startsWith(`v${minor}.`));
  });
}
