import { sampleSummary } from '@etcd-kloset/snapshot-io/testing';
import { run } from '@etcd-kloset/testing';
import { findDeclaredStatefulSet } from './declared-stateful-set.ts';
import { listRecoveryProcedures } from './recovery-procedures.ts';

const store = { address: '/srv/backups', id: '00', kind: 'local', hasIdentity: true } as const;
const labels = { 'etcd-kloset.io/declared-by': 'controller' };

function declared(cluster: string, peerUrls: readonly string[], endpoint?: string) {
  const members = peerUrls.map((url, at) => ({
    id: `${at}`,
    name: `m${at}`,
    learner: false,
    peerUrls: [url],
  }));
  return sampleSummary({ cluster, labels, etcd: { members, alarms: [], ...(endpoint && { endpoint }) } });
}

const PEERS = [0, 1, 2].map((at) => `https://etcd-${at}.etcd-discovery.payments.svc:2380`);
const payments = declared('payments.prod-1', PEERS);

describe('the StatefulSet of a declared cluster', () => {
  it.each([
    ['HyperShift', 'https://etcd-0.etcd-discovery.shop.svc:2380', 'etcd'],
    ['kamaji-etcd', 'https://kamaji-etcd-2.kamaji-etcd.shop.svc.cluster.local:2380', 'kamaji-etcd'],
    ['vCluster', 'https://prod-1-etcd-0.prod-1-etcd-headless.shop:2380', 'prod-1-etcd'],
    ['etcd-operator', 'http://prod-0.prod.shop.svc.cluster.local:2380', 'prod'],
  ])('is found from the peer URLs of %s', (_product, url, statefulSet) => {
    expect(findDeclaredStatefulSet(declared('shop.prod', [url]))).toEqual({ namespace: 'shop', statefulSet });
  });

  it('gets its namespace from the endpoint if the peer URLs have none', () => {
    const pod = 'https://kmc-prod-etcd-0.kmc-prod-etcd';
    const summary = declared('shop.prod', [`${pod}:2380`], `${pod}.shop.svc:2379`);
    expect(findDeclaredStatefulSet(summary)).toEqual({ namespace: 'shop', statefulSet: 'kmc-prod-etcd' });
  });

  it('tells a management cluster from a name with a dot', () => {
    expect(findDeclaredStatefulSet(declared('berlin.payments.prod', PEERS))?.management).toBe('berlin');
    expect(findDeclaredStatefulSet(declared('payments.prod.eu', PEERS))).toEqual({
      namespace: 'payments',
      statefulSet: 'etcd',
    });
  });

  it.each([
    ['the controller did not declare the cluster', { ...payments, labels: {} }],
    ['the snapshot has no members', declared('payments.prod', [])],
    ['the members are hosts', declared('payments.prod', ['https://node-1.example.com:2380'])],
    ['one member is a host', declared('payments.prod', [...PEERS, 'https://10.0.0.1:2380'])],
    ['there are two StatefulSets', declared('payments.prod', [...PEERS, 'https://b-0.b.payments.svc:2380'])],
    ['the pods have no ordinals', declared('payments.prod', ['https://prod-x7k2p.prod.payments.svc:2380'])],
    ['another namespace declared the cluster', declared('shop.payments', PEERS)],
    ['the cluster has no Kubernetes name', declared('$(x).payments.prod', PEERS)],
    ['a pod has no Kubernetes name', declared('payments.prod', ['https://$(x)-0.etcd.payments.svc:2380'])],
  ])('is not found if %s', (_reason, summary) => {
    expect(findDeclaredStatefulSet(summary)).toBeUndefined();
  });
});

describe('the procedure with a RestoreRun', () => {
  async function listCommands(choices: object = {}): Promise<string[]> {
    const all = {
      distribution: 'kubeadm',
      storeName: 'main',
      file: 'prod.db',
      bumpRevision: 0,
      ...choices,
    } as const;
    const { ways } = await listRecoveryProcedures(payments, store, all);
    expect(ways.map(({ name }) => name).slice(0, 2)).toEqual(['restore-run', 'ssh']);
    return ways[0]!.steps.map(({ command }) => command);
  }

  /** Runs the first command in a shell, and returns the manifest that kubectl receives. */
  async function readManifest(choices: object): Promise<string> {
    const [create] = await listCommands(choices);
    return (await run('sh', ['-ec', `kubectl() { cat; }\n${create!}`])).stdout;
  }

  it('comes first, and uses one new name in all its commands', async () => {
    const readNames = async () =>
      new Set((await listCommands()).map((each) => /restore-\w+/.exec(each)?.[0]));
    const [first, second] = [await readNames(), await readNames()];
    expect([...first]).toEqual([expect.stringMatching(/^restore-/)]);
    expect(second).not.toEqual(first);
  });

  it.each([
    [{}, `snapshot: "${payments.id}"`],
    [{ revision: 123 }, `snapshot: "${payments.id}"\n    revision: 123`],
    [{ reference: 'latest', time: 'now' }, 'snapshot: "latest"\n    time: "now"'],
    [{ reference: 'latest', time: new Date(0) }, 'snapshot: "latest"\n    time: "1970-01-01T00:00:00.000Z"'],
  ])('names the restore point %j', async (choices, fields) => {
    expect(await readManifest(choices)).toContain(`    store: "main"\n    ${fields}\n  into:\n`);
  });

  it('passes text to kubectl without interpreting it', async () => {
    const storeName = `a'b"\nEND\n$(echo x) \`echo y\``;
    expect(await readManifest({ storeName })).toContain(`store: ${JSON.stringify(storeName)}\n`);
  });
});
