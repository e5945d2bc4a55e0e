import {
  findInClusterTarget,
  type KubeErrorFactory,
  type KubeTarget,
  loadKubeTarget,
} from '@etcd-kloset/http/kubernetes';
import { ControllerError } from '../errors.ts';

/** Reads the current context again. @throws ControllerError `controller.bad-kubeconfig` */
export type KubeconfigSource = () => KubeTarget;

export const createConnectionError: KubeErrorFactory = (kind, message, details) =>
  new ControllerError(
    kind === 'kubeconfig' ? 'controller.bad-kubeconfig' : 'kubernetes.unreachable',
    message.charAt(0).toUpperCase() + message.slice(1).replace(/\.?$/, '.'),
    { ...details, retryable: true },
  );

/**
 * Uses the kubeconfig file if one is given, and otherwise the pod's service account. The file is not read
 * until first use.
 * @throws ControllerError `controller.not-configured`
 */
export function findKubeconfig(file: string | undefined, env = process.env): KubeconfigSource {
  if (file !== undefined) return () => loadKubeTarget(file, undefined, createConnectionError);
  const target = findInClusterTarget(env);
  if (target === undefined)
    throw new ControllerError(
      'controller.not-configured',
      'No kubeconfig is configured, and the controller does not run in a pod with a service account.',
      { advice: 'Set controller.kubeconfigFile to the path of a kubeconfig.' },
    );
  return () => target;
}
