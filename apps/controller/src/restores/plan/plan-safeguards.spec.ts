import { KubeApiError } from '../../errors.ts';
import {
  type Claim,
  buildNamespacePath,
  buildObjectPath,
  type PodSpec,
  buildPersistentVolumePath,
} from '../../kube/workloads.ts';
import { buildResourcePath } from '../../resources/api-group.ts';
import { NAMESPACE_UID } from '../../targets/cluster-declaration.ts';
import {
  addDataStore,
  addEtcd,
  addKamaji,
  ETCD,
  NAMESPACE,
  nodePath,
  setNode,
  TARGET,
  tenantPath,
} from '../spec-support/control-planes.ts';
import { type Interceptor, type MemoryKube } from '../spec-support/memory-kube.ts';
import { findRefusal, type PlanCase, planRun } from '../spec-support/plan-run.ts';
import { FakeRestoreApi } from '../spec-support/restore-api.ts';
import { formatLocation } from '../placement.ts';

const ZONE = 'topology.kubernetes.io/zone';
const HOST = 'kubernetes.io/hostname';
const SHOP = { tenantControlPlane: { namespace: 'tenants', name: 'shop' } };

function createApi(plan: FakeRestoreApi['plan']): FakeRestoreApi {
  return Object.assign(new FakeRestoreApi(), { plan });
}

describe('the zones of the new volumes', () => {
  const labelSelector = { matchLabels: { app: 'etcd' } };
  const apart = (topologyKey: string): Partial<PodSpec> => ({
    affinity: {
      podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey, labelSelector }] },
    },
  });
  const spread = (fields = {}): Partial<PodSpec> => ({
    topologySpreadConstraints: [
      { topologyKey: ZONE, labelSelector, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule', ...fields },
    ],
  });
  /** Puts the members' volumes into the zones a, b and c, or onto the first node of each. */
  const given = (key: string, spec: Partial<PodSpec>, more?: (kube: MemoryKube) => void): PlanCase => ({
    change(kube) {
      kube.apply(ETCD, { spec: { template: { spec } } });
      for (const [index, zone] of ['a', 'b', 'c'].entries()) {
        const claim = kube.read<Claim>(
          buildObjectPath('PersistentVolumeClaim', NAMESPACE, `data-etcd-${index}`),
        )!;
        const matchExpressions = [{ key, operator: 'In', values: [key === ZONE ? zone : `node-${zone}1`] }];
        const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } };
        kube.apply(buildPersistentVolumePath(claim.spec.volumeName!), { spec: { nodeAffinity } });
      }
      more?.(kube);
    },
  });
  const loseZone = (kube: MemoryKube): void => {
    setNode(kube, 'node-b1', 'Unknown');
    kube.apply(nodePath('node-b1'), { spec: { taints: [{ key: 'unreachable', effect: 'NoSchedule' }] } });
  };
  const listPlaces = async (planCase: PlanCase): Promise<string[]> =>
    (await planRun(addEtcd, planCase)).destination.volumes!.members.map(({ nodes }) =>
      formatLocation(nodes).replace(/.*=/, ''),
    );

  it('are those of the old volumes, even without a rule', async () => {
    expect(await listPlaces(given(ZONE, {}))).toEqual(['a', 'b', 'c']);
    expect(await listPlaces(given(HOST, {}))).toEqual(['node-a1', 'node-b1', 'node-c1']);
  });

  it('stay in the zone of a lost or cordoned node if it has another', async () => {
    const cordon = (kube: MemoryKube): unknown =>
      kube.apply(nodePath('node-b1'), { spec: { unschedulable: true } });
    for (const lose of [loseZone, cordon]) {
      const planCase = given(HOST, apart(ZONE), (kube) => {
        lose(kube);
        for (const name of ['node-a2', 'node-b2']) setNode(kube, name);
      });
      expect(await listPlaces(planCase)).toEqual(['node-a1', 'b', 'node-c1']);
    }
  });

  it.each([
    ['no rule', {}],
    ['a constraint that is only a preference', spread({ whenUnsatisfiable: 'ScheduleAnyway' })],
    ['a constraint that ignores tainted nodes', spread({ nodeTaintsPolicy: 'Honor' })],
    ['a constraint that allows a skew of 2', spread({ maxSkew: 2 })],
  ])('leave a lost zone under %s', async (_, spec) => {
    expect(await listPlaces(given(ZONE, spec, loseZone))).toEqual(['a', 'a', 'c']);
  });

  it.each([
    ['anti-affinity by zone', apart(ZONE), `anti-affinity for ${ZONE}`],
    ['anti-affinity by node', apart(HOST), `anti-affinity for ${HOST}`],
    ['a spread constraint', spread(), 'topology spread constraint'],
    ['a node selector', { nodeSelector: { [ZONE]: 'b' } }, 'no node that is ready'],
  ])('do not exist after the loss of a zone under %s', async (_, spec, reason) => {
    expect(await findRefusal(addEtcd, given(ZONE, spec, loseZone))).toContain(reason);
  });

  it('are left to a storage class that does not wait for the pod', async () => {
    const planCase = given(ZONE, {}, (kube) => {
      kube.apply('/apis/storage.k8s.io/v1/storageclasses/early', { volumeBindingMode: 'Immediate' });
      kube.apply(buildObjectPath('PersistentVolumeClaim', NAMESPACE, 'data-etcd-1'), {
        spec: { storageClassName: 'early' },
      });
    });
    expect(await listPlaces(planCase)).toEqual(['a', 'any node', 'c']);
  });
});

