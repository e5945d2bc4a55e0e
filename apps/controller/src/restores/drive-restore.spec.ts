import { type RestoreTask } from '@etcd-kloset/kubernetes';
import { KubeApiError } from '../errors.ts';
import {
  type Claim,
  buildObjectPath,
  type Volume,
  buildPersistentVolumePath,
  type Workload,
} from '../kube/workloads.ts';
import { type RestoreRun } from '../resources/restore-run.ts';
import { isUnableToPlanOrStart } from './drive-restore.ts';
import { ETCD, HOSTED_CLUSTER, NAMESPACE } from './spec-support/control-planes.ts';
import { expectOutcome } from './spec-support/expect-outcome.ts';
import { currentStep, ManagementCluster, MEMBERS, runPath } from './spec-support/management-cluster.ts';
import { type Interceptor } from './spec-support/memory-kube.ts';

type Product = ConstructorParameters<typeof ManagementCluster>[0];

const nameTask = (task: RestoreTask): string =>
  task.task === 'fill-volume' ? task.name : task.task === 'replace-prefix' ? task.mode : 'verify';
const isIn = (step: string) => (run: RestoreRun) => currentStep(run) === step;

async function approveRun(product: Product = 'HyperShift'): Promise<ManagementCluster> {
  const cluster = new ManagementCluster(product);
  await cluster.startRun();
  return cluster;
}

