/** The connection to a Kubernetes API server, which `revert`, the controller and the etcd client share. */

export { KubeTransport } from './kube-transport.ts';
export { findInClusterTarget, type KubeErrorFactory, type KubeTarget, loadKubeTarget } from './kubeconfig.ts';