describe('the owner of a snapshot', () => {
  const UID = 'this-namespace';
  const given = (plan: FakeRestoreApi['plan'], inheritBackups: string[] = []): PlanCase => ({
    api: createApi(plan),
    rule: { labels: { team: 'shop', added: 'later' }, inheritBackups },
    change: (kube) => kube.apply(buildNamespacePath(NAMESPACE), { metadata: { uid: UID } }),
  });
  const OLD = '2020-01-01T00:00:00Z';

  it.each([
    [
      'has the UID of the namespace, whatever its time',
      { labels: { team: 'shop', [NAMESPACE_UID]: UID }, snapshotTime: OLD },
    ],
    ['has no UID, and is newer than the namespace', { labels: { team: 'shop' } }],
  ])('is the namespace if the snapshot %s', async (_, plan) => {
    expect((await planRun(addEtcd, given(plan))).warnings.join()).not.toContain('administrator');
  });

  it.each([
    ['has the UID of another namespace', { labels: { team: 'shop', [NAMESPACE_UID]: 'earlier' } }],
    ['has no UID, and is older than the namespace', { labels: { team: 'shop' }, snapshotTime: OLD }],
    ['has the label of another team', { labels: { team: 'bank', [NAMESPACE_UID]: UID } }],
  ])('needs an administrator’s consent for this very namespace if the snapshot %s', async (_, plan) => {
    const refusal = await findRefusal(addEtcd, given(plan, ['earlier']));
    expect(refusal).toMatch(new RegExp(`^restore-run.not-allowed: .*adding ${UID} to inheritBackups`));
    expect(refusal).not.toContain('bank');
    expect((await planRun(addEtcd, given(plan, [UID]))).summary).toContain(
      'an administrator has allowed that',
    );
  });
});

