/** The connection to a Kubernetes API server, which `revert` and the controller share. */

export { KubeTransport } from './kube-transport.ts';
export { findInClusterTarget, type KubeErrorFactory, type KubeTarget, loadKubeTarget } from './kubeconfig.ts';
