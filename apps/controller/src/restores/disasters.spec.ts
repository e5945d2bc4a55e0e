import { type JobView } from '../api/kloset-api.ts';
import { buildObjectPath, type Pod, buildPersistentVolumePath } from '../kube/workloads.ts';
import { type RestoreRun } from '../resources/restore-run.ts';
import { withDecompressedState } from './published-status.ts';
import { addSecret, ETCD, NAMESPACE, setNode, TARGET } from './spec-support/control-planes.ts';
import { expectOutcome } from './spec-support/expect-outcome.ts';
import { currentStep, ManagementCluster, runPath } from './spec-support/management-cluster.ts';
import { STUCK } from './spec-support/memory-controllers.ts';

const isIn = (step: string) => (run: RestoreRun) => currentStep(run) === step;
const podPath = (name: string): string => buildObjectPath('Pod', NAMESPACE, name);
const RETRYING: Partial<JobView> = {
  state: 'delayed',
  error: { code: 'etcd.unreachable', message: 'etcd is down.' },
};

/** Drives the run for a few rounds after it has reached a step, and returns the step that it is in then. */
async function driveInto(cluster: ManagementCluster, step: string): Promise<string | undefined> {
  let rounds = 0;
  await cluster.drive({ until: () => cluster.steps.includes(step) && ++rounds > 8 });
  return currentStep(cluster.run);
}

function listWarnings({ kube }: ManagementCluster): string[] {
  const events = kube.entries<{ type: string; reason: string }>('events');
  return events.flatMap(([, { type, reason }]) => (type === 'Warning' ? [reason] : []));
}

let now: number;
beforeEach(() => {
  now = Date.now();
  jest.spyOn(Date, 'now').mockImplementation(() => now);
});
afterEach(() => void jest.restoreAllMocks());

describe.each(['OrderedReady', 'Parallel'])('a broken etcd with the policy %s', (podManagementPolicy) => {
  async function approveWithStuckPods(node: string, ...pods: string[]): Promise<ManagementCluster> {
    const cluster = new ManagementCluster('StatefulSet');
    cluster.kube.apply(ETCD, { spec: { podManagementPolicy } });
    setNode(cluster.kube, 'node-d1', 'Unknown');
    for (const pod of pods)
      cluster.kube.apply(podPath(pod), { metadata: { labels: { [STUCK]: '' } }, spec: { nodeName: node } });
    await cluster.startRun();
    return cluster;
  }

  it.each(['node-d1', 'node-deleted'])('is restored while two members are on the lost %s', async (node) => {
    const cluster = await approveWithStuckPods(node, 'etcd-1', 'etcd-2');
    await cluster.drive();
    expectOutcome(cluster, 'Restored');
  });

  it('is restored once the members that hang on a healthy node are overdue', async () => {
    const cluster = await approveWithStuckPods('node-a1', 'etcd-0', 'etcd-2');
    expect(await driveInto(cluster, 'StopEtcd')).toBe('StopEtcd');
    expect(cluster.run.status?.message).toBe('Waiting for these pods to end: etcd-0, etcd-2.');
    now += 600_000;
    await cluster.drive();
    expectOutcome(cluster, 'Restored');
  });

  it('is rolled back while a restored member is on a lost node', async () => {
    const cluster = await approveWithStuckPods('node-d1');
    cluster.jobFault = ({ task }) => (task === 'verify-cluster' ? 'hang' : undefined);
    await driveInto(cluster, 'VerifyCluster');
    const pods = cluster.kube.entries<Pod>('pods').filter(([path]) => /etcd-1|verify/.test(path));
    for (const [path] of pods)
      cluster.kube.apply(path, { metadata: { labels: { [STUCK]: '' } }, spec: { nodeName: 'node-d1' } });
    cluster.expireStep();
    await cluster.drive();
    expect(pods).toHaveLength(2);
    expectOutcome(cluster, 'RolledBack', 'restore-run.timeout');
  });
});

describe('a client on a lost node', () => {
  it('does not delay a run, and is not removed by force', async () => {
    const cluster = new ManagementCluster('StatefulSet');
    const lost = podPath('kube-apiserver-5d8f-lost');
    const { metadata } = cluster.kube.read(podPath('kube-apiserver-5d8f-x'))!;
    const labels = { ...metadata.labels, [STUCK]: '' };
    cluster.kube.apply(lost, {
      metadata: { labels, ownerReferences: metadata.ownerReferences, finalizers: ['kubelet'] },
      spec: { nodeName: 'gone' },
    });
    cluster.kube.delete(lost);
    await cluster.startRun();
    await cluster.drive();
    expectOutcome(cluster, 'Restored');
    expect(cluster.kube.read(lost)).toBeDefined();
  });
});

