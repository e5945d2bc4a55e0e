import { createHmac, createPrivateKey } from 'node:crypto';
import { isIPv6 } from 'node:net';
import { connectEtcd } from '@etcd-kloset/etcd';
import {
  detectEtcdMember,
  findApiServer,
  type HostFiles,
  type KubeCredentials,
  readHostText,
  readKubeconfig,
} from '@etcd-kloset/hosts';
import { CliError } from '../cli-error.ts';
import { UsageError } from '../usage-error.ts';

export interface KubeadmHost {
  readonly root: string;
  readonly cluster: string;
  /** The part of each request that says which cluster and which host send it. */
  readonly identity: {
    readonly secret: string;
    readonly etcdClusterId: string;
    readonly members: { readonly name: string; readonly endpoint: string }[];
    readonly member: string;
  };
  readonly credentials: Readonly<Record<'ca' | 'cert' | 'key', string>>;
  readonly admin: KubeCredentials;
  /** The address at which other machines reach the API server. */
  readonly apiServerUrl: string;
}

const ADMIN_KUBECONFIG = '/etc/kubernetes/admin.conf';
const SERVICE_ACCOUNT_KEY = '/etc/kubernetes/pki/sa.key';
/** The names that kubeadm and kubespray give every cluster by default. */
const DEFAULT_NAMES = ['kubernetes', 'cluster.local'];

export const HOW_TO_NAME =
  'Name the cluster with `kubectl -n kube-system create configmap etcd-kloset-cluster --from-literal=name=NAME`, which the join job reads, or with --cluster.';

/** Reads what a round needs from the files of a control-plane host and from its etcd member. It changes nothing. */
export async function inspectKubeadmHost(
  root: string,
  givenName: string | undefined,
  signal: AbortSignal,
): Promise<KubeadmHost> {
  const files: HostFiles = { root };
  const { member } = await detectEtcdMember(files, { kind: 'kubeadm' });
  const [endpoint] = member?.clientUrls ?? [];
  if (member?.tls === undefined || endpoint === undefined)
    throw unsupportedHostError(
      `has no etcd that kubeadm runs as a static pod, according to the files below ${root}`,
    );
  const admin = await readKubeconfig(files, ADMIN_KUBECONFIG);
  if (admin === undefined) throw unsupportedHostError(`has no client certificate in ${ADMIN_KUBECONFIG}`);
  const cluster = givenName ?? admin.clusterName;
  if (givenName === undefined && DEFAULT_NAMES.includes(cluster))
    throw new UsageError(`This cluster has the default name "${cluster}", like many others.`, HOW_TO_NAME);
  const readFile = async (file: string): Promise<string> => {
    const text = await readHostText(files, file);
    if (text === undefined) throw unsupportedHostError(`has no ${file}`);
    return text;
  };
  const { caFile, certFile, keyFile } = member.tls;
  const credentials = {
    ca: await readFile(caFile),
    cert: await readFile(certFile),
    key: await readFile(keyFile),
  };
  const secret = deriveSecret(await readFile(SERVICE_ACCOUNT_KEY), cluster);
  return {
    root,
    cluster,
    identity: { secret, ...(await readMembership(endpoint, credentials, signal)) },
    credentials,
    admin,
    apiServerUrl: toExternalUrl(admin.server, (await findApiServer(files))?.advertiseAddress),
  };
}

/**
 * Every control-plane host of a cluster has the key that signs its service account tokens, even with an external CA. No
 * renewal or upgrade replaces that key, and `recover` restores it.
 */
function deriveSecret(serviceAccountKey: string, cluster: string): string {
  let keyBytes: Buffer;
  try {
    keyBytes = createPrivateKey(serviceAccountKey).export({ type: 'pkcs8', format: 'der' });
  } catch {
    throw unsupportedHostError(`has no private key in ${SERVICE_ACCOUNT_KEY}`);
  }
  return createHmac('sha256', keyBytes).update(`etcd-kloset join v1 ${cluster}`).digest('hex');
}

async function readMembership(
  endpoint: string,
  tls: KubeadmHost['credentials'],
  signal: AbortSignal,
): Promise<Omit<KubeadmHost['identity'], 'secret'>> {
  const client = await connectEtcd({ endpoints: [endpoint], tls, onlyEndpoints: true, signal });
  try {
    // A member without a quorum may list members that have long been replaced.
    await client.linearizableRevision();
    const { memberId } = await client.status(endpoint);
    const voters = (await client.members()).filter(
      ({ isLearner, clientUrls }) => !isLearner && clientUrls.length > 0,
    );
    const ownMember = voters.find(({ id }) => id === memberId);
    if (ownMember === undefined) throw unsupportedHostError('has an etcd member that does not vote yet');
    return {
      etcdClusterId: client.clusterId,
      members: voters.map(({ name, clientUrls }) => ({ name, endpoint: clientUrls[0]! })),
      member: ownMember.name,
    };
  } finally {
    client.close();
  }
}

/** kubespray's kubeconfig names the loopback address. */
function toExternalUrl(server: string, advertiseAddress: string | undefined): string {
  const url = new URL(server);
  if (advertiseAddress !== undefined && /^(127\.|localhost$|\[::1\])/.test(url.hostname))
    url.hostname = isIPv6(advertiseAddress) ? `[${advertiseAddress}]` : advertiseAddress;
  return url.origin;
}

function unsupportedHostError(reason: string): CliError {
  return new CliError('join.unsupported-host', `This host ${reason}.`, {
    advice:
      'Run the command as root on a control-plane host of a kubeadm cluster. Add other kinds of etcd as docs/reference/register-by-hand.md describes.',
  });
}
