/* StatefulSets with the shapes of the charts kamaji-etcd and bitnami/etcd, on the test's own etcd image. */
import { schemalessCrd } from '../../compat/support/schemaless-crd.ts';
import { ETCD_IMAGE, type HostedEtcd, NAMESPACE } from './hosted-etcd.ts';
import { type TestCluster } from './test-cluster.ts';
import { waitFor } from './wait.ts';

export interface ChartShape {
  /** The namespace of the tenants' Deployments. */
  readonly tenantNamespace: string;
  /** The data directory, relative to the root of the volume. */
  readonly dataDir: string;
  /** The user id that owns etcd's files. */
  readonly owner: number;
  /** Creates the StatefulSet. Authentication is still off, as it is before a chart's post-install hook. */
  install(): Promise<void>;
  /** The fields of a BackupTarget that say how to connect. */
  readonly connection: object;
  /** Runs etcdctl as root. */
  etcdctl(words: string): Promise<string>;
  /** Creates a user and its Deployment, which is ready only while it can read its own prefix. */
  addTenant(name: string): Promise<void>;
  changeRootPassword?(): Promise<void>;
}

const DOMAIN = `etcd.${NAMESPACE}.svc.cluster.local`;
const MEMBERS = ['etcd-0', 'etcd-1', 'etcd-2'];
const LABELS = { app: 'etcd' };
/** The test machine is slow, and a member that misses heartbeats would cause elections. */
const TIMING = { ETCD_HEARTBEAT_INTERVAL: '300', ETCD_ELECTION_TIMEOUT: '3000' };