describe('a plan', () => {
  it('shows the users of the restored cluster, and is refused if it would turn authentication off', async () => {
    const api = new FakeRestoreApi();
    api.authentication = { ...api.authentication, summary: 'the live users', warnings: ['alpha is gone'] };
    expect((await planRun(addEtcd, { api })).summary).toMatch(
      /Users +the live users\n.*Warning +alpha is gone/s,
    );
    expect(api.plans).toMatchObject([{ users: 'current', into: `${NAMESPACE}.etcd` }]);
    api.authentication.refusal = 'It would turn it off.';
    expect(await findRefusal(addEtcd, { api })).toMatch(
      /^restore-run.authentication: It would.*into.users to None/,
    );
  });

  it.each([
    'PATCH /apis/kamaji.clastix.io/v1alpha1/namespaces/tenants/tenantcontrolplanes/blog',
    'PATCH /apis/apps/v1/namespaces/tenants/deployments/blog/scale',
    'GET /api/v1/namespaces/tenants/pods',
    `PATCH /apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/etcd/scale`,
  ])('is refused if Kubernetes would deny %s while the run stops etcd and its tenants', async (denied) => {
    const intercept: Interceptor = ({ method, path }, send) => {
      if (`${method} ${path}` === denied) throw new KubeApiError(denied, 403, 'forbidden');
      return send();
    };
    expect(await findRefusal(addKamaji, { intercept })).toContain(`rejected ${denied}`);
  });

  it('counts a tenant’s keys', async () => {
    const api = createApi({ changes: { created: 1, overwritten: 2, deleted: 3 } });
    expect((await planRun(addKamaji, { api, into: SHOP })).summary).toContain(
      '1 to create, 2 to overwrite, 3 to delete',
    );
  });

  it('names the tenants that are newer than the restore point', async () => {
    const change = (kube: MemoryKube): unknown =>
      kube.apply(tenantPath('blog'), { metadata: { creationTimestamp: '2101-01-01T00:00:00Z' } });
    expect((await planRun(addKamaji, { change })).warnings).toEqual([
      expect.stringMatching(/start empty: tenants\/blog$/),
    ]);
  });

  it('pauses every BackupTarget of the destination, and not that of another etcd whose backup it restores', async () => {
    const change = (kube: MemoryKube): void => {
      const { spec } = kube.read<{ spec: object }>(TARGET)!;
      for (const name of ['main', 'offsite'])
        kube.apply(buildResourcePath('backuptargets', { namespace: NAMESPACE, name }), { spec });
      kube.apply(TARGET, { spec: { endpoints: [`https://other.${NAMESPACE}.svc:2379`] } });
    };
    expect((await planRun(addEtcd, { change })).destination.clusters).toEqual([
      `${NAMESPACE}.main`,
      `${NAMESPACE}.offsite`,
    ]);
  });
});

describe('a Kamaji tenant that keeps some resources in a second DataStore', () => {
  const endpoint = `events.${NAMESPACE}.svc:2379`;
  const override = (kube: MemoryKube, tenant: string, dataStore: string): unknown =>
    kube.apply(tenantPath(tenant), { spec: { dataStoreOverrides: [{ resource: '/events', dataStore }] } });

  it('is stopped while the etcd of that DataStore is restored', async () => {
    const change = (kube: MemoryKube): void => {
      addDataStore(kube, 'elsewhere', ['mail', 'wiki'], { endpoint });
      override(kube, 'mail', 'default');
    };
    const { destination, warnings } = await planRun(addKamaji, { change });
    expect(destination.clients.map(({ name }) => name)).toEqual(['shop', 'blog', 'mail']);
    expect(warnings).toEqual([
      expect.stringContaining('tenants/mail also has data in the DataStore elsewhere'),
    ]);
  });

  it.each([
    [`etcd.${NAMESPACE}.svc:2379`, 'events'],
    [endpoint, 'default'],
  ])('can be restored in %s, with a warning about the DataStore %s', async (target, other) => {
    const change = (kube: MemoryKube): void => {
      addDataStore(kube, 'events', [], { endpoint });
      override(kube, 'shop', 'events');
      kube.apply(TARGET, { spec: { endpoints: [target] } });
    };
    const { warnings } = await planRun(addKamaji, { change, into: SHOP });
    expect(warnings).toEqual([expect.stringContaining(`also has data in the DataStore ${other}:`)]);
  });
});
