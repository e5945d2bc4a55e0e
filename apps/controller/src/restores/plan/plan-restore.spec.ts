import { KubeApiError } from '../../errors.ts';
import {
  type Container,
  buildObjectPath,
  type PodSpec,
  buildPersistentVolumePath,
} from '../../kube/workloads.ts';
import { type Plan } from '../../resources/restore-run.ts';
import {
  addDataStore,
  addDeployment,
  addEtcd,
  addHyperShift,
  addKamaji,
  buildWorkload,
  CONTROL_PLANE,
  ETCD,
  FLAG_CONTAINER,
  NAMESPACE,
  TARGET,
  tenantPath,
} from '../spec-support/control-planes.ts';
import { readTask } from '../spec-support/memory-controllers.ts';
import { type Interceptor, type MemoryKube } from '../spec-support/memory-kube.ts';
import { findRefusal, type PlanCase, planRun } from '../spec-support/plan-run.ts';
import { FakeRestoreApi } from '../spec-support/restore-api.ts';

const patch = (path: string, change: object): PlanCase => ({ change: (kube) => kube.apply(path, change) });
const withPod = (spec: Partial<PodSpec>, set = {}): PlanCase =>
  patch(ETCD, { spec: { ...set, template: { spec } } });
const withContainer = (change: Partial<Container>, set = {}): PlanCase =>
  withPod({ containers: [{ ...FLAG_CONTAINER, ...change }] }, set);
const ownedBy = (apiVersion: string): PlanCase =>
  patch(ETCD, { metadata: { ownerReferences: [{ apiVersion, kind: 'Cluster', name: 'prod' }] } });
const listClients = ({ destination }: Plan): string[] =>
  destination.clients.map(({ namespace, name }) => `${namespace}/${name}`);

const SHOP = { tenantControlPlane: { namespace: 'tenants', name: 'shop' } };
const preStop = (...command: string[]): Partial<Container> => ({
  lifecycle: { preStop: { exec: { command } } },
});
const BITNAMI_HOOK = preStop('/opt/bitnami/scripts/etcd/prestop.sh');
const QUORUM_PROBE = { readinessProbe: { httpGet: { path: '/health' } } };

