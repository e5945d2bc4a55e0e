import { type SnapshotSummary } from '@etcd-kloset/kloset';

/** The StatefulSet of a cluster that the controller declared. All names are safe to use in a shell command. */
export interface DeclaredStatefulSet {
  /** Undefined if the controller serves only one management cluster. */
  readonly management: string | undefined;
  readonly namespace: string;
  readonly statefulSet: string;
}

const KUBERNETES_NAME = /^[a-z0-9][a-z0-9-]*(\.[a-z0-9][a-z0-9-]*)*$/;
/** Matches the URL of a StatefulSet's pod: `SET-ORDINAL.SERVICE[.NAMESPACE[.svc[.DOMAIN]]]`. */
const POD_URL =
  /^(?:https?:\/\/)?(?<set>[a-z0-9][a-z0-9-]*)-(?:0|[1-9]\d{0,2})\.[a-z0-9-]+(?:\.(?<namespace>[a-z0-9-]+)(?:\.svc(?:\.[a-z0-9.-]+)?)?)?:\d+$/;

/**
 * Finds the StatefulSet of a snapshot from its members' peer URLs. Returns undefined unless the controller
 * declared the cluster, and all members are pods of one StatefulSet in the namespace that declared it.
 */
export function findDeclaredStatefulSet({
  cluster,
  labels,
  etcd,
}: Pick<SnapshotSummary, 'cluster' | 'labels' | 'etcd'>): DeclaredStatefulSet | undefined {
  if (labels['etcd-kloset.io/declared-by'] !== 'controller' || !KUBERNETES_NAME.test(cluster))
    return undefined;
  const parsedPodUrls = etcd.members.map(({ peerUrls }) => peerUrls.map(parsePodUrl).find(Boolean));
  const [firstParsedPodUrl] = parsedPodUrls;
  if (firstParsedPodUrl === undefined) return undefined;
  if (
    parsedPodUrls.some(
      (pod) => pod?.set !== firstParsedPodUrl.set || pod.namespace !== firstParsedPodUrl.namespace,
    )
  )
    return undefined;
  // k0smotron's peer URLs omit the namespace, but the endpoint that the backup read has it.
  const namespace = firstParsedPodUrl.namespace ?? parsePodUrl(etcd.endpoint ?? '')?.namespace;
  // The cluster's name is `[MANAGEMENT.]NAMESPACE.NAME`, and NAME can contain dots.
  const leadingNameParts = cluster.split('.').slice(0, -1);
  if (namespace === undefined || !leadingNameParts.slice(0, 2).includes(namespace)) return undefined;
  return {
    management: leadingNameParts[0] === namespace ? undefined : leadingNameParts[0],
    namespace,
    statefulSet: firstParsedPodUrl.set,
  };
}

function parsePodUrl(url: string) {
  return POD_URL.exec(url)?.groups as { readonly set: string; readonly namespace?: string } | undefined;
}