/** Drives a run, and returns the writes to anything but RestoreRuns, their events and the Lease. */
async function listChanges(cluster: ManagementCluster, name = 'undo', identity = 'first'): Promise<string[]> {
  const changes: string[] = [];
  const intercept: Interceptor = ({ path, isWrite }, send) => {
    if (isWrite && !/\/(restoreruns|events|leases)\//.test(path)) changes.push(path);
    return send();
  };
  await cluster.drive({ name, identity, intercept });
  return changes;
}

let now: number;
beforeEach(() => {
  now = Date.now();
  jest.spyOn(Date, 'now').mockImplementation(() => now);
});
afterEach(() => void jest.restoreAllMocks());

describe('the approval of a RestoreRun', () => {
  it('is required, and must name the published plan', async () => {
    const cluster = new ManagementCluster('HyperShift');
    cluster.createRun();
    expect(await listChanges(cluster)).toEqual([]);
    cluster.approve('undo', '0123456789ab');
    expect(await listChanges(cluster)).toEqual([]);
    expect([cluster.run.status?.phase, cluster.api.tickets]).toEqual(['AwaitingApproval', []]);
  });

  it('removes only the warnings and the command from the summary, and keeps the list of warnings', async () => {
    const cluster = new ManagementCluster('HyperShift');
    const warnings = ['the point is unverified', 'the users are from a later snapshot'];
    cluster.api.plan = { warnings };
    await cluster.startRun();
    const [description, ...rest] = cluster.run.status!.plan!.summary.split('  Warning  ');
    expect(rest).toHaveLength(2);
    await cluster.drive({ name: 'undo' });
    expect(cluster.run.status!.plan).toMatchObject({ summary: description, warnings });
  });

  it('does not carry over to a run that is created again from the same manifest', async () => {
    const cluster = await approveRun();
    const { metadata, spec } = cluster.kube.read<RestoreRun>(runPath())!;
    cluster.kube.delete(runPath());
    cluster.kube.apply(runPath(), { metadata: { annotations: metadata.annotations }, spec });
    expect([await listChanges(cluster), await listChanges(cluster)]).toEqual([[], []]);
    expect(cluster.run.status?.phase).toBe('AwaitingApproval');
  });

  it('is required again after the destination has changed, for the same restore point', async () => {
    const cluster = await approveRun();
    const approved = cluster.run.status!.plan!;
    cluster.kube.apply(ETCD, { spec: { minReadySeconds: 5 } });
    cluster.api.latest = { snapshot: 'snapshot-2', revision: 150, store: 'main' };
    expect([await listChanges(cluster), await listChanges(cluster)]).toEqual([[], []]);
    const { phase, message, plan } = cluster.run.status!;
    expect([phase, plan!.point]).toEqual(['AwaitingApproval', approved.point]);
    expect(message).toMatch(/^The destination has changed/);
    cluster.approve();
    await cluster.drive();
    expectOutcome(cluster, 'Restored');
  });

  it('starts nothing while the destination cannot be inspected', async () => {
    const cluster = await approveRun();
    const intercept: Interceptor = ({ path }, send) =>
      path === ETCD ? Promise.reject(new KubeApiError('GET', 503, 'unavailable')) : send();
    await cluster.drive({ intercept });
    expect(cluster.run.status?.phase).toBe('AwaitingApproval');
    expect(cluster.run.status?.message).toContain('will be retried');
    expect(isUnableToPlanOrStart(cluster.run)).toBe(true);
    await cluster.drive();
    expectOutcome(cluster, 'Restored');
  });

  it('counts only while the admission policy is enforced', async () => {
    const cluster = await approveRun();
    expect(isUnableToPlanOrStart(cluster.run)).toBe(false);
    cluster.kube.isPolicyEnforced = false;
    expect(await listChanges(cluster)).toEqual([]);
    expect(cluster.run.status?.message).toContain('is not enforced');
    expect(isUnableToPlanOrStart(cluster.run)).toBe(true);
    cluster.kube.isPolicyEnforced = true;
    await cluster.drive();
    expectOutcome(cluster, 'Restored');
  });

  it('is recorded in the status, the events, the log and each ticket', async () => {
    const cluster = await approveRun();
    await cluster.drive();
    const status = cluster.run.status!;
    expect(status.approval).toMatchObject({ plan: status.plan!.id, by: 'alice' });
    expect(cluster.kube.entries<{ reason: string }>('events').map(([, { reason }]) => reason)).toEqual([
      'Planned',
      'Approved',
      'ReadUsers',
      'FillVolumes',
      'PauseOperator',
      'StopClients',
      'BackUp',
      'StopEtcd',
      'SwapVolumes',
      'VerifyCluster',
      'ResumeOperator',
      'KeepOldVolumes',
      'AwaitBackup',
      'Complete',
    ]);
    expect(cluster.logged[0]).toMatchObject({ approvedBy: 'alice' });
    expect(cluster.api.tickets).toMatchObject(
      MEMBERS.map(() => ({ approvedBy: 'alice', snapshot: 'snapshot-1', revision: 100 })),
    );
  });

  it('fixes the age by which all members end their leases', async () => {
    const cluster = new ManagementCluster('HyperShift');
    const writtenAt = '2020-01-01T00:00:00.000Z';
    cluster.api.plan = { writtenAt };
    await cluster.startRun();
    await cluster.drive();
    const ageMs = Date.parse(cluster.run.status!.approval!.at) - Date.parse(writtenAt);
    expect(cluster.api.plans[0]).toMatchObject({ leases: 'end' });
    expect(cluster.api.tickets).toMatchObject(
      MEMBERS.map(() => ({ leaseAgeSeconds: Math.floor(ageMs / 1000) })),
    );
  });
});

describe('a failed RestoreRun', () => {
  it.each([
    ['HyperShift', 'etcd-1', 'Unchanged'],
    ['HyperShift', 'verify', 'RolledBack'],
    ['Kamaji', 'check', 'Unchanged'],
    ['Kamaji', 'write', 'RolledBack'],
  ] as const)(
    'for %s, whose Job %s failed, ends as %s and reports the error of the Job',
    async (product, job, outcome) => {
      const cluster = await approveRun(product);
      cluster.jobFault = (task) => (nameTask(task) === job ? 'fail' : undefined);
      await cluster.drive();
      expectOutcome(cluster, outcome, 'restore-run.job-failed');
      expect(cluster.run.status?.message).toContain('the disk is full');
      const conditions = cluster.run.status!.conditions!.filter(({ status }) => status === 'True');
      expect(conditions.map(({ type }) => type)).toEqual(['Planned', 'Failed', 'Stalled']);
    },
  );

  it.each([
    ...['FillVolumes', 'RetainVolumes', 'ConfirmPlan'].map((step) => ['HyperShift', step, 'Unchanged']),
    ...['PauseOperator', 'StopClients', 'StopEtcd', 'SwapVolumes', 'StartEtcd', 'VerifyCluster'].map(
      (step) => ['HyperShift', step, 'RolledBack'],
    ),
    ['Kamaji', 'CheckKeys', 'Unchanged'],
    ...['BackUp', 'WriteKeys'].map((step) => ['Kamaji', step, 'RolledBack']),
    ['HyperShift', 'AwaitClients', 'Restored'],
  ] as [Product, string, 'Unchanged'][])(
    'for %s, whose step %s times out, ends as %s',
    async (product, step, outcome) => {
      const cluster = await approveRun(product);
      await cluster.drive({ until: isIn(step) });
      cluster.expireStep();
      // These steps would be done at their first call.
      const intercept: Interceptor = ({ path }, send) =>
        ['ConfirmPlan', 'PauseOperator', 'StartEtcd', 'AwaitClients'].includes(step) &&
        currentStep(cluster.run) === step &&
        [ETCD, HOSTED_CLUSTER, cluster.client].includes(path)
          ? Promise.reject(new KubeApiError('GET', 503, 'unavailable'))
          : send();
      await cluster.drive({ intercept });
      expectOutcome(cluster, outcome, 'restore-run.timeout');
      const events = cluster.kube.entries<{ type: string; reason: string }>('events');
      expect(events.flatMap(([, { type, reason }]) => (type === 'Warning' ? [reason] : []))).toEqual([
        step,
        'Failed',
      ]);
      expect(cluster.run.status!.steps![0]!.name).toBe(step);
    },
  );

  it('stops nothing if the destination changes while the volumes are filled', async () => {
    const cluster = await approveRun();
    await cluster.drive({ until: isIn('RetainVolumes') });
    cluster.kube.apply(ETCD, { spec: { minReadySeconds: 5 } });
    await cluster.drive();
    expectOutcome(cluster, 'Unchanged', 'restore-run.changed');
  });

  it('leaves no ticket behind if Kubernetes refuses a Job', async () => {
    const cluster = await approveRun();
    const intercept: Interceptor = ({ path, isWrite }, send) =>
      isWrite && path.includes('/jobs/') ? Promise.reject(new KubeApiError('POST', 403, 'quota')) : send();
    await cluster.drive({ intercept });
    expectOutcome(cluster, 'Unchanged', 'kubernetes.refused');
  });

  it.each(['StatefulSet', 'Kamaji'] as const)('accepts a doubtful safety backup of a %s', async (kind) => {
    const cluster = await approveRun(kind);
    const error = { code: 'backup.after-data-loss', message: 'It is doubtful.' };
    cluster.api.jobFault = (id) => (id === 'final-backup' ? undefined : { state: 'failed', error });
    await cluster.drive();
    expectOutcome(cluster, 'Restored');
    expect([...cluster.api.pins.keys()]).toEqual(['safety-backup']);
  });

  it('writes no key of a tenant if its safety backup has stored no snapshot', async () => {
    const cluster = await approveRun('Kamaji');
    cluster.api.jobFault = (id) =>
      id === 'safety-backup' ? { state: 'cancelled', result: undefined } : undefined;
    await cluster.drive();
    expectOutcome(cluster, 'RolledBack', 'restore-run.no-backup');
    expect(cluster.api.tickets).toHaveLength(1);
  });

  it('keeps a tenant stopped, beyond the timeout, until a Job has restored the safety backup', async () => {
    const cluster = await approveRun('Kamaji');
    cluster.jobFault = (task) => (nameTask(task) === 'check' ? undefined : 'fail');
    await cluster.drive({ until: isIn('PutBackKeys') });
    cluster.expireStep();
    await cluster.drive({ until: () => cluster.api.tickets.length > 5 });
    expect([currentStep(cluster.run), cluster.data, cluster.isPaused]).toEqual([
      'PutBackKeys',
      'mixed',
      true,
    ]);
    cluster.jobFault = () => undefined;
    await cluster.drive();
    expectOutcome(cluster, 'RolledBack', 'restore-run.job-failed');
    expect(cluster.api.tickets.at(-1)).toMatchObject({ snapshot: 'safety-backup', prefix: '/tenants_shop/' });
  });

  it('never takes a volume that another namespace has claimed in the meantime', async () => {
    const cluster = await approveRun();
    await cluster.drive({ until: isIn('SwapVolumes') });
    const path = buildPersistentVolumePath(cluster.run.status!.volumes![1]!.restored.name);
    const claimRef = { namespace: 'other', name: 'data', uid: 'other-claim' };
    cluster.kube.apply(path, { spec: { claimRef } });
    await cluster.drive({ until: isIn('KeepNewVolumes') });
    cluster.expireStep();
    await cluster.drive();
    expect(cluster.run.status).toMatchObject({
      outcome: 'RolledBack',
      error: { code: 'restore-run.changed' },
    });
    expect([cluster.data, [...cluster.violations]]).toEqual(['old', []]);
    expect(cluster.kube.read<Volume>(path)!.spec).toMatchObject({ claimRef });
  });

  it('keeps the old volumes on Retain if their claims cannot be created after the restore', async () => {
    const cluster = await approveRun();
    const intercept: Interceptor = ({ method, path }, send) =>
      method === 'POST' && path.includes('-before-')
        ? Promise.reject(new KubeApiError('POST', 403, 'exceeded quota'))
        : send();
    await cluster.drive({ intercept, until: ({ status }) => /quota/.test(status?.message ?? '') });
    cluster.expireStep();
    await cluster.drive({ intercept });
    cluster.settle();
    expect(cluster.run.status).toMatchObject({ phase: 'Failed', outcome: 'Restored' });
    expect([cluster.data, [...cluster.violations]]).toEqual(['restored', []]);
  });
});

describe('a RestoreRun', () => {
  it('restores a StatefulSet that has lost a claim', async () => {
    const cluster = new ManagementCluster('HyperShift');
    cluster.loseClaim('etcd-1');
    const claim = buildObjectPath('PersistentVolumeClaim', NAMESPACE, 'data-etcd-1');
    cluster.kube.apply(claim, { spec: { volumeName: 'lost' } });
    await cluster.startRun();
    await cluster.drive();
    expect([cluster.run.status?.phase, cluster.data, [...cluster.violations]]).toEqual([
      'Complete',
      'restored',
      [],
    ]);
    expect(cluster.kube.read<Claim>(claim)!.metadata.labels).toEqual({ app: 'etcd' });
  });

  it('renews the ticket of a running Job before it expires', async () => {
    const cluster = await approveRun('Kamaji');
    cluster.jobFault = () => 'hang';
    const countTickets = async (): Promise<number> => {
      let rounds = 0;
      await cluster.drive({ until: () => ++rounds > 8 });
      return cluster.api.tickets.length;
    };
    expect(await countTickets()).toBe(1);
    now += 11 * 60_000;
    expect(await countTickets()).toBe(2);
  });

  it('leaves an operator paused that was paused before', async () => {
    const cluster = new ManagementCluster('HyperShift');
    cluster.kube.apply(HOSTED_CLUSTER, { spec: { pausedUntil: '2030-01-01T00:00:00Z' } });
    await cluster.startRun();
    await cluster.drive();
    expect(cluster.run.status?.phase).toBe('Complete');
    expect(cluster.kube.read(HOSTED_CLUSTER)).toMatchObject({
      spec: { pausedUntil: '2030-01-01T00:00:00Z' },
    });
  });

  it('bumps the revision above that of an earlier restore which no backup has seen', async () => {
    const cluster = await approveRun();
    await cluster.drive();
    await cluster.startRun('again');
    expect(cluster.api.plans.at(-1)).toMatchObject({ aboveRevision: 1_000_000_100 });
  });
});

describe('the Lease of a namespace', () => {
  it('lets a second controller continue only after it has expired', async () => {
    const cluster = await approveRun();
    await cluster.drive({ until: isIn('SwapVolumes') });
    expect(await listChanges(cluster, 'undo', 'second')).toEqual([]);
    now += 31_000;
    await cluster.drive({ identity: 'second' });
    expectOutcome(cluster, 'Restored');
  });

  it.each([
    ['the Lease', '/leases/'],
    ['the StatefulSet', ETCD],
  ])('keeps a controller that hung while it read %s from stopping etcd again', async (_, slowPath) => {
    const cluster = await approveRun();
    let hasHung = false;
    const late: string[] = [];
    const intercept: Interceptor = async ({ path, isWrite }, send) => {
      if (hasHung && isWrite && !/\/(restoreruns|events|leases)\//.test(path)) late.push(path);
      if (!hasHung && currentStep(cluster.run) === 'StopEtcd' && path.includes(slowPath)) {
        hasHung = true;
        now += 31_000;
        await cluster.drive({ identity: 'second' });
      }
      return send();
    };
    await cluster.drive({ intercept });
    expect([hasHung, late]).toEqual([true, []]);
    expectOutcome(cluster, 'Restored');
  });

  it('makes an approved run wait for an active one, even while no controller runs', async () => {
    const cluster = await approveRun();
    await cluster.startRun('second');
    await cluster.drive({ until: isIn('FillVolumes') });
    now += 31_000;
    expect(await listChanges(cluster, 'second')).toEqual([]);
    expect(cluster.run.status?.message).toContain('has to finish first');
    await cluster.drive();
    expectOutcome(cluster, 'Restored');
    expect(await listChanges(cluster, 'second')).toEqual([]);
    expect(cluster.run.status?.message).toMatch(/^The destination has changed/);
  });

  it('delays the plan of a new run, which would find etcd stopped', async () => {
    const cluster = await approveRun();
    await cluster.drive({ until: isIn('SwapVolumes') });
    expect(cluster.kube.read<Workload>(ETCD)!.spec.replicas).toBe(0);
    cluster.createRun('second');
    await cluster.drive({ name: 'second' });
    expect(cluster.run.status).toMatchObject({ phase: 'Pending' });
    await cluster.drive();
    await cluster.drive({ name: 'second' });
    expect(cluster.run.status?.phase).toBe('AwaitingApproval');
  });
});
