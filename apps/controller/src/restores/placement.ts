/*
 * Decides where the members' new volumes are created. A volume ties its member to a zone or a node for good, so the new volumes
 * must let all members start, and must survive the same failures as the old ones.
 */
import { type KubeRequests } from '../kube/kube-client.ts';
import {
  canNodeAcceptPod,
  listNodesMatchingPod,
  matchesSelector,
  matchesNodeSelectorTerms,
  type Node,
  toleratesTaints,
} from '../kube/nodes.ts';
import {
  type LabelSelector,
  type NodeSelectorTerm,
  type Requirement,
  type StatefulSet,
} from '../kube/workloads.ts';

const ZONE = 'topology.kubernetes.io/zone';
export const HOSTNAME = 'kubernetes.io/hostname';

/** The nodes that can reach a volume. Undefined means all nodes. */
export type Location = readonly NodeSelectorTerm[] | undefined;

/** A rule of the pod template that the scheduler enforces between the members. */
interface SpreadRule {
  readonly key: string;
  readonly name: string;
  /** @param counts the number of members in each topology domain that has any */
  readonly allows: (counts: ReadonlyMap<string, number>) => boolean;
}

export class Placement {
  /** The nodes on which a member can start now. */
  readonly #nodes: readonly Node[];
  readonly #rules: readonly SpreadRule[];

  private constructor(statefulSet: StatefulSet, selected: readonly Node[]) {
    this.#nodes = selected.filter((node) => canNodeAcceptPod(node, statefulSet.spec.template.spec));
    this.#rules = listSpreadRules(statefulSet, selected);
  }

  static async read(kube: KubeRequests, statefulSet: StatefulSet): Promise<Placement> {
    return new Placement(statefulSet, await listNodesMatchingPod(kube, statefulSet.spec.template.spec));
  }

  isReachable(location: Location): boolean {
    return this.#nodes.some((node) => matchesNodeSelectorTerms(node, location));
  }

  /**
   * Chooses the location for a member that has no reachable volume: the zone with the fewest members, and a node that
   * has no member.
   */
  chooseNewLocation(otherLocations: readonly Location[]): Location {
    let candidates = this.#nodes;
    const matchExpressions: Requirement[] = [];
    const narrowCandidates = (requirement: Requirement): void => {
      const remainingNodes = candidates.filter((node) =>
        matchesNodeSelectorTerms(node, [{ matchExpressions: [requirement] }]),
      );
      if (remainingNodes.length === 0) return;
      candidates = remainingNodes;
      matchExpressions.push(requirement);
    };
    const hosts = this.#listDomainsOfPinnedVolumes(otherLocations, HOSTNAME);
    if (hosts.length > 0) narrowCandidates({ key: HOSTNAME, operator: 'NotIn', values: hosts });
    for (const key of new Set([...this.#rules.map((rule) => rule.key), ZONE])) {
      const takenDomains = this.#listDomainsOfPinnedVolumes(otherLocations, key);
      const countInDomain = (domain: string): number => takenDomains.filter((each) => each === domain).length;
      const [emptiestDomain] = listTopologyDomains(candidates, key).sort(
        (a, b) => countInDomain(a) - countInDomain(b),
      );
      if (key !== HOSTNAME && emptiestDomain !== undefined)
        narrowCandidates({ key, operator: 'In', values: [emptiestDomain] });
    }
    return matchExpressions.length === 0 ? undefined : [{ matchExpressions }];
  }

  /** Returns why the scheduler could not start all members on volumes in these places. */
  findUnschedulableReason(locations: readonly Location[]): string | undefined {
    if (!locations.every((location) => this.isReachable(location)))
      return 'a member would have no node that is ready and accepts it';
    const violatedRule = this.#rules.find(({ key, allows }) => {
      const counts = new Map<string, number>();
      const countInDomain = (domain: string): number => counts.get(domain) ?? 0;
      const domainsPerMember = locations.map((location) => this.#listReachableDomains(location, key));
      // The members with the fewest choices are placed first.
      for (const domains of domainsPerMember.sort((a, b) => a.length - b.length)) {
        const [emptiestDomain] = domains.sort((a, b) => countInDomain(a) - countInDomain(b));
        if (emptiestDomain !== undefined) counts.set(emptiestDomain, countInDomain(emptiestDomain) + 1);
      }
      return !allows(counts);
    });
    return (
      violatedRule &&
      `the members' ${violatedRule.name} for ${violatedRule.key} cannot be met on the nodes that are ready`
    );
  }

  /** Returns an explanation if the new volumes span fewer zones or nodes than the old volumes that are still reachable. */
  describeReducedSpread(
    oldLocations: readonly Location[],
    restoredLocations: readonly Location[],
  ): string | undefined {
    for (const key of [ZONE, HOSTNAME]) {
      const [oldDomains, restoredDomains] = [oldLocations, restoredLocations].map((each) =>
        this.#listDomainsOfPinnedVolumes(each, key),
      ) as [string[], string[]];
      if (
        restoredDomains.length === restoredLocations.length &&
        new Set(restoredDomains).size < new Set(oldDomains).size
      )
        return `they have ${key} ${restoredDomains.join(', ')}, and the old ones have ${oldDomains.join(', ')}`;
    }
    return undefined;
  }

  /** Lists the topology domain, such as the zone, of each volume that is reachable from exactly one domain. */
  #listDomainsOfPinnedVolumes(locations: readonly Location[], key: string): string[] {
    return locations.flatMap((location) => {
      const domains = location === undefined ? [] : this.#listReachableDomains(location, key);
      return domains.length === 1 ? domains : [];
    });
  }

