import { type Host } from './hosts.ts';

/** Since Kubernetes 1.35, cgroup v1 fails this check. */
const ALLOW_CGROUP_V1 = '--ignore-preflight-errors=SystemVerification';

/** Installs Kubernetes on blank hosts as an operator would: `kubeadm init` on the first one, `kubeadm join` on the others. */
export async function installKubernetes(
  desk: Host,
  controlPlanes: readonly Host[],
  workers: readonly Host[],
): Promise<void> {
  const [first, ...others] = controlPlanes as [Host, ...Host[]];
  const [version, etcdVersion] = (await first.sh('cat /opt/images/version /opt/images/etcd-version')).split(
    '\n',
  );
  await first.writeFile('/root/cluster.yaml', formatConfiguration(desk.address, version!, etcdVersion!));
  const key = await first.sh('kubeadm certs certificate-key');
  await first.sh(
    `kubeadm init --config cluster.yaml ${ALLOW_CGROUP_V1}; kubeadm init phase upload-certs --upload-certs --certificate-key ${key}`,
  );
  await desk.writeFile('/etc/kubernetes/admin.conf', await first.sh('cat /etc/kubernetes/admin.conf'));
  const join = await readJoinCommand(first);
  for (const host of others) await host.sh(`${join} --control-plane --certificate-key ${key}`);
  for (const host of workers) await host.sh(join);
  if (workers.length === 0) await desk.sh('kubectl taint nodes --all node-role.kubernetes.io/control-plane-');
  await desk.sh('kubectl wait --for=condition=Ready nodes --all --timeout=10m');
  await desk.sh('kubectl -n kube-system rollout status daemonset/kube-proxy --timeout=10m');
}

async function readJoinCommand(member: Host): Promise<string> {
  return `${await member.sh('kubeadm token create --print-join-command')} ${ALLOW_CGROUP_V1}`;
}

/** Adds a blank host to the control plane of which `member` is a part. */
export async function joinControlPlane(member: Host, host: Host): Promise<void> {
  const key = await member.sh('kubeadm certs certificate-key');
  await member.sh(`kubeadm init phase upload-certs --upload-certs --certificate-key ${key}`);
  await host.sh(`${await readJoinCommand(member)} --control-plane --certificate-key ${key}`);
}

/** Only the timeouts of kubeadm and etcd are raised, for a machine that has other work too. */
function formatConfiguration(loadBalancer: string, version: string, etcdVersion: string): string {
  return `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
skipPhases: [addon/coredns]
timeouts: {controlPlaneComponentHealthCheck: 10m, kubernetesAPICall: 3m}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: ${version}
controlPlaneEndpoint: ${loadBalancer}:6443
networking: {podSubnet: 10.244.0.0/16}
etcd:
  local:
    imageTag: ${etcdVersion}-0
    extraArgs: [{name: heartbeat-interval, value: "300"}, {name: election-timeout, value: "3000"}]
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
oomScoreAdj: 0
failSwapOn: false
failCgroupV1: false
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: 0%, nodefs.inodesFree: 0%, imagefs.available: 0%}
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: iptables
oomScoreAdj: 0
# The size of the conntrack table is a machine-wide setting, and 0 leaves it alone.
conntrack: {maxPerCore: 0}
`;
}