/** `OrderedReady`, TLS for peers and clients, users from certificates, no fixed user, and no readiness probe. */
export function createKamajiShape(cluster: TestCluster, hosted: HostedEtcd): ChartShape {
  const apiVersion = 'kamaji.clastix.io/v1alpha1';
  const endpoints = MEMBERS.map((pod) => `https://${pod}.${DOMAIN}:2379`);
  const tls = { ETCDCTL_CACERT: '/pki/ca.crt', ETCDCTL_CERT: '/pki/tls.crt', ETCDCTL_KEY: '/pki/tls.key' };
  const issue = (name: string, namespace: string): Promise<string> =>
    cluster.desk.sh(`mkdir -p pki/${name}; cd pki; key='-newkey rsa:2048 -nodes -days 2'
      [ -e ca.crt ] || openssl req -x509 $key -subj /CN=ca -keyout ca.key -out ca.crt; cp ca.crt ${name}
      openssl req -x509 $key -subj /CN=${name} -keyout ${name}/tls.key -out ${name}/tls.crt -CA ca.crt -CAkey ca.key \\
        -addext basicConstraints=CA:FALSE -addext 'subjectAltName=DNS:*.${DOMAIN},DNS:localhost'
      kubectl -n ${namespace} create secret generic ${name} --from-file=${name}`);
  const mount = (secretName: string): [object, object] => [
    { volumes: [{ name: 'pki', secret: { secretName } }] },
    { name: 'pki', mountPath: '/pki' },
  ];
  const etcdctl = (words: string): Promise<string> => hosted.etcdctl(words);
  const reference = (keyPath: string): object => ({
    secretReference: { namespace: NAMESPACE, name: 'root', keyPath },
  });
  return {
    tenantNamespace: 'tenants',
    dataDir: '.',
    owner: 0,
    connection: {
      endpoints,
      tls: Object.fromEntries(['ca', 'cert', 'key'].map((field) => [field, { secretName: 'root' }])),
    },
    etcdctl,
    async install() {
      await hosted.prepare('baseline');
      await issue('root', NAMESPACE);
      await cluster.kubectl('create namespace tenants');
      await hosted.apply(
        schemalessCrd(apiVersion, 'DataStore', 'Cluster'),
        schemalessCrd(apiVersion, 'TenantControlPlane'),
      );
      const files = ['', 'peer-'].flatMap((side) =>
        ['trusted-ca-file=/pki/ca.crt', 'cert-file=/pki/tls.crt', 'key-file=/pki/tls.key'].map(
          (flag) => `--${side}${flag}`,
        ),
      );
      const [pod, volumeMount] = mount('root');
      const container = {
        command: [
          'etcd',
          '--data-dir=/var/run/etcd',
          '--name=$(POD_NAME)',
          `--initial-cluster=${MEMBERS.map((each) => `${each}=https://${each}.${DOMAIN}:2380`).join(',')}`,
          `--initial-advertise-peer-urls=https://$(POD_NAME).${DOMAIN}:2380`,
          `--advertise-client-urls=https://$(POD_NAME).${DOMAIN}:2379`,
          '--listen-client-urls=https://0.0.0.0:2379',
          '--listen-peer-urls=https://0.0.0.0:2380',
          '--listen-metrics-urls=http://0.0.0.0:2381',
          '--client-cert-auth=true',
          // The test's DNS server has no reverse records, which etcd needs to check a peer's wildcard certificate.
          '--experimental-peer-skip-client-san-verification',
          '--peer-client-cert-auth=true',
          ...files,
        ],
        env: toVariables({ ...TIMING, ...tls, ETCDCTL_ENDPOINTS: 'https://localhost:2379' }),
        securityContext: { allowPrivilegeEscalation: false },
        livenessProbe: {
          httpGet: { path: '/livez', port: 2381 },
          initialDelaySeconds: 10,
          timeoutSeconds: 15,
        },
        volumeMounts: [volumeMount, { name: 'data', mountPath: '/var/run/etcd' }],
      };
      await hosted.apply(...buildMembers({}, {}, pod, container));
      const tlsConfig = {
        certificateAuthority: { certificate: reference('ca.crt') },
        clientCertificate: { certificate: reference('tls.crt'), privateKey: reference('tls.key') },
      };
      const spec = { driver: 'etcd', endpoints: endpoints.map((url) => new URL(url).host), tlsConfig };
      await waitFor('the CRDs', () =>
        hosted.apply({ apiVersion, kind: 'DataStore', metadata: { name: 'default' }, spec }),
      );
      await waitFor('etcd', () => etcdctl('endpoint health --cluster'));
    },
    async addTenant(name) {
      await issue(name, 'tenants');
      await addUser(etcdctl, name, '--no-password');
      const [pod, volumeMount] = mount(name);
      const status = { storage: { dataStoreName: 'default', setup: { schema: name } } };
      const items = [
        buildTenant(name, { ...tls, ETCDCTL_ENDPOINTS: endpoints.join(',') }, pod, {
          volumeMounts: [volumeMount],
        }),
        { apiVersion, kind: 'TenantControlPlane', metadata: { name }, status },
      ];
      await cluster.kubectl(
        '-n tenants apply -f -',
        JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
      );
    },
  };
}