  #listReachableDomains(location: Location, key: string): string[] {
    return listTopologyDomains(
      this.#nodes.filter((node) => matchesNodeSelectorTerms(node, location)),
      key,
    );
  }
}

/** Describes a location for people, such as `topology.kubernetes.io/zone=b`. */
export function formatLocation(location: Location): string {
  const labelTexts = (location ?? [])
    .flatMap(({ matchExpressions = [], matchFields = [] }) => [...matchExpressions, ...matchFields])
    .flatMap(({ key, operator, values: names = [] }) =>
      operator === 'In' ? [`${key}=${names.join(',')}`] : [],
    );
  return labelTexts.join(' ') || 'any node';
}

function listTopologyDomains(nodes: readonly Node[], key: string): string[] {
  return [...new Set(nodes.flatMap(({ metadata }) => metadata.labels?.[key] ?? []))].sort();
}

function listSpreadRules({ spec: { template } }: StatefulSet, nodes: readonly Node[]): SpreadRule[] {
  const { affinity, topologySpreadConstraints = [] } = template.spec;
  const selectsMembers = ({ labelSelector }: { readonly labelSelector?: LabelSelector }): boolean =>
    labelSelector !== undefined && matchesSelector(template.metadata?.labels, labelSelector);
  const antiAffinityRules = (affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [])
    .filter(selectsMembers)
    .map(({ topologyKey }): SpreadRule => ({
      key: topologyKey,
      name: 'required anti-affinity',
      allows: (counts) => Math.max(...counts.values()) <= 1,
    }));
  const topologySpreadRules = topologySpreadConstraints
    .filter((each) => each.whenUnsatisfiable === 'DoNotSchedule' && selectsMembers(each))
    .map(({ topologyKey, maxSkew, minDomains = 1, nodeTaintsPolicy }): SpreadRule => {
      // By default, the scheduler counts a zone in a spread constraint even when all of the zone's nodes are lost.
      const countedNodes = nodes.filter(
        (node) => nodeTaintsPolicy !== 'Honor' || toleratesTaints(node, template.spec),
      );
      const domains = listTopologyDomains(countedNodes, topologyKey);
      return {
        key: topologyKey,
        name: 'topology spread constraint',
        allows(counts) {
          const minCount =
            domains.length < minDomains ? 0 : Math.min(...domains.map((each) => counts.get(each) ?? 0));
          return Math.max(...counts.values()) - minCount <= maxSkew;
        },
      };
    });
  return [...antiAffinityRules, ...topologySpreadRules];
}
