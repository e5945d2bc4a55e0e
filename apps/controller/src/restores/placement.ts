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
  /** @param memberCountByDomain the number of members in each topology domain that has any */
  readonly allowsMemberCounts: (memberCountByDomain: ReadonlyMap<string, number>) => boolean;
}

export class Placement {
  /** The nodes on which a member can start now. */
  readonly #schedulableNodes: readonly Node[];
  readonly #spreadRules: readonly SpreadRule[];

  private constructor(statefulSet: StatefulSet, selected: readonly Node[]) {
    this.#schedulableNodes = selected.filter((node) =>
      canNodeAcceptPod(node, statefulSet.spec.template.spec),
    );
    this.#spreadRules = listSpreadRules(statefulSet, selected);
  }

  static async read(kube: KubeRequests, statefulSet: StatefulSet): Promise<Placement> {
    return new Placement(statefulSet, await listNodesMatchingPod(kube, statefulSet.spec.template.spec));
  }

  hasSchedulableNodeAt(location: Location): boolean {
    return this.#schedulableNodes.some((node) => matchesNodeSelectorTerms(node, location));
  }

  /**
   * Chooses the location for a member that has no reachable volume: the zone with the fewest members, and a node that
   * has no member.
   */
  chooseNewLocation(otherLocations: readonly Location[]): Location {
    let candidateNodes = this.#schedulableNodes;
    const matchExpressions: Requirement[] = [];
    const narrowCandidates = (requirement: Requirement): void => {
      const remainingNodes = candidateNodes.filter((node) =>
        matchesNodeSelectorTerms(node, [{ matchExpressions: [requirement] }]),
      );
      if (remainingNodes.length === 0) return;
      candidateNodes = remainingNodes;
      matchExpressions.push(requirement);
    };
    const occupiedHostnames = this.#listDomainsOfPinnedVolumes(otherLocations, HOSTNAME);
    if (occupiedHostnames.length > 0)
      narrowCandidates({ key: HOSTNAME, operator: 'NotIn', values: occupiedHostnames });
    for (const topologyKey of new Set([...this.#spreadRules.map((rule) => rule.key), ZONE])) {
      const takenDomains = this.#listDomainsOfPinnedVolumes(otherLocations, topologyKey);
      const countMembersInDomain = (domain: string): number =>
        takenDomains.filter((each) => each === domain).length;
      const [emptiestDomain] = listTopologyDomains(candidateNodes, topologyKey).sort(
        (a, b) => countMembersInDomain(a) - countMembersInDomain(b),
      );
      if (topologyKey !== HOSTNAME && emptiestDomain !== undefined)
        narrowCandidates({ key: topologyKey, operator: 'In', values: [emptiestDomain] });
    }
    return matchExpressions.length === 0 ? undefined : [{ matchExpressions }];
  }

  /** Returns why the scheduler could not start all members on volumes in these places. */
  findUnschedulableReason(locations: readonly Location[]): string | undefined {
    if (!locations.every((location) => this.hasSchedulableNodeAt(location)))
      return 'a member would have no node that is ready and accepts it';
    const violatedRule = this.#spreadRules.find(({ key, allowsMemberCounts: allows }) => {
      const memberCountByDomain = new Map<string, number>();
      const countMembersInDomain = (domain: string): number => memberCountByDomain.get(domain) ?? 0;
      const domainsPerMember = locations.map((location) => this.#listReachableDomains(location, key));
      // The members with the fewest choices are placed first.
      for (const domains of domainsPerMember.sort((a, b) => a.length - b.length)) {
        const [emptiestDomain] = domains.sort((a, b) => countMembersInDomain(a) - countMembersInDomain(b));
        if (emptiestDomain !== undefined)
          memberCountByDomain.set(emptiestDomain, countMembersInDomain(emptiestDomain) + 1);
      }
      return !allows(memberCountByDomain);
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
    for (const topologyKey of [ZONE, HOSTNAME]) {
      const [oldDomains, restoredDomains] = [oldLocations, restoredLocations].map((each) =>
        this.#listDomainsOfPinnedVolumes(each, topologyKey),
      ) as [string[], string[]];
      if (
        restoredDomains.length === restoredLocations.length &&
        new Set(restoredDomains).size < new Set(oldDomains).size
      )
        return `they have ${topologyKey} ${restoredDomains.join(', ')}, and the old ones have ${oldDomains.join(', ')}`;
    }
    return undefined;
  }

  /** Lists the topology domain, such as the zone, of each volume that is reachable from exactly one domain. */
  #listDomainsOfPinnedVolumes(locations: readonly Location[], topologyKey: string): string[] {
    return locations.flatMap((location) => {
      const domains = location === undefined ? [] : this.#listReachableDomains(location, topologyKey);
      return domains.length === 1 ? domains : [];
    });
  }

  #listReachableDomains(location: Location, topologyKey: string): string[] {
    return listTopologyDomains(
      this.#schedulableNodes.filter((node) => matchesNodeSelectorTerms(node, location)),
      topologyKey,
    );
  }
}

/** Describes a location for people, such as `topology.kubernetes.io/zone=b`. */
export function formatLocation(location: Location): string {
  const labelTexts = (location ?? [])
    .flatMap(({ matchExpressions = [], matchFields = [] }) => [...matchExpressions, ...matchFields])
    .flatMap(({ key, operator, values: labelValues = [] }) =>
      operator === 'In' ? [`${key}=${labelValues.join(',')}`] : [],
    );
  return labelTexts.join(' ') || 'any node';
}

function listTopologyDomains(nodes: readonly Node[], topologyKey: string): string[] {
  return [...new Set(nodes.flatMap(({ metadata }) => metadata.labels?.[topologyKey] ?? []))].sort();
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
      allowsMemberCounts: (memberCountByDomain) => Math.max(...memberCountByDomain.values()) <= 1,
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
        allowsMemberCounts(memberCountByDomain) {
          const fewestMembersInDomain =
            domains.length < minDomains
              ? 0
              : Math.min(...domains.map((each) => memberCountByDomain.get(each) ?? 0));
          return Math.max(...memberCountByDomain.values()) - fewestMembersInDomain <= maxSkew;
        },
      };
    });
  return [...antiAffinityRules, ...topologySpreadRules];
}