describe('the members in a plan', () => {
  const planSecond = async (given?: PlanCase, add = addEtcd): Promise<object> => {
    const { volumes, connection } = (await planRun(add, given)).destination;
    return { ...volumes!.members[1], endpoint: connection.endpoints[1] };
  };

  it('follow from flags that refer to the pod', async () => {
    expect(await planSecond()).toMatchObject({
      name: 'etcd-1',
      claim: 'data-etcd-1',
      dataDir: '.',
      peerUrls: ['https://etcd-1.etcd.clusters-prod.svc.cluster.local:2380'],
      endpoint: 'https://etcd-1.etcd.clusters-prod.svc.cluster.local:2379',
    });
  });

  it('follow from variables, and not from a sidecar that runs etcd’s proxy', async () => {
    expect(await planSecond({}, addHyperShift)).toMatchObject({
      name: 'etcd-1',
      dataDir: 'data',
      peerUrls: ['https://etcd-1.etcd-discovery.clusters-prod.svc:2380'],
      endpoint: 'https://etcd-1.etcd-discovery.clusters-prod.svc:2379',
    });
  });

  it('follow from a shell script, with the name of the pod as the endpoint', async () => {
    const script = `set -e
      exec etcd --name "m-\${HOSTNAME}" --data-dir /var/run/etcd/default.etcd \\
        --listen-client-urls http://0.0.0.0:4001 --advertise-client-urls http://etcd:4001 \\
        --initial-advertise-peer-urls http://$HOSTNAME.etcd:2380`;
    expect(await planSecond(withContainer({ command: ['sh', '-c', script] }))).toMatchObject({
      name: 'm-etcd-1',
      dataDir: 'default.etcd',
      peerUrls: ['http://etcd-1.etcd:2380'],
      endpoint: 'http://etcd-1.etcd.clusters-prod.svc:4001',
    });
  });

  it.each([
    [{ subPath: 'db' }, 'db/etcd'],
    [{ subPathExpr: '$(POD)' }, 'etcd-1/etcd'],
  ])('have their data below the mount’s %j', async (mount, dataDir) => {
    const volumeMounts = [
      { name: 'scratch', mountPath: '/var' },
      { name: 'data', mountPath: '/var/run', ...mount },
    ];
    expect(await planSecond(withContainer({ volumeMounts }))).toMatchObject({ dataDir });
  });

  it('start at the first ordinal, and need no claims', async () => {
    const member = await planSecond(patch(ETCD, { spec: { ordinals: { start: 5 } } }));
    expect(member).toMatchObject({ claim: 'data-etcd-6', volume: undefined, claimLabels: { app: 'etcd' } });
  });

  it('take the flags from the run if etcd reads a configuration file', async () => {
    const configured = withContainer({ command: [...FLAG_CONTAINER.command!, '--config-file=/etcd.yaml'] });
    expect(await findRefusal(addEtcd, configured)).toContain('into.peerUrl');
    const into = { statefulSet: 'etcd', dataDir: '/var/run/etcd/x', peerUrl: 'https://$(POD_NAME).p:2380' };
    expect(await planSecond({ ...configured, into })).toMatchObject({
      dataDir: 'x',
      peerUrls: ['https://etcd-1.p:2380'],
    });
  });

  it('do not include a volume of another namespace that a claim names', async () => {
    const change = (kube: MemoryKube): void => {
      kube.apply(buildPersistentVolumePath('foreign'), {
        spec: { claimRef: { namespace: 'other', name: 'a', uid: 'a' } },
      });
      kube.apply(buildObjectPath('PersistentVolumeClaim', NAMESPACE, 'data-etcd-1'), {
        spec: { volumeName: 'foreign' },
      });
    };
    expect(await planSecond({ change })).toMatchObject({ volume: undefined });
  });
});

describe('the clients in a plan', () => {
  const addClients = (kube: MemoryKube): void => {
    addEtcd(kube);
    addDeployment(kube, NAMESPACE, 'service', '--etcd-servers=https://etcd:2379');
    addDeployment(kube, NAMESPACE, 'pods', `--servers=https://a:1,https://etcd-2.etcd.${NAMESPACE}.svc:2379`);
    addDeployment(kube, NAMESPACE, 'namesake', 'https://etcd.other.svc:2379', 'https://my-etcd:2379');
    addDeployment(kube, 'other', 'neighbour', `https://etcd.${NAMESPACE}.svc:2379`);
    const container = { name: 'a', env: [{ name: 'ETCD', value: `etcd.${NAMESPACE}:2379` }] };
    kube.apply(
      buildObjectPath('Deployment', NAMESPACE, 'variable'),
      buildWorkload('variable', 1, [container]),
    );
  };

  it('are the workloads of the namespace that name this etcd', async () => {
    expect(listClients(await planRun(addClients))).toEqual(
      ['service', 'pods', 'variable'].map((name) => `${NAMESPACE}/${name}`),
    );
  });

  it('are the listed ones, with a warning if there is none', async () => {
    const clients = [{ kind: 'Deployment', name: 'namesake' }] as const;
    const listed = await planRun(addClients, { into: { statefulSet: 'etcd', clients } });
    expect([listClients(listed), listed.warnings]).toEqual([[`${NAMESPACE}/namesake`], []]);
    const none = await planRun(addClients, { into: { statefulSet: 'etcd', clients: [] } });
    expect(none.summary).toContain('Warning  no client is stopped');
  });

  it('are all tenants of Kamaji’s DataStores on this etcd, and no others', async () => {
    const change = (kube: MemoryKube): void => {
      addDataStore(kube, 'second', ['wiki'], { endpoint: `etcd-0.etcd.${NAMESPACE}.svc.cluster.local:2379` });
      addDataStore(kube, 'elsewhere', ['mail'], { endpoint: `events.${NAMESPACE}.svc:2379` });
      addDataStore(kube, 'foreign', ['bank'], { namespace: 'other', endpoint: 'etcd:2379' });
    };
    const plan = await planRun(addKamaji, { change });
    expect(listClients(plan)).toEqual(['tenants/shop', 'tenants/blog', 'tenants/wiki']);
    expect(plan.destination.pauses.map(({ path }) => path)).toEqual(['shop', 'blog', 'wiki'].map(tenantPath));
  });

  it('are only the one tenant whose keys are replaced', async () => {
    const api = new FakeRestoreApi();
    const plan = await planRun(addKamaji, { into: SHOP, api });
    expect([listClients(plan), plan.destination.pauses.length]).toEqual([['tenants/shop'], 1]);
    expect([plan.destination.tenant, ...api.plans]).toMatchObject([
      { prefix: '/tenants_shop/', cluster: `${NAMESPACE}.etcd` },
      { prefix: '/tenants_shop/' },
    ]);
  });
});

