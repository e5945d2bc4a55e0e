import { formatCountWithNoun, PROGRAM, formatNameList } from '@etcd-kloset/errors';
import { type Check } from '../check-result.ts';
import { type HostProbes, type KubernetesAddresses } from '../host/host-probes.ts';

/** A host with an API server and an admin kubeconfig. */
export interface ApiHost extends KubernetesAddresses {
  readonly name: string;
  readonly probes: Pick<HostProbes, 'getFromApiServer'>;
}

interface Lease {
  readonly metadata: { readonly name: string; readonly labels?: Readonly<Record<string, string>> };
  readonly spec: { readonly holderIdentity?: string; readonly renewTime?: string };
}

interface EndpointSlice {
  readonly endpoints?: readonly { readonly addresses: readonly string[] }[] | null;
  readonly ports?: readonly { readonly port: number }[] | null;
}

/** A load balancer can choose another backend for each connection. */
const ENDPOINT_SAMPLES = 6;
const LEADER_LEASE_NAMES = ['kube-controller-manager', 'kube-scheduler'];
/**
 * A kubelet sends this request before it starts a pod. An API server reports that it is ready before its watch cache
 * has loaded the ConfigMaps, and rejects the request until then.
 */
const ROOT_CA_FROM_CACHE =
  '/api/v1/namespaces/default/configmaps?resourceVersion=0&fieldSelector=metadata.name%3Dkube-root-ca.crt';
const buildLeasesPath = (namespace: string): string =>
  `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`;

/**
 * Checks that Kubernetes works. Restored leases look valid, and the clocks of hosts can differ, so a lease counts only once it has
 * been seen to change. The first call of {@link run} therefore never passes.
 */
export class KubernetesChecks {
  readonly #hosts: readonly [ApiHost, ...ApiHost[]];
  readonly #leftBehind: readonly string[];
  readonly #newNodes: readonly string[];
  /** The renew time of each lease when its namespace was first listed. */
  readonly #firstSeen = new Map<string, ReadonlyMap<string, string | undefined>>();

  /**
   * @param leftBehind names of control-plane nodes that are not part of the recovered cluster
   * @param newNodes the blank hosts that have become control-plane nodes. The nodes that they replace are not waited for
   */
  constructor(
    hosts: readonly [ApiHost, ...ApiHost[]],
    leftBehind: readonly string[],
    newNodes: readonly string[] = [],
  ) {
    this.#newNodes = newNodes;
    this.#hosts = hosts;
    this.#leftBehind = leftBehind;
  }

  async run(): Promise<Check[]> {
    const namedCheckFunctions = [
      ['api-server', () => this.#checkApiServers()],
      ['service', () => this.#checkServiceEndpoints()],
      ['leaders', () => this.#checkLeaderLeases()],
      ['nodes', () => this.#checkNodes()],
    ] as const;
    return Promise.all(
      namedCheckFunctions.map(async ([name, runCheck]): Promise<Check> => {
        try {
          return { name, ...(await runCheck()) };
        } catch (error) {
          if (!(error instanceof UnreadableError)) throw error;
          return { name, ...failedOutcome(error.message, 'Repair the API server first.') };
        }
      }),
    );
  }

  async #checkApiServers(): Promise<Result> {
    for (const { name, local: localServerUrl, probes } of this.#hosts) {
      const { ok, text } = await probes.getFromApiServer({ server: localServerUrl, path: '/readyz' });
      if (!ok) {
        return failedOutcome(
          `the API server on ${name} is not ready: ${text}`,
          `On ${name}, read its log (\`crictl logs\`) and that of the kubelet (\`journalctl -u kubelet\`).`,
        );
      }
      const watchCacheResponse = await probes.getFromApiServer({
        server: localServerUrl,
        path: ROOT_CA_FROM_CACHE,
      });
      if (!watchCacheResponse.ok) {
        return failedOutcome(
          `the API server on ${name} does not serve ConfigMaps yet, so pods cannot start: ${watchCacheResponse.text}`,
          `A large database takes minutes to load. If this lasts, read the API server's log on ${name} (\`crictl logs\`).`,
        );
      }
    }
    const [{ endpoint, probes }] = this.#hosts;
    const { ok, text } = await probes.getFromApiServer({ server: endpoint, path: '/readyz' });
    if (ok && !(await this.#isEndpointOfThisCluster())) {
      return failedOutcome(
        `the control-plane endpoint ${endpoint} leads to another cluster than the checked hosts`,
        'That cluster may be in use, and kubectl on these hosts talks to it. Change the load balancer or the DNS name only if these hosts are to replace it.',
      );
    }
    if (ok)
      return passedOutcome(
        `ready on ${formatNameList(this.#hosts.map(({ name }) => name))}, and at ${endpoint}`,
      );
    return failedOutcome(
      `the control-plane endpoint ${endpoint} is not ready: ${text}`,
      'Point the load balancer or the DNS name at the recovered hosts, and only at them.',
    );
  }

  /**
   * A cluster and its restored copy have the same certificates and objects, but not the same revision. In one cluster,
   * a revision that is read through the endpoint lies between two that are read from the host before and after it.
   */
  async #isEndpointOfThisCluster(): Promise<boolean> {
    const [{ local, endpoint, probes }] = this.#hosts;
    let previous = 0;
    for (const server of [local, ...Array<string>(ENDPOINT_SAMPLES).fill(endpoint), local]) {
      const { ok, text } = await probes.getFromApiServer({ server, path: '/api/v1/namespaces?limit=1' });
      if (!ok) throw new UnreadableError(`it is unknown which cluster answers at ${server}: ${text}`);
      const revision = Number(
        (JSON.parse(text) as { metadata: { resourceVersion: string } }).metadata.resourceVersion,
      );
      if (!(revision >= previous)) return false;
      previous = revision;
    }
    return true;
  }

  async #checkServiceEndpoints(): Promise<Result> {
    const endpointSlice = await this.#getFromAnyApiServer<EndpointSlice>(
      '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes',
    );
    const addresses = (endpointSlice.endpoints ?? []).flatMap((endpoint) => endpoint.addresses);
    const livezResponses = await Promise.all(
      addresses.map((address) => {
        const apiServerUrl = `https://${address.includes(':') ? `[${address}]` : address}:${endpointSlice.ports?.[0]?.port ?? 6443}`;
        return this.#hosts[0].probes.getFromApiServer({ server: apiServerUrl, path: '/livez' });
      }),
    );
    const unreachableAddresses = addresses.filter((_, at) => !livezResponses[at]!.ok);
    if (addresses.length === 0) {
      return failedOutcome('the Service kubernetes lists no API server', 'Read the logs of the API servers.');
    }
    if (unreachableAddresses.length === 0)
      return passedOutcome(`the Service kubernetes lists ${formatNameList(addresses)}, all live`);
    return failedOutcome(
      `the Service kubernetes lists ${formatNameList(unreachableAddresses)}, where no API server answers`,
      `If that host is gone, delete its lease: etcdctl del /registry/masterleases/${unreachableAddresses[0]!}`,
    );
  }

  async #checkLeaderLeases(): Promise<Result> {
    const renewedLeaseNames = await this.#listRenewedLeases('kube-system');
    const missingLeaders = LEADER_LEASE_NAMES.filter((name) => !renewedLeaseNames.has(name));
    if (missingLeaders.length === 0)
      return passedOutcome(`${formatNameList(LEADER_LEASE_NAMES)} renew their leases`);
    return failedOutcome(
      `no ${missingLeaders.join(' or ')} renews its lease`,
      'Read its log on a control-plane host (`crictl logs`).',
    );
  }