describe('new volumes that share a zone', () => {
  it('stop nothing if the old ones did not', async () => {
    const cluster = new ManagementCluster('StatefulSet');
    const place = (volume: string, zone: string): unknown => {
      const matchExpressions = [{ key: 'topology.kubernetes.io/zone', operator: 'In', values: [zone] }];
      return cluster.kube.apply(buildPersistentVolumePath(volume), {
        spec: { nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } } },
      });
    };
    for (const index of [0, 1, 2]) place(cluster.findVolume(`data-etcd-${index}`)!, 'abc'[index]!);
    await cluster.startRun();
    await cluster.drive({ until: isIn('CheckZones') });
    for (const [index, { restored }] of cluster.run.status!.volumes!.entries())
      place(restored.name, 'bcb'[index]!);
    await cluster.drive();
    expectOutcome(cluster, 'Unchanged', 'restore-run.wrong-zone');
    expect(cluster.run.status?.message).toContain('b, c, b, and the old ones have a, b, c');
  });
});

describe('the users of a restored etcd', () => {
  async function approve(
    authentication: Partial<ManagementCluster['api']['authentication']>,
    into = {},
  ): Promise<ManagementCluster> {
    const cluster = new ManagementCluster('StatefulSet');
    addSecret(cluster.kube, 'root', 'password');
    cluster.kube.apply(TARGET, {
      spec: { auth: { user: 'root', password: { secretName: 'root', key: 'password' } } },
    });
    Object.assign(cluster.api.authentication, authentication);
    await cluster.startRun('undo', into);
    return cluster;
  }

  it('come from a backup that is taken before the volumes are filled', async () => {
    const cluster = await approve({ live: 'enabled', enabled: true, needsBackup: true });
    const usersFrom = { snapshot: 'users-backup' };
    cluster.api.jobFault = () =>
      void Object.assign(cluster.api.authentication, { needsBackup: false, usersFrom });
    await cluster.drive();
    expectOutcome(cluster, 'Restored');
    expect(cluster.api.tickets).toMatchObject([{ usersFrom }, { usersFrom }, { usersFrom }]);
  });

  it.each([
    [
      'the live users cannot be backed up',
      { live: 'enabled', enabled: true, needsBackup: true },
      'etcd is down.',
    ],
    ['etcd has a password and is down, and no backup has users', { live: 'unknown' }, 'into.users to None'],
  ] as const)('end the run before anything changes if %s', async (_, authentication, message) => {
    const cluster = await approve(authentication);
    cluster.api.jobFault = () => RETRYING;
    await cluster.drive();
    expectOutcome(cluster, 'Unchanged', 'restore-run.authentication');
    expect([cluster.run.status?.message, cluster.api.tickets]).toEqual([
      expect.stringContaining(message),
      [],
    ]);
  });

  it('are removed on request', async () => {
    const cluster = await approve({ live: 'unknown', usersFrom: 'none' }, { users: 'None' });
    await cluster.drive();
    expectOutcome(cluster, 'Restored');
    expect([cluster.api.plans[0], cluster.api.tickets[0]]).toMatchObject([
      { users: 'none' },
      { usersFrom: 'none' },
    ]);
  });
});

