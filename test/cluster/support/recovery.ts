import { randomBytes } from 'node:crypto';
import { Backups } from './backups.ts';
import { type Host } from './hosts.ts';
import { type TestCluster } from './test-cluster.ts';
import { waitFor } from './wait.ts';

export interface RecoverAnswer {
  readonly snapshot: string;
  readonly restoredRevision: number;
  readonly leftBehind: readonly string[];
  readonly checks: readonly { readonly name: string; readonly status: string; readonly detail: string }[];
  readonly next: readonly string[];
}

export const ALL_PASSED = {
  etcd: 'passed',
  'api-server': 'passed',
  service: 'passed',
  leaders: 'passed',
  nodes: 'passed',
  backups: 'passed',
};

export function listStatuses({ checks }: Pick<RecoverAnswer, 'checks'>): Record<string, string> {
  return Object.fromEntries(checks.map(({ name, status }) => [name, status]));
}

/** Installs the backup timer on cp1. The other hosts have nothing of this program. */
export async function setUpBackups(cluster: TestCluster): Promise<Backups> {
  const backups = await Backups.create(cluster.hosts);
  await backups.installTimer(cluster.controlPlanes[0]!);
  return backups;
}

/** Sets the value of a ConfigMap, by which a test tells which state the cluster has. */
export async function writeMarker(cluster: TestCluster, value: string): Promise<void> {
  const marker = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'marker' }, data: { value } };
  await waitFor('the marker', () => cluster.kubectl('apply --validate=false -f -', JSON.stringify(marker)));
}

export function readMarker(cluster: TestCluster): Promise<string> {
  return waitFor('the marker', () => cluster.kubectl("get configmap marker -o 'jsonpath={.data.value}'"));
}

const ENCRYPTION_FILE = '/etc/kubernetes/pki/encryption.yaml';

/** Edits the API server's manifest, and waits until it runs with the configuration of {@link encryptSecrets}. */
export async function addEncryptionFlag(host: Host): Promise<void> {
  await host.sh(`manifest=/etc/kubernetes/manifests/kube-apiserver.yaml
    sed 's#^    - kube-apiserver$#&\\n    - --encryption-provider-config=${ENCRYPTION_FILE}#' $manifest > new.yaml; mv new.yaml $manifest`);
  await waitFor(`the API server on ${host.name} to encrypt`, () =>
    host.sh(
      `ps -o args= -C kube-apiserver | grep -F ${ENCRYPTION_FILE}; curl -fsSk -m 10 https://localhost:6443/readyz`,
    ),
  );
}

/**
 * Enables encryption by editing the manifests, as the Kubernetes documentation describes, and creates the Secret
 * `password` with the value `opensesame`. kubeadm's configuration does not record the change.
 */
export async function encryptSecrets(cluster: TestCluster): Promise<void> {
  const providers = [
    { aescbc: { keys: [{ name: 'key1', secret: randomBytes(32).toString('base64') }] } },
    { identity: {} },
  ];
  const resources = [{ resources: ['secrets'], providers }];
  const configuration = {
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'EncryptionConfiguration',
    resources,
  };
  await Promise.all(
    cluster.controlPlanes.map(async (host) => {
      await host.writeFile(ENCRYPTION_FILE, JSON.stringify(configuration));
      await addEncryptionFlag(host);
    }),
  );
  await waitFor('the Secret', () =>
    cluster.kubectl('create secret generic password --from-literal=value=opensesame'),
  );
  const [first] = cluster.controlPlanes;
  const database = '/var/lib/etcd/member/snap/db';
  await waitFor('the encrypted Secret', () => first!.sh(`grep -qa k8s:enc:aescbc ${database}`));
  expect((await first!.trySh(`grep -qa opensesame ${database}`)).code).toBe(1);
}

export const CURL_ETCD =
  'curl -fsS -m 20 --cacert /etc/kubernetes/pki/etcd/ca.crt --cert /etc/kubernetes/pki/etcd/peer.crt --key /etc/kubernetes/pki/etcd/peer.key';

/** How every scenario ends: a new pod runs on the worker, and these hosts, and no others, are the voters of one etcd cluster. */
export async function expectOneWorkingCluster(cluster: TestCluster, members: readonly Host[]): Promise<void> {
  await cluster.runNewPod();
  const clusterIds = new Set<string>();
  for (const host of members) {
    const answer = JSON.parse(
      await waitFor(`etcd on ${host.name}`, () =>
        host.sh(`${CURL_ETCD} -d '{}' https://127.0.0.1:2379/v3/cluster/member/list`),
      ),
    ) as {
      header: { cluster_id: string };
      members: { name: string; isLearner?: boolean }[];
    };
    clusterIds.add(answer.header.cluster_id);
    const voters = answer.members.map(({ name, isLearner }) =>
      isLearner === true ? `${name} (learner)` : name,
    );
    expect(voters.sort()).toEqual(members.map(({ name }) => name));
  }
  expect(clusterIds.size).toBe(1);
  for (const other of cluster.controlPlanes.filter(
    ({ name }) => !members.some((host) => host.name === name),
  )) {
    expect((await cluster.desk.trySh(`timeout 5 bash -c '</dev/tcp/${other.address}/2379'`)).code).not.toBe(
      0,
    );
  }
}