  async #checkNodes(): Promise<Result> {
    const renewedLeaseNames = await this.#listRenewedLeases('kube-node-lease');
    const { items } = await this.#getFromAnyApiServer<{ items: Pick<Lease, 'metadata'>[] | null }>(
      '/api/v1/nodes',
    );
    const nodeNames = (items ?? []).map(({ metadata }) => metadata.name);
    const nodesNotRenewingLease = nodeNames.filter((name) => !renewedLeaseNames.has(name));
    // The names of etcd's members do not identify these nodes if etcd is external, or was installed by kubespray.
    const replacedNodes = (this.#newNodes.length === 0 ? [] : (items ?? [])).flatMap(
      ({ metadata: { name, labels = {} } }) =>
        'node-role.kubernetes.io/control-plane' in labels && !this.#newNodes.includes(name) ? name : [],
    );
    const unexpectedlyDownNodes = nodesNotRenewingLease.filter(
      (name) => ![...this.#leftBehind, ...replacedNodes].includes(name),
    );
    if (nodeNames.length === 0)
      return failedOutcome('the cluster has no nodes', 'etcd may be empty: recover from a snapshot.');
    if (unexpectedlyDownNodes.length > 0) {
      return failedOutcome(
        `no kubelet renews the lease of ${formatNameList(unexpectedlyDownNodes)}`,
        'Run `systemctl restart kubelet` there. If a node is gone for good, run `kubectl delete node NAME`.',
      );
    }
    const detail = `the kubelets of ${formatCountWithNoun(nodeNames.length - nodesNotRenewingLease.length, 'node')} renew their leases`;
    if (nodesNotRenewingLease.length === 0) return passedOutcome(detail);
    return {
      status: 'warning',
      detail: `${detail}; ${formatNameList(nodesNotRenewingLease)} did not take part in the recovery`,
      remedy: `Unless they serve a cluster that is in use, rejoin each with \`${PROGRAM} recover --ssh MEMBER --rejoin HOST\`, or run \`kubectl delete node NAME\`.`,
    };
  }

  async #listRenewedLeases(namespace: string): Promise<ReadonlySet<string>> {
    const { items } = await this.#getFromAnyApiServer<{ items: readonly Lease[] }>(
      buildLeasesPath(namespace),
    );
    const initialRenewTimes =
      this.#firstSeen.get(namespace) ??
      new Map(items.map(({ metadata, spec }) => [metadata.name, spec.renewTime]));
    this.#firstSeen.set(namespace, initialRenewTimes);
    const renewedLeases = items.filter(
      ({ metadata, spec }) => spec.holderIdentity && spec.renewTime !== initialRenewTimes.get(metadata.name),
    );
    return new Set(renewedLeases.map(({ metadata }) => metadata.name));
  }

  /** Asks a host's own API server, because the load balancer may still lead to an old cluster. */
  async #getFromAnyApiServer<T>(path: string): Promise<T> {
    let lastFailureText = '';
    for (const { local: localServerUrl, probes } of this.#hosts) {
      const { ok, text } = await probes.getFromApiServer({ server: localServerUrl, path });
      if (ok) return JSON.parse(text) as T;
      lastFailureText = text;
    }
    throw new UnreadableError(`no API server answers: ${lastFailureText}`);
  }
}

class UnreadableError extends Error {}

type Result = Omit<Check, 'name'>;

function passedOutcome(detail: string): Result {
  return { status: 'passed', detail };
}

function failedOutcome(detail: string, remedy: string): Result {
  return { status: 'failed', detail, remedy };
}