/** `Parallel`, no command but only variables, a root password, the user 1001, and a readiness probe that needs a quorum. */
export function createBitnamiShape(_cluster: TestCluster, hosted: HostedEtcd): ChartShape {
  const endpoints = MEMBERS.map((pod) => `http://${pod}.${DOMAIN}:2379`);
  let password = 'first';
  const storePassword = (): Promise<void> =>
    hosted.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'root' }, stringData: { password } });
  const etcdctl = (words: string): Promise<string> => hosted.etcdctl(`--user root:${password} ${words}`);
  const pod = { securityContext: { fsGroup: 1001, fsGroupChangePolicy: 'Always' } };
  const securityContext = {
    runAsUser: 1001,
    runAsGroup: 1001,
    runAsNonRoot: true,
    allowPrivilegeEscalation: false,
    readOnlyRootFilesystem: true,
    capabilities: { drop: ['ALL'] },
    seccompProfile: { type: 'RuntimeDefault' },
  };
  return {
    tenantNamespace: NAMESPACE,
    dataDir: 'data',
    owner: 1001,
    connection: { endpoints, auth: { user: 'root', password: { secretName: 'root', key: 'password' } } },
    etcdctl,
    async install() {
      await hosted.prepare('restricted');
      await storePassword();
      const container = {
        env: toVariables({
          ...TIMING,
          ETCD_NAME: '$(POD_NAME)',
          ETCD_DATA_DIR: '/bitnami/etcd/data',
          ETCD_ADVERTISE_CLIENT_URLS: `http://$(POD_NAME).${DOMAIN}:2379`,
          ETCD_LISTEN_CLIENT_URLS: 'http://0.0.0.0:2379',
          ETCD_INITIAL_ADVERTISE_PEER_URLS: `http://$(POD_NAME).${DOMAIN}:2380`,
          ETCD_LISTEN_PEER_URLS: 'http://0.0.0.0:2380',
          ETCD_INITIAL_CLUSTER: MEMBERS.map((each) => `${each}=http://${each}.${DOMAIN}:2380`).join(','),
          ETCD_DISASTER_RECOVERY: 'no',
          ETCD_BCRYPT_COST: '4',
        }),
        securityContext,
        readinessProbe: {
          exec: { command: ['wget', '-qO-', 'http://127.0.0.1:2379/readyz'] },
          timeoutSeconds: 5,
        },
        volumeMounts: [{ name: 'data', mountPath: '/bitnami/etcd' }],
      };
      await hosted.apply(
        ...buildMembers(
          { publishNotReadyAddresses: true },
          { podManagementPolicy: 'Parallel' },
          pod,
          container,
        ),
      );
      await waitFor('etcd', () => hosted.etcdctl('endpoint health --cluster'));
    },
    async addTenant(name) {
      await addUser(etcdctl, name, `--new-user-password ${name}`);
      const variables = { ETCDCTL_ENDPOINTS: endpoints.join(','), ETCDCTL_USER: `${name}:${name}` };
      await hosted.apply(buildTenant(name, variables, pod, { securityContext }));
    },
    async changeRootPassword() {
      await hosted.kubectl(
        `exec --stdin etcd-0 -- etcdctl --user root:${password} user passwd root --interactive=false`,
        'second\n',
      );
      password = 'second';
      await storePassword();
    },
  };
}

async function addUser(etcdctl: ChartShape['etcdctl'], name: string, flags: string): Promise<void> {
  await etcdctl(`user add ${name} ${flags}`);
  await etcdctl(`role add ${name}`);
  await etcdctl(`role grant-permission ${name} readwrite /${name}/ --prefix`);
  await etcdctl(`user grant-role ${name} ${name}`);
}

function toVariables(values: Readonly<Record<string, string>>): object[] {
  const podName = { name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } };
  return [podName, ...Object.entries(values).map(([name, value]) => ({ name, value }))];
}

function buildMembers(service: object, set: object, pod: object, container: object): object[] {
  const claim = {
    storageClassName: 'local',
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '1Gi' } },
  };
  const spec = {
    ...pod,
    enableServiceLinks: false,
    containers: [{ name: 'etcd', image: ETCD_IMAGE, ...container }],
  };
  return [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'etcd' },
      spec: { ...service, clusterIP: 'None', selector: LABELS, ports: [{ port: 2379 }] },
    },
    {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: { name: 'etcd' },
      spec: {
        ...set,
        replicas: 3,
        serviceName: 'etcd',
        selector: { matchLabels: LABELS },
        template: { metadata: { labels: LABELS }, spec },
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
      },
    },
  ];
}

function buildTenant(
  name: string,
  variables: Readonly<Record<string, string>>,
  pod: object,
  fields: object,
): object {
  const labels = { app: name };
  const container = {
    ...fields,
    name,
    image: ETCD_IMAGE,
    command: ['sh', '-c', 'trap exit TERM; sleep 86400 & wait'],
    env: toVariables(variables),
    readinessProbe: {
      exec: { command: ['etcdctl', 'get', `/${name}/`] },
      periodSeconds: 5,
      timeoutSeconds: 10,
    },
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { ...pod, containers: [container] } },
    },
  };
}
