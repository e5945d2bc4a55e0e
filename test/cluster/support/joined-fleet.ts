/*
 * The services for clusters that join. They run on the host w1, from which the clusters' hosts accept no connection: two
 * replicas of the API, and a process for each kind of worker. The gateway runs on the workstation.
 */
import { type components } from '@etcd-kloset/client';
import { type ConfigurationInput } from '@etcd-kloset/platform';
import { readPrintedValues } from '../../shipping/support/manual-values.ts';
import { type Host } from './hosts.ts';
import { buildProductImage, PRODUCT_IMAGE } from './images.ts';
import { writeMarker } from './recovery.ts';
import {
  callServices,
  FLEET_STORE,
  listOpenedProblems,
  type OpenedProblem,
  prepareServices,
  startService,
} from './services.ts';
import { prepareRelease, runAsOperator, tryOnWorkstation } from './single-cluster.ts';
import { type TestCluster } from './test-cluster.ts';
import { waitFor } from './wait.ts';
import { readCommands } from './workstation.ts';

type Cluster = components['schemas']['Cluster'];
type ApiSettings = NonNullable<ConfigurationInput['api']>;

export const JOIN_PAGE = 'docs/services/add-clusters.md';
export const JOB = '-n kube-system -l app.kubernetes.io/name=etcd-kloset-join';
export const IN_STORE = `--store '${FLEET_STORE}' --cluster prod --key-file safe/identity.txt`;
export const REPLICA_PORTS = [8081, 8082];

const API_URL = 'https://10.77.0.1:8443';
const WORKERS = ['snapshot-worker', 'chunk-worker', 'storage-writer', 'follower'];
const [CREATE_KEYS] = readCommands('docs/services/kubernetes.md', 'Write the values') as [string];

/** It sends consecutive requests to different replicas. Its plain port is for {@link callServices}. */
const formatGateway = ({ address }: Host): string => `global
  maxconn 500
listen api
  mode http
  option forwardfor
  option redispatch
  timeout connect 5s
  timeout client 5m
  timeout server 5m
  bind :8443 ssl crt /root/api.pem
  bind 127.0.0.1:8080
  balance roundrobin
${REPLICA_PORTS.map((port) => `  server api-${port} ${address}:${port} check inter 1s\n`).join('')}`;

/** Adapts a command of the manual to the gateway, whose certificate no host trusts. */
export function throughGateway(script: string): string {
  return `export CURL_CA_BUNDLE=/root/api.crt SSL_CERT_FILE=/root/api.crt
    ${script.replaceAll('https://backups.example.net', API_URL)}`;
}

export class JoinedFleet {
  readonly servicesHost: Host;
  readonly #cluster: TestCluster;
  readonly #image: string;

  private constructor(cluster: TestCluster, image: string) {
    this.#cluster = cluster;
    this.#image = image;
    this.servicesHost = cluster.hosts.host('w1');
  }

  /**
   * Starts the services with the manual's join key, which is in ~/join-key.json on the workstation.
   *
   * @param teamKeys further API keys. With them, the API has the owner key.
   */
  static async start(cluster: TestCluster, teamKeys?: ApiSettings['keys']): Promise<JoinedFleet> {
    const { desk, hosts } = cluster;
    const [image] = await Promise.all([buildProductImage(hosts), prepareRelease(cluster, '--unpacked')]);
    const fleet = new JoinedFleet(cluster, image);
    const host = fleet.servicesHost;
    await host.bootWithoutImages();
    await host.sh('systemctl stop kubelet containerd');
    await desk.sh(
      `ln -s /share/etcd-kloset-*-linux-* /opt/etcd-kloset; cat >gateway.cfg
      openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=api -addext subjectAltName=IP:${desk.address} -keyout api.key -out api.crt
      cat api.crt api.key >api.pem
      systemd-run --unit gateway /usr/sbin/haproxy -db -f /root/gateway.cfg`,
      formatGateway(host),
    );
    await runAsOperator(desk, CREATE_KEYS);
    const joinKey = {
      ...(readPrintedValues().config.api as ApiSettings).joinKeys![0]!,
      hash: await desk.sh('jq -r .hash join-key.json'),
      follow: '10s',
      ca: await desk.sh('cat api.crt'),
      image: PRODUCT_IMAGE,
    };
    await prepareServices(cluster, host, ['api', ...WORKERS], {
      api: {
        listen: { host: '0.0.0.0' },
        publicUrl: API_URL,
        trustedProxies: 1,
        joinKeys: [joinKey],
        keys: teamKeys ?? [],
      },
      hasOwnerKey: teamKeys !== undefined,
    });
    for (const port of REPLICA_PORTS)
      await startService(host, 'api', `api-${port}`, [`ETCD_KLOSET_API_LISTEN_PORT=${port}`]);
    for (const worker of WORKERS) await startService(host, worker);
    await fleet.awaitStep('the API answers', () => callServices(cluster, 'GET', '/clusters'));
    return fleet;
  }

  /** Gives a host the image of the job, and makes it drop every connection that the services open. */
  async prepareHost(host: Host): Promise<void> {
    await host.importImage(this.#image);
    await host.sh(
      `iptables -I INPUT -s ${this.servicesHost.address} -m conntrack ! --ctstate ESTABLISHED -j DROP`,
    );
  }

  readCluster(name = 'prod'): Promise<Cluster> {
    return callServices(this.#cluster, 'GET', `/clusters/${name}`);
  }

  /** The problems so far that would have paged an operator. */
  async listPages(): Promise<OpenedProblem[]> {
    return (await listOpenedProblems(this.#cluster)).filter(({ severity }) =>
      ['critical', 'error'].includes(severity),
    );
  }

  /** Prints how long the wait took. After a timeout, it prints the logs of the jobs and the services. */
  async awaitStep<T>(goal: string, probe: () => Promise<T | false>): Promise<T> {
    const began = performance.now();
    try {
      const result = await waitFor(goal, probe, 3000);
      process.stderr.write(`${goal}: ${Math.round((performance.now() - began) / 1000)} s\n`);
      return result;
    } catch (error) {
      // The kubelet's files can be read without an API server.
      const { stdout } = await this.#cluster.desk.trySh(`tail -n 10 slack.jsonl
        ssh w1 "journalctl -u 'kloset-*' -n 60 --no-pager -o cat"
        for host in cp{1..6}; do
          ssh -o ConnectTimeout=3 $host 'tail -v -n 20 /var/log/pods/kube-system_etcd-kloset-join-*/*/*.log'
        done`);
      process.stderr.write(stdout);
      throw error;
    }
  }

  async awaitHealthy(): Promise<void> {
    await this.awaitStep('the cluster is healthy', async () => {
      expect((await this.readCluster()).status.health).toMatchObject({ status: 'healthy' });
    });
  }

  async writeAndAwaitChangeLog(value: string): Promise<void> {
    await writeMarker(this.#cluster, value);
    await this.awaitChangeLog('/registry/configmaps/default/marker', value);
  }

  async awaitChangeLog(key: string, value: string): Promise<void> {
    const read = `etcd-kloset get latest ${key} --time now ${IN_STORE}`;
    await this.awaitStep(`the change log has "${value}"`, async () =>
      (await tryOnWorkstation(this.#cluster, read)).stdout.includes(value),
    );
  }
}
