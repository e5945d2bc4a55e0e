import { readFile } from 'node:fs/promises';
import { type EtcdCluster } from '../etcd/etcd-cluster.ts';
import { KubeApiserver } from './kube-apiserver.ts';
import { StreamingKubelet } from './streaming-kubelet.ts';

const NAMESPACE = 'kube-system';
const IN_NAMESPACE = `/api/v1/namespaces/${NAMESPACE}`;
const RBAC = `/apis/rbac.authorization.k8s.io/v1/namespaces/${NAMESPACE}`;

export interface ForwardedControlPlane {
  readonly apiserver: KubeApiserver;
  /** One for each member, in the same order. */
  readonly kubelets: readonly StreamingKubelet[];
  /** The field of a cluster's definition. */
  readonly portForward: {
    readonly server: string;
    readonly pods: { endpoint: string; namespace: string; name: string }[];
  };
  /** The token may only forward ports to the members' pods. */
  readonly credentials: Readonly<Record<'ca' | 'cert' | 'key' | 'apiServerCa' | 'apiServerToken', string>>;
  /** Creates a service account without permissions, and returns its token. */
  createToken(account: string): Promise<string>;
  stop(): Promise<void>;
}

/**
 * Starts an API server on a cluster with mutual TLS, and gives each member a node, a pod and a kubelet, as in kubeadm.
 *
 * @param program the result of `requireKubeApiserver`
 */
export async function startForwardedControlPlane(
  program: string,
  etcd: EtcdCluster,
): Promise<ForwardedControlPlane> {
  const [certificates, clientCertificate] = [etcd.certificates!, etcd.clientCertificate!];
  const apiserver = await KubeApiserver.start(program, {
    etcd: etcd.endpoints,
    certificates,
    flags: [
      `--etcd-cafile=${certificates.ca}`,
      `--etcd-certfile=${clientCertificate.cert}`,
      `--etcd-keyfile=${clientCertificate.key}`,
      '--kubelet-preferred-address-types=InternalIP',
      `--client-ca-file=${certificates.ca}`,
    ],
  });
  const { client } = apiserver;
  const kubelets = await Promise.all(etcd.members.map(() => StreamingKubelet.start(certificates.server)));
  const pods = etcd.members.map(({ name, endpoint }) => ({
    endpoint,
    namespace: NAMESPACE,
    name: `etcd-${name}`,
  }));
  for (const [index, { name }] of etcd.members.entries()) {
    await client.create('/api/v1/nodes', {
      metadata: { name },
      status: {
        addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
        daemonEndpoints: { kubeletEndpoint: { Port: kubelets[index]!.port } },
      },
    });
    await client.create(`${IN_NAMESPACE}/pods`, {
      metadata: { name: pods[index]!.name },
      spec: { nodeName: name, hostNetwork: true, containers: [{ name: 'etcd', image: 'etcd' }] },
    });
  }
  const metadata = { name: 'port-forward' };
  const resourceNames = pods.map(({ name }) => name);
  await client.create(`${RBAC}/roles`, {
    metadata,
    rules: [{ apiGroups: [''], resources: ['pods/portforward'], resourceNames, verbs: ['get', 'create'] }],
  });
  await client.create(`${RBAC}/rolebindings`, {
    metadata,
    roleRef: { kind: 'Role', ...metadata },
    subjects: [{ kind: 'ServiceAccount', ...metadata }],
  });
  const createToken = async (account: string): Promise<string> => {
    await client.create(`${IN_NAMESPACE}/serviceaccounts`, { metadata: { name: account } });
    const { status } = await client.create(`${IN_NAMESPACE}/serviceaccounts/${account}/token`, { spec: {} });
    return (status as { token: string }).token;
  };
  const ca = await readFile(certificates.ca, 'utf8');
  return {
    apiserver,
    kubelets,
    portForward: { server: apiserver.url, pods },
    credentials: {
      ca,
      cert: await readFile(clientCertificate.cert, 'utf8'),
      key: await readFile(clientCertificate.key, 'utf8'),
      apiServerCa: ca,
      apiServerToken: await createToken(metadata.name),
    },
    createToken,
    async stop() {
      await apiserver.stop();
      for (const kubelet of kubelets) kubelet.stop();
    },
  };
}
