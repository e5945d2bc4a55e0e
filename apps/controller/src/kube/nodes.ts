/* The scheduler's rules for which nodes a pod may use. */
import { type KubeRequests } from './kube-client.ts';
import { type KubeObject } from './kube-object.ts';
import {
  type LabelSelector,
  type NodeSelectorTerm,
  type PodSpec,
  type Requirement,
  type Toleration,
} from './workloads.ts';

const NODES = '/api/v1/nodes';

export interface Node extends KubeObject {
  readonly spec?: {
    readonly unschedulable?: boolean;
    readonly taints?: readonly { readonly key: string; readonly value?: string; readonly effect: string }[];
  };
  readonly status?: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] };
}

/** Lists the nodes that the pod's selector and required affinity allow, whatever their state. */
export async function listNodesMatchingPod(
  kube: KubeRequests,
  { nodeSelector, affinity }: PodSpec,
): Promise<Node[]> {
  const requiredAffinityTerms =
    affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  const { items } = await kube.list<Node>(NODES);
  return items.filter(
    (node) =>
      matchesSelector(node.metadata.labels, { matchLabels: nodeSelector }) &&
      matchesNodeSelectorTerms(node, requiredAffinityTerms),
  );
}

/** Whether a node is gone or its kubelet has stopped reporting, so that it will not confirm that a pod has terminated. */
export async function isNodeLost(kube: KubeRequests, name: string): Promise<boolean> {
  const node = await kube.find<Node>(`${NODES}/${encodeURIComponent(name)}`);
  return node === undefined || !isReady(node);
}

export function canNodeAcceptPod(node: Node, pod: PodSpec): boolean {
  return isReady(node) && node.spec?.unschedulable !== true && toleratesTaints(node, pod);
}

export function toleratesTaints({ spec }: Node, { tolerations = [] }: PodSpec): boolean {
  return (spec?.taints ?? []).every((taint) => {
    const toleratesTaint = ({ key = '', operator, value = '', effect = '' }: Toleration): boolean =>
      ['', taint.key].includes(key) &&
      ['', taint.effect].includes(effect) &&
      (operator === 'Exists' || value === (taint.value ?? ''));
    return taint.effect === 'PreferNoSchedule' || tolerations.some(toleratesTaint);
  });
}

/** Without terms, every node matches. */
export function matchesNodeSelectorTerms(
  { metadata }: Node,
  terms: readonly NodeSelectorTerm[] | undefined,
): boolean {
  const matchesTerm = ({ matchExpressions, matchFields = [] }: NodeSelectorTerm): boolean =>
    matchesSelector(metadata.labels, { matchExpressions }) &&
    matchFields.every((each) => meetsRequirement(metadata.name, each));
  return terms?.some(matchesTerm) ?? true;
}

export function matchesSelector(
  labels: Readonly<Record<string, string>> = {},
  { matchLabels = {}, matchExpressions = [] }: LabelSelector,
): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every((each) => meetsRequirement(labels[each.key], each))
  );
}

function meetsRequirement(value: string | undefined, { operator, values = [] }: Requirement): boolean {
  if (value === undefined) return operator === 'NotIn' || operator === 'DoesNotExist';
  return {
    In: values.includes(value),
    NotIn: !values.includes(value),
    Exists: true,
    DoesNotExist: false,
    Gt: Number(value) > Number(values[0]),
    Lt: Number(value) < Number(values[0]),
  }[operator];
}

function isReady({ status }: Node): boolean {
  return status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;
}
