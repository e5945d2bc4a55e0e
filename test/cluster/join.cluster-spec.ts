/*
 * Two one-host clusters join the services on the workstation with one manifest, while port 2379 is closed. Each test continues
 * the one before. Between the join and the disaster, the test only reads from the services.
 */
import { type components } from '@etcd-kloset/client';
import { bracedPrefix, keys } from '@etcd-kloset/jobs/internal';
import { type ConfigurationInput } from '@etcd-kloset/platform';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { readPrintedValues } from '../shipping/support/manual-values.ts';
import { text } from '../shipping/support/repository.ts';
import { type Host } from './support/hosts.ts';
import { buildProductImage } from './support/images.ts';
import { joinControlPlane } from './support/kubeadm.ts';
import { installOtherCluster } from './support/other-cluster.ts';
import { readMarker, writeMarker } from './support/recovery.ts';
import { callServices, FLEET_STORE, listOpenedProblems, startServices } from './support/services.ts';
import { installRelease, prepareRelease, runAsOperator, tryOnWorkstation } from './support/single-cluster.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';
import { readCommands } from './support/workstation.ts';

type Cluster = components['schemas']['Cluster'];
type ApiSettings = NonNullable<ConfigurationInput['api']>;

const PAGE = 'docs/services/add-clusters.md';
const API_URL = 'https://10.77.0.1:8443';
const [CREATE_KEYS] = readCommands('docs/services/kubernetes.md', 'Write the values') as [string];
const [, AWAIT_JOB] = readCommands(PAGE, 'Join a cluster') as [string, string];
const [FETCH_MANIFEST, NAME_CLUSTER] = readCommands(PAGE, 'Join a whole fleet') as [string, string];
const IN_STORE = `--store '${FLEET_STORE}' --cluster prod --key-file safe/identity.txt`;
const JOB = '-n kube-system -l app.kubernetes.io/name=etcd-kloset-join';
const COMPONENTS = 'kube-apiserver kube-controller-manager kube-scheduler';
/** The second cluster has no load balancer, so the workstation reaches it with a kubeconfig of its own. */
const FOR_STAGING = 'export KUBECONFIG=/root/staging.conf';

/** Serves the API over HTTPS, with a certificate that no host trusts. */
const START_INGRESS = `openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=api -addext subjectAltName=IP:10.77.0.1 -keyout api.key -out api.crt
  cat api.crt api.key >api.pem
  printf 'global\\n maxconn 100\\nlisten api\\n mode tcp\\n timeout connect 5s\\n timeout client 5m\\n timeout server 5m\\n' >ingress.cfg
  printf ' bind :8443 ssl crt /root/api.pem\\n server api 127.0.0.1:8080\\n' >>ingress.cfg
  systemd-run --unit ingress /usr/sbin/haproxy -db -f /root/ingress.cfg`;

