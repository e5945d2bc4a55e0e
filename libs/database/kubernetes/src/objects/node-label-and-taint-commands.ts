import { getAtPath, isObject, type JsonObject, getStringAtPath } from '../json.ts';

/** Labels that the kubelet or the cloud provider sets. */
const OWN_LABEL =
  /^((beta\.)?kubernetes\.io\/(arch|os|hostname)$|(node|beta)\.kubernetes\.io\/instance-type$)/;
const CLOUD_LABEL = /^(topology|failure-domain\.beta)\.kubernetes\.io\//;
/** Taints that Kubernetes uses to report the condition of a node. */
const OWN_TAINT = /^node\.(cloudprovider\.)?kubernetes\.io\//;

/**
 * Builds the kubectl commands that restore the labels, taints and cordon that administrators set on a node. A
 * kubelet registers its node without them.
 * @returns The arguments of each command. The list is empty if the object is not a Node.
 */
export function buildNodeCommands(object: JsonObject): readonly (readonly string[])[] {
  if (object['apiVersion'] !== 'v1' || object['kind'] !== 'Node') return [];
  const name = getStringAtPath(object, 'metadata', 'name');
  const labels = getAtPath(object, 'metadata', 'labels');
  const isCloudNode = getStringAtPath(object, 'spec', 'providerID') !== '';
  const userLabelArguments = Object.keys(isObject(labels) ? labels : {})
    .filter((label) => !OWN_LABEL.test(label) && !(isCloudNode && CLOUD_LABEL.test(label)))
    .map((label) => `${label}=${getStringAtPath(labels, label)}`);
  const taints = getAtPath(object, 'spec', 'taints');
  const taintArguments = (Array.isArray(taints) ? (taints as readonly JsonObject[]) : [])
    .filter((taint) => !OWN_TAINT.test(getStringAtPath(taint, 'key')))
    .map(
      (taint) =>
        `${getStringAtPath(taint, 'key')}=${getStringAtPath(taint, 'value')}:${getStringAtPath(taint, 'effect')}`,
    );
  return [
    ...(userLabelArguments.length === 0
      ? []
      : [['kubectl', 'label', '--overwrite', 'node', name, ...userLabelArguments]]),
    ...(taintArguments.length === 0
      ? []
      : [['kubectl', 'taint', '--overwrite', 'node', name, ...taintArguments]]),
    ...(getAtPath(object, 'spec', 'unschedulable') === true ? [['kubectl', 'cordon', name]] : []),
  ];
}
