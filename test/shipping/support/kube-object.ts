import { BlockList, isIPv6 } from 'node:net';
import { type INetworkPolicySpec } from 'kubernetes-models/networking.k8s.io/v1/NetworkPolicySpec';

/** A Kubernetes object. Only the fields that several tests use are typed. */
export interface KubeObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Labels;
    readonly annotations?: Labels;
  };
  readonly spec?: Record<string, unknown>;
  readonly data?: Readonly<Record<string, string>>;
  readonly automountServiceAccountToken?: boolean;
}

export type Labels = Readonly<Record<string, string>>;

export type { IPodSpec as PodSpec } from 'kubernetes-models/v1/PodSpec';
export type { IContainer as Container } from 'kubernetes-models/v1/Container';
export type Selector = NonNullable<INetworkPolicySpec['podSelector']>;

/** Whether a label selector matches these labels. */
export function selects({ matchLabels = {}, matchExpressions = [] }: Selector, labels: Labels): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values = [] }) => {
      const value = labels[key];
      switch (operator) {
        case 'In':
          return value !== undefined && values.includes(value);
        case 'NotIn':
          return value === undefined || !values.includes(value);
        case 'Exists':
          return value !== undefined;
        case 'DoesNotExist':
          return value === undefined;
        default:
          throw new Error(`there is no operator ${operator}`);
      }
    })
  );
}

type EgressRule = NonNullable<INetworkPolicySpec['egress']>[number];

interface Egress {
  readonly to?: readonly {
    readonly ipBlock?: { readonly cidr: string; readonly except?: readonly string[] };
  }[];
  readonly ports?: readonly { readonly port: number; readonly endPort?: number }[];
}

/** Whether the network policies let a pod with these labels connect to an address outside the pod network. */
export function mayReach(
  objects: readonly KubeObject[],
  labels: Labels,
  address: string,
  port: number,
): boolean {
  const isIn = (cidr: string): boolean => {
    const [net, bits] = cidr.split('/') as [string, string];
    const list = new BlockList();
    list.addSubnet(net, Number(bits), isIPv6(net) ? 'ipv6' : 'ipv4');
    return list.check(address, isIPv6(address) ? 'ipv6' : 'ipv4');
  };
  const policies = objects
    .filter(({ kind }) => kind === 'NetworkPolicy')
    .filter(({ spec }) => selects(spec!['podSelector'] as Selector, labels));
  expect(policies.length).toBeGreaterThan(0);
  return policies
    .flatMap(({ spec }) => (spec!['egress'] ?? []) as Egress[])
    .some(
      ({ to, ports }) =>
        ports?.some((each) => port >= each.port && port <= (each.endPort ?? each.port)) !== false &&
        to?.some(
          ({ ipBlock }) => ipBlock !== undefined && isIn(ipBlock.cidr) && !ipBlock.except?.some(isIn),
        ) !== false,
    );
}

/** Whether the network policies let one pod connect to another of its namespace. Namespace selectors match neither. */
export function mayReachPod(objects: readonly KubeObject[], from: Labels, to: Labels, port: number): boolean {
  const policies = objects
    .filter(({ kind }) => kind === 'NetworkPolicy')
    .map(({ spec }) => spec as INetworkPolicySpec);
  const listPoliciesOf = (labels: Labels): INetworkPolicySpec[] =>
    policies.filter(({ podSelector }) => selects(podSelector!, labels));
  const allows = ({ ports }: EgressRule, peers: EgressRule['to'], labels: Labels): boolean =>
    ports?.some((each) => each.port === port) !== false &&
    peers?.some(
      ({ podSelector, namespaceSelector }) =>
        namespaceSelector === undefined && podSelector !== undefined && selects(podSelector, labels),
    ) !== false;
  return (
    listPoliciesOf(from).some(({ egress = [] }) => egress.some((rule) => allows(rule, rule.to, to))) &&
    listPoliciesOf(to).some(({ ingress = [] }) => ingress.some((rule) => allows(rule, rule.from, from)))
  );
}

/** Formats an object for messages, such as `Deployment etcd-kloset/api`. */
export function formatObjectName({ kind, metadata }: KubeObject): string {
  return `${kind} ${metadata.namespace === undefined ? '' : `${metadata.namespace}/`}${metadata.name}`;
}