describe('the backups around a run', () => {
  it.each(['StatefulSet', 'Kamaji'] as const)(
    'of a %s have the old data, which is pinned, and then the new',
    async (product) => {
      const cluster = new ManagementCluster(product);
      await cluster.startRun();
      await cluster.drive();
      const { safetyBackup, approval, message } = cluster.run.status!;
      const pinnedUntil = new Date(Date.parse(approval!.at) + 30 * 86_400_000).toISOString();
      expect([...cluster.api.backups]).toEqual([
        ['safety-backup', 'old'],
        ['final-backup', 'restored'],
      ]);
      expect([safetyBackup, ...cluster.api.pins]).toEqual([
        { snapshot: 'safety-backup', proof: 'proven', pinnedUntil },
        ['safety-backup', pinnedUntil],
      ]);
      expect(message).toBe('The data is restored. To reverse the run, restore the snapshot safety-backup.');
    },
  );

  it('pause before anything stops, and their unfinished jobs are cancelled', async () => {
    const cluster = new ManagementCluster('StatefulSet');
    const { isPaused } = cluster.api;
    Object.assign(cluster.api, { isPaused: () => false, unfinished: ['retrying'] });
    await cluster.startRun();
    expect([await driveInto(cluster, 'PauseBackups'), cluster.api.cancelled]).toEqual(['PauseBackups', []]);
    cluster.api.isPaused = isPaused;
    await cluster.drive();
    expectOutcome(cluster, 'Restored');
    expect(cluster.api.cancelled).toEqual(['retrying']);
  });

  it('do not delay the restore of an etcd that is down', async () => {
    const cluster = new ManagementCluster('StatefulSet');
    Object.assign(cluster.api.authentication, { live: 'unknown' });
    cluster.api.hasQuorum = false;
    cluster.api.jobFault = (id) => (id === 'final-backup' ? undefined : RETRYING);
    await cluster.startRun();
    await cluster.drive();
    expectOutcome(cluster, 'Restored');
    expect([[...cluster.api.backups.keys()], cluster.api.cancelled]).toEqual([
      ['users-backup', 'final-backup'],
      ['users-backup'],
    ]);
    expect([listWarnings(cluster), cluster.run.status?.safetyBackup]).toEqual([['BackUp'], undefined]);
    const { message, plan } = cluster.run.status!;
    expect(message).toContain(
      `The claims with the label etcd-kloset.io/plan=${plan!.id} keep the earlier data.`,
    );
  });

  it.each([
    ['enabled', true, 'safety-backup'],
    ['unknown', true, 'safety-backup'],
    ['unknown', false, 'users-backup'],
  ])(
    'include the last writes if a member is down (users: %s, quorum: %s)',
    async (live, hasQuorum, snapshot) => {
      const cluster = new ManagementCluster('StatefulSet');
      Object.assign(cluster.api.authentication, { live });
      Object.assign(cluster.api, { hasQuorum, proof: 'unproven' });
      await cluster.startRun();
      await cluster.drive({ until: isIn('StopEtcd') });
      expect([cluster.run.status?.safetyBackup?.snapshot, ...cluster.api.pins.keys()]).toEqual([
        snapshot,
        snapshot,
      ]);
    },
  );

  it('are reported if the safety backup is not pinned', async () => {
    const cluster = new ManagementCluster('Kamaji');
    cluster.api.pinState = 'waiting';
    await cluster.startRun();
    await cluster.drive();
    expect([listWarnings(cluster), cluster.run.status?.message]).toEqual([
      ['PinBackup'],
      expect.stringContaining('could not be pinned'),
    ]);
  });

  it('make the run fail if the restored data cannot be backed up', async () => {
    const cluster = new ManagementCluster('StatefulSet');
    cluster.api.jobFault = (id) => (id === 'final-backup' ? { ...RETRYING, state: 'failed' } : undefined);
    await cluster.startRun();
    await cluster.drive();
    expectOutcome(cluster, 'Restored', 'restore-run.no-backup');
  });

  it('do not hold up a rollback to a broken etcd, which says that etcd is not confirmed', async () => {
    const cluster = new ManagementCluster('StatefulSet');
    cluster.jobFault = ({ task }) => (task === 'verify-cluster' ? 'fail' : undefined);
    cluster.api.jobFault = () => RETRYING;
    await cluster.startRun();
    expect(await driveInto(cluster, 'AwaitBackup')).toBe('AwaitBackup');
    now += 600_000;
    await cluster.drive();
    expectOutcome(cluster, 'RolledBack', 'restore-run.job-failed');
    expect(cluster.run.status?.message).toContain('No verified backup confirms that etcd is healthy again.');
  });
});

describe('the status of a run', () => {
  it('shows a refusal in place of the plan', async () => {
    const cluster = new ManagementCluster('StatefulSet');
    cluster.createRun('undo', { statefulSet: 'typo' });
    await cluster.drive();
    const { plan, conditions } = cluster.run.status!;
    expect(plan).toEqual({
      summary: expect.stringMatching(/^Refused: The StatefulSet typo does not exist/) as string,
    });
    expect(conditions).toContainEqual(expect.objectContaining({ type: 'Planned', status: 'False' }));
  });

  it('can be continued in the format of the previous release', async () => {
    const cluster = new ManagementCluster('HyperShift');
    await cluster.startRun();
    await cluster.drive({ until: isIn('SwapVolumes') });
    const { plan, steps, ...status } = withDecompressedState(
      cluster.kube.read<RestoreRun>(runPath())!,
    ).status!;
    const known = steps!.filter(
      ({ name }) => !['ReadUsers', 'CheckZones', 'PauseBackups', 'BackUp'].includes(name),
    );
    const earlier = {
      plan: { ...plan, users: null, destination: { ...plan!.destination, clusters: null } },
      steps: known,
    };
    cluster.kube.apply(runPath(), { status: { ...status, ...earlier, state: null, safetyBackup: null } });
    await cluster.drive();
    expect([cluster.run.status?.phase, cluster.data]).toEqual(['Complete', 'restored']);
  });
});