describe('two kubeadm clusters that join with one manifest', () => {
  const cluster = useCluster({ controlPlanes: 1 }, { shared: true });
  const cp = (number: number): Host => cluster().hosts.host(`cp${number}`);
  const readCluster = (name = 'prod'): Promise<Cluster> =>
    callServices(cluster(), 'GET', `/clusters/${name}`);
  let image: string;
  let version: string;
  let oldVersion: string;

  /** Prints how long the wait took. After a timeout, it prints what the jobs and the services know. */
  async function awaitStep(goal: string, probe: () => Promise<unknown>): Promise<void> {
    const began = performance.now();
    try {
      await waitFor(goal, probe, 3000);
    } catch (error) {
      const { stdout, stderr } = await cluster().desk.trySh(`show() {
          kubectl --request-timeout=20s get pods ${JOB} -o wide; kubectl --request-timeout=20s logs ${JOB} --prefix --tail 20
        }
        show; (${FOR_STAGING}; show); journalctl -u services -n 40 --no-pager -o cat; tail -n 10 slack.jsonl`);
      process.stderr.write(`${stdout}${stderr}`);
      throw error;
    }
    process.stderr.write(`${goal}: ${Math.round((performance.now() - began) / 1000)} s\n`);
  }

  async function expectNoPage(): Promise<void> {
    expect((await listOpenedProblems(cluster())).filter(({ severity }) => severity !== 'warning')).toEqual(
      [],
    );
  }

  /** Gives a host the image of the job, and closes etcd's port to the services. */
  async function prepareHost(host: Host): Promise<void> {
    await host.importImage(image);
    await host.sh(`iptables -I INPUT -s ${cluster().desk.address} -p tcp --dport 2379 -j DROP`);
  }

  /** Imitates `kubeadm upgrade`. Both tags name the same programs, but only cp1 has the old one. */
  async function changeVersion(from: string, to: string): Promise<void> {
    await cp(1).sh(`for each in ${COMPONENTS}; do
        manifest=/etc/kubernetes/manifests/$each.yaml
        grep -q ':${from}$' $manifest; sed 's/:${from}$/:${to}/' $manifest >new.yaml; mv new.yaml $manifest
      done`);
    await awaitStep(`the API server runs ${to}`, async () =>
      (
        await cluster().kubectl(
          "-n kube-system get pod kube-apiserver-cp1 -o 'jsonpath={.spec.containers[0].image}'",
        )
      ).endsWith(to),
    );
  }

  /** Waits until the API server's manifest in the newest snapshot has these texts. */
  function awaitStoredManifest(...texts: readonly string[]): Promise<void> {
    let examinedSnapshot: string | undefined;
    return awaitStep(`a verified snapshot has a manifest with ${texts.join(' and ')}`, async () => {
      const snapshot = (await readCluster()).status.newestProven?.id;
      if (snapshot === undefined || snapshot === examinedSnapshot) return false;
      const { code, stdout, stderr } = await tryOnWorkstation(
        cluster(),
        `set -e; rm -rf files files.db; etcd-kloset restore ${snapshot} ${IN_STORE} --output files.db --attachments files >&2
        cat files/etc/kubernetes/manifests/kube-apiserver.yaml`,
      );
      if (code !== 0) throw new Error(stderr);
      examinedSnapshot = snapshot;
      return texts.every((each) => stdout.includes(each));
    });
  }

  async function writeAndAwaitChangeLog(value: string): Promise<void> {
    await writeMarker(cluster(), value);
    const readStoredMarker = `etcd-kloset get latest /registry/configmaps/default/marker --time now ${IN_STORE}`;
    await awaitStep(`the change log has "${value}"`, async () =>
      (await tryOnWorkstation(cluster(), readStoredMarker)).stdout.includes(value),
    );
  }

  it('are prepared: one on an old version, and one with the name staging', async () => {
    const { desk, hosts } = cluster();
    await prepareRelease(cluster());
    await installRelease(desk, 'archive');
    image = await buildProductImage(hosts);
    version = await cp(1).sh('cat /opt/images/version');
    oldVersion = `v1.${Number(version.split('.')[1]) - 1}.1`;
    await cp(1).sh(`for each in ${COMPONENTS}; do
        ctr -n k8s.io images tag registry.k8s.io/$each:${version} registry.k8s.io/$each:${oldVersion}
      done`);
    await changeVersion(version, oldVersion);

    // The load balancer leads only to cp1 to cp5.
    await cp(6).bootBlank();
    const configuration = await cp(1).sh('cat cluster.yaml');
    await desk.writeFile('staging.conf', await installOtherCluster(cp(6), 'staging', configuration));
    for (const host of [cp(1), cp(6)]) await prepareHost(host);
    expect((await desk.trySh(`timeout 3 bash -c '</dev/tcp/${cp(1).address}/2379'`)).code).toBe(124);
  });

  it("join with the manual's commands, and are backed up through their API servers", async () => {
    const { desk } = cluster();
    await runAsOperator(desk, CREATE_KEYS);
    await desk.sh(START_INGRESS);
    const api = readPrintedValues().config.api as ApiSettings;
    const joinKey = {
      ...api.joinKeys![0]!,
      hash: await desk.sh('jq -r .hash join-key.json'),
      allowedEndpoints: ['10.77.0.0/24:6443'],
      follow: '10s',
      ca: await desk.sh('cat api.crt'),
      image: `registry.example.net/etcd-kloset:${(JSON.parse(text('package.json')) as { version: string }).version}`,
    };
    await startServices(cluster(), { publicUrl: API_URL, joinKeys: [joinKey] });
    await desk.sh(`export CURL_CA_BUNDLE=/root/api.crt
      ${FETCH_MANIFEST.replace('https://backups.example.net', API_URL)}`);

    await desk.sh(
      `kubectl apply -f etcd-kloset-join.yaml; ${FOR_STAGING}; kubectl apply -f etcd-kloset-join.yaml`,
    );
    await awaitStep('staging is listed (goal: 60 s)', () => readCluster('staging'));
    await awaitStep('the cluster with the default name asks for another', async () =>
      (await cluster().kubectl(`logs ${JOB}`)).includes('create configmap etcd-kloset-cluster'),
    );
    await desk.sh(NAME_CLUSTER.replace('name=staging', 'name=prod'));
    expect(await desk.sh(`${AWAIT_JOB}kubectl logs ${JOB}`)).toContain('The cluster prod has joined');
    await desk.sh(`${FOR_STAGING}\n${AWAIT_JOB}`);
    expect((await readCluster()).portForward).toMatchObject({
      server: 'https://10.77.0.1:6443',
      pods: [{ name: 'etcd-cp1' }],
    });
    await awaitStoredManifest(`kube-apiserver:${oldVersion}`);
    await awaitStep(
      'staging has a verified snapshot',
      async () => (await readCluster('staging')).status.newestProven ?? false,
    );
    await writeAndAwaitChangeLog('joined');
    await expectNoPage();
  });

  it("cannot alter each other's definition", async () => {
    const { desk } = cluster();
    const before = await readCluster();
    // A new pod reads the name at once.
    await desk.sh(
      `${FOR_STAGING}\n${NAME_CLUSTER.replace('name=staging', 'name=prod')}kubectl delete pods ${JOB}`,
    );
    await awaitStep('the job of staging is refused the name prod', async () =>
      (await desk.sh(`${FOR_STAGING}; kubectl logs ${JOB}`)).includes('belongs to another cluster'),
    );
    expect(await readCluster()).toMatchObject({ version: before.version, endpoints: before.endpoints });
    // The machine needs its memory for the hosts that follow.
    await callServices(cluster(), 'DELETE', '/clusters/staging');
    await cp(6).powerOff();
    await expectNoPage();
  });

  it('send a renewed certificate by themselves', async () => {
    const readExpiry = async (): Promise<string> =>
      (await readCluster()).storedCredentials!.certificateExpiresAt!;
    const before = await readExpiry();
    await cp(1).sh('kubeadm certs renew all');
    await awaitStep('the services have the new certificate', async () => (await readExpiry()) > before);
    await expectNoPage();
  });

  it('send the manifests of an upgrade by themselves', async () => {
    await changeVersion(oldVersion, version);
    await awaitStoredManifest(`kube-apiserver:${version}`);
    await writeAndAwaitChangeLog('upgraded');
    await expectNoPage();
  });

  it('follow the replacement of a host by themselves', async () => {
    await cp(2).bootBlank();
    await prepareHost(cp(2));
    await joinControlPlane(cp(1), cp(2));
    await awaitStep(
      'the definition has both members',
      async () => (await readCluster()).endpoints.length === 2,
    );
    await cp(1).sh('kubeadm reset phase remove-etcd-member');
    await cp(1).powerOff();
    await waitFor('the deletion of the node', () => cluster().kubectl('delete node --ignore-not-found cp1'));
    await awaitStep(
      'the definition has only cp2 (goal: 300 s)',
      async () => (await readCluster()).endpoints.length === 1,
    );
    expect((await readCluster()).portForward!.pods).toMatchObject([{ name: 'etcd-cp2' }]);
    await awaitStoredManifest(`kube-apiserver:${version}`, `--advertise-address=${cp(2).address}`);
    await writeAndAwaitChangeLog('the last write');
    await awaitStep(
      'the cluster is healthy',
      async () => (await readCluster()).status.health.status === 'healthy',
    );
    expect((await readCluster()).status.health.warnings.map(({ code }) => code)).not.toContain(
      'host-files.missing',
    );
    await expectNoPage();
  });

  it('return on a blank host with the current version and the last write, and are backed up again', async () => {
    await cp(2).powerOff();
    await cp(3).bootBlank();
    await prepareHost(cp(3));
    await runAsOperator(
      cluster().desk,
      `etcd-kloset recover latest --ssh cp3 --drop-other-members --yes ${IN_STORE}`,
    );
    expect(await cp(3).sh('cat /etc/kubernetes/manifests/kube-apiserver.yaml')).toContain(
      `kube-apiserver:${version}`,
    );
    expect(await readMarker(cluster())).toBe('the last write');
    await waitFor('the deletion of the node', () => cluster().kubectl('delete node --ignore-not-found cp2'));

    await awaitStep('the job on cp3 has reached the services', async () =>
      /has been silent for less than|was updated/.test(
        await cluster().kubectl(
          `-n kube-system logs $(kubectl get pods ${JOB} --field-selector spec.nodeName=cp3 -o name)`,
        ),
      ),
    );
    // The services replace the lost cluster ten minutes after its last round. The test skips that time.
    await cluster().desk.sh(
      `/share/app/redis/bin/redis-cli hincrby '${keys.schedule(bracedPrefix(), 'join-confirmed')}' prod -${10 * MINUTE_MS}`,
    );
    await awaitStep('the definition has cp3', async () => (await readCluster()).join?.member === 'cp3');
    await awaitStoredManifest(`kube-apiserver:${version}`, `--advertise-address=${cp(3).address}`);
    await writeAndAwaitChangeLog('recovered');
    await awaitStep(
      'the cluster is healthy again',
      async () => (await readCluster()).status.health.status === 'healthy',
    );
  });
});