describe('planning a RestoreRun', () => {
  it.each<[string, PlanCase, string]>([
    ['Gardener', ownedBy('druid.gardener.cloud/v1alpha1'), 'sidecar owns the data directory'],
    ['k0smotron', ownedBy('k0smotron.io/v1beta1'), 'k0smotron manages this etcd'],
    ['etcd-operator', ownedBy('operator.etcd.io/v1alpha1'), 'etcd-operator manages this etcd'],
    ['Ænix’s operator', ownedBy('etcd.aenix.io/v1alpha1'), 'cannot be paused'],
    ['an unknown operator', ownedBy('example.net/v1'), 'belongs to the Cluster prod'],
    ['vCluster', patch(ETCD, { metadata: { labels: { app: 'vcluster-etcd' } } }), 'vCluster deletes'],
    ['a missing StatefulSet', { into: { statefulSet: 'nothing' } }, 'does not exist'],
    ['a missing BackupTarget', { into: { statefulSet: 'etcd', target: 'nothing' } }, 'does not exist'],
    ['no replicas', patch(ETCD, { spec: { replicas: 0 } }), 'has no replicas'],
    ['another program', withPod({ containers: [{ name: 'db', command: ['postgres'] }] }), 'runs etcd'],
    ['a separate WAL', withContainer({ args: ['--wal-dir=/wal'] }), '--wal-dir'],
    ['equal names', withContainer({ args: ['--name=one'] }), 'the same name'],
    [
      'data outside the claims',
      withContainer({ args: ['--data-dir=/var/run/etcd2'] }),
      'no volume to replace',
    ],
    [
      'claims that scaling deletes',
      patch(ETCD, { spec: { persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' } } }),
      'would delete its claims',
    ],
    [
      'Bitnami’s hook that removes a member',
      withContainer(BITNAMI_HOOK),
      'removeMemberOnContainerTermination',
    ],
    [
      'a sidecar that removes a member',
      withPod({
        containers: [FLAG_CONTAINER, { name: 'sidecar', ...preStop('etcdctl', 'member', 'remove') }],
      }),
      'preStop hook',
    ],
    [
      'a pod that still has such a hook',
      patch(buildObjectPath('Pod', NAMESPACE, 'etcd-1'), {
        spec: { containers: [{ name: 'etcd', ...BITNAMI_HOOK }] },
      }),
      'The pod etcd-1 still has',
    ],
    [
      'Bitnami’s own disaster recovery',
      withContainer({ env: [...FLAG_CONTAINER.env!, { name: 'ETCD_DISASTER_RECOVERY', value: 'yes' }] }),
      'disasterRecovery.enabled',
    ],
    [
      'an unknown user other than root',
      withPod({ securityContext: { runAsNonRoot: true } }),
      'user id is unknown',
    ],
    ['members that wait for each other', withContainer(QUORUM_PROBE), 'podManagementPolicy: Parallel'],
    [
      'members that cannot resolve each other',
      withContainer(QUORUM_PROBE, { podManagementPolicy: 'Parallel', serviceName: 'peers' }),
      'publishNotReadyAddresses',
    ],
    [
      'another pod on a claim',
      patch(buildObjectPath('Pod', NAMESPACE, 'debug'), {
        spec: { volumes: [{ persistentVolumeClaim: { claimName: 'data-etcd-2' } }] },
      }),
      'The pod debug also mounts',
    ],
    [
      'a missing client',
      { into: { statefulSet: 'etcd', clients: [{ kind: 'Deployment', name: 'typo' }] } },
      'typo in into.clients',
    ],
    [
      'etcd as its own client',
      { into: { statefulSet: 'etcd', clients: [{ kind: 'StatefulSet', name: 'etcd' }] } },
      'the etcd itself',
    ],
    ['a missing Secret', { into: { statefulSet: 'etcd', tls: { ca: { secretName: 'ca' } } } }, 'Secret ca'],
    [
      'a tenant without a BackupTarget',
      { into: SHOP, change: (kube) => kube.delete(TARGET) },
      'needs a BackupTarget',
    ],
    [
      'a tenant of another etcd',
      { into: SHOP, ...patch(TARGET, { spec: { endpoints: [`events.${NAMESPACE}.svc:2379`] } }) },
      'none of the endpoints',
    ],
    [
      'a tenant without storage',
      { into: SHOP, ...patch(tenantPath('shop'), { status: { storage: { setup: null } } }) },
      'has not set up',
    ],
    ...['tenants_shop', 'tenants_shop/blog'].map((schema): [string, PlanCase, string] => [
      `a tenant whose prefix has the keys of a neighbour with the schema ${schema}`,
      { into: SHOP, ...patch(tenantPath('blog'), { status: { storage: { setup: { schema } } } }) },
      'tenants/blog',
    ]),
  ])('refuses %s', async (_, given, reason) => {
    const refusal = await findRefusal(given.into === SHOP ? addKamaji : addEtcd, given);
    expect(refusal).toMatch(/^restore-run\.unsupported: /);
    expect(refusal).toContain(reason);
  });

  it.each<[string, PlanCase]>([
    ['a rule without allowRestores', { rule: { allowRestores: false } }],
    ['a namespace without a rule', { rule: { namespaces: ['other'] } }],
    ['another namespace’s cluster', { from: { cluster: 'clusters-prod2.etcd' } }],
    ['a cluster without a namespace', { from: { cluster: NAMESPACE } }],
    ['another management cluster’s cluster', { management: 'a', from: { cluster: `b.${NAMESPACE}.etcd` } }],
    ['a store outside the rule', { from: { store: 'vault' } }],
    [
      'a shared etcd outside the rule',
      { into: { prefix: '/a/' }, ...patch(TARGET, { spec: { endpoints: ['etcd.other.svc:2379'] } }) },
    ],
    [
      'a tenant of another namespace’s DataStore',
      { into: SHOP, change: (kube) => addDataStore(kube, 'default', [], { namespace: 'other' }) },
    ],
  ])('does not allow %s, and asks the API nothing', async (_, given) => {
    const api = new FakeRestoreApi();
    expect(await findRefusal(addKamaji, { ...given, api })).toMatch(/^restore-run\.not-allowed: /);
    expect(api.plans).toEqual([]);
  });

  it('does not allow a restore point that the API finds in a store outside the rule', async () => {
    const rule = { stores: ['a', 'b'] };
    expect(await findRefusal(addEtcd, { rule })).toContain('not-allowed: The store main');
  });

  it('refuses to pause the HostedCluster of another namespace', async () => {
    const annotations = { 'hypershift.openshift.io/cluster': 'clusters/bank' };
    expect(await findRefusal(addHyperShift, patch(CONTROL_PLANE, { metadata: { annotations } }))).toContain(
      'does not name the HostedCluster of this namespace',
    );
  });

  it('accepts probes that need no quorum', async () => {
    const probes = { readinessProbe: { httpGet: { path: '/livez' } }, startupProbe: { tcpSocket: {} } };
    expect(await findRefusal(addEtcd, withContainer(probes))).toBe('The run was planned.');
  });

  it('accepts hooks that only sleep, or that belong to an unrelated sidecar', async () => {
    const containers = [
      { ...FLAG_CONTAINER, ...preStop('/bin/sh', '-c', 'sleep 5') },
      { name: 'proxy', ...preStop('drain') },
    ];
    expect(await findRefusal(addEtcd, withPod({ containers }))).toBe('The run was planned.');
  });

  it('uses HyperShift’s own credentials after the BackupTarget is gone', async () => {
    const { destination } = await planRun(addHyperShift, { change: (kube) => kube.delete(TARGET) });
    expect(destination.connection.tls).toMatchObject({ cert: { secretName: 'etcd-client-tls' } });
  });

  it('warns about a StatefulSet that Flux manages', async () => {
    const labels = { 'kustomize.toolkit.fluxcd.io/name': 'apps' };
    const { summary } = await planRun(addEtcd, patch(ETCD, { metadata: { labels } }));
    expect(summary).toContain('suspend it first');
  });
});

describe('the identity of the Jobs', () => {
  /** Returns the user and the task of the pod that admission has accepted. */
  const admit = async (given: PlanCase, accepts = (_: PodSpec): boolean => true): Promise<object> => {
    let accepted: PodSpec | undefined;
    const intercept: Interceptor = ({ path, body, isDryRun }, send) => {
      if (!isDryRun || !path.includes('/pods/')) return send();
      accepted = (body as { spec: PodSpec }).spec;
      return accepts(accepted) ? send() : Promise.reject(new KubeApiError('POST', 403, 'no constraint fits'));
    };
    await planRun(addEtcd, { ...given, intercept });
    const { runAsUser, fsGroup } = accepted!.securityContext!;
    return {
      runAsUser,
      fsGroup,
      shares: (readTask({ spec: accepted! }) as { shareFiles: boolean }).shareFiles,
    };
  };

  it('is etcd’s user, and keeps the files private', async () => {
    const containers = [{ ...FLAG_CONTAINER, securityContext: { runAsUser: 1001 } }];
    const given = withPod({ containers, securityContext: { runAsUser: 5, fsGroup: 2000 } });
    expect(await admit(given)).toEqual({ runAsUser: 1001, fsGroup: 2000, shares: false });
  });

  it.each([{}, { runAsUser: 0 }])(
    'is root for an etcd with %j, and keeps the files private',
    async (securityContext) => {
      expect(await admit(withPod({ securityContext }))).toEqual({ runAsUser: 0, shares: false });
    },
  );

  it('is the user that a running member reports', async () => {
    const containerStatuses = [{ name: 'etcd', user: { linux: { uid: 65_000, gid: 65_001 } } }];
    const given = patch(buildObjectPath('Pod', NAMESPACE, 'etcd-2'), { status: { containerStatuses } });
    expect(await admit(given)).toEqual({ runAsUser: 65_000, fsGroup: 65_001, shares: false });
  });

  it('shares the files with the pod’s group if only that is known', async () => {
    expect(await admit(withPod({ securityContext: { fsGroup: 2000 } }))).toEqual({
      fsGroup: 2000,
      shares: true,
    });
  });

  it('has no ids where the platform assigns them, as OpenShift does', async () => {
    expect(
      await admit({}, ({ securityContext: ids }) => (ids?.fsGroup ?? ids?.runAsUser) === undefined),
    ).toEqual({ shares: true });
  });

  it('must be accepted by admission', async () => {
    await expect(admit({}, () => false)).rejects.toThrow(/dry run.*no constraint fits/);
  });
});
