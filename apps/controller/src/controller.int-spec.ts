import { createLogger } from '@etcd-kloset/platform';
import { type KubeObject } from './kube/kube-object.ts';
import { watchManagementCluster, type ManagementCluster } from './management-cluster.ts';
import { type BackupRun } from './resources/backup-run.ts';
import { type BackupTarget } from './resources/backup-target.ts';
import { type Condition } from './resources/conditions.ts';
import { resourcePath } from './resources/api-group.ts';
import { RunReconciler } from './runs/run-reconciler.ts';
import { LegacySecrets } from './clean-up-legacy-secrets.ts';
import { FakeApi } from './spec-support/fake-api.ts';
import { FakeKube } from './spec-support/fake-kube.ts';
import { TargetReconciler } from './targets/target-reconciler.ts';

const log = createLogger({ service: 'controller', destination: { write: () => true } });
const ROOT = '/api/v1/namespaces/shop/secrets/root';
const targetPath = (name: string): string => resourcePath('backuptargets', { namespace: 'shop', name });
const runPath = (name: string): string => resourcePath('backupruns', { namespace: 'shop', name });

describe('reconciling BackupTargets and BackupRuns', () => {
  let kube: FakeKube;
  let api: FakeApi;
  let management: ManagementCluster;
  let targets: TargetReconciler;
  let runs: RunReconciler;

  beforeEach(async () => {
    kube = await FakeKube.start();
    api = new FakeApi();
    kube.put(ROOT, { data: { password: 'c2VjcmV0' } });
    await open();
  });
  afterEach(async () => {
    await management.stop();
    await kube.stop();
  });

  /** Creates the watches and reconcilers, as the controller does at startup. */
  async function open(maxClusters = 250, isAcceptanceAllowed = false): Promise<void> {
    management = watchManagementCluster(kube.client, {
      ...{ name: undefined, log },
      ...{ onTargets: () => undefined, onRuns: () => undefined },
    });
    const rule = {
      namespaces: ['shop', 'bank'],
      stores: ['main'],
      labels: {},
      retentions: [],
      allowedEndpoints: [],
      allowRestores: false,
      inheritBackups: [],
      maxClusters,
    };
    targets = new TargetReconciler({
      config: { rules: [rule], clusterDomain: 'cluster.local' },
      ...{ api, log, management, digestKey: 'key', wake: () => undefined },
    });
    runs = new RunReconciler(api, management, undefined, [
      { ...rule, namespaces: ['shop'], allowAcceptRetention: isAcceptanceAllowed },
    ]);
    await until(() => management.targets.all() !== undefined && management.runs.all() !== undefined);
  }

  /** Simulates a controller restart, after which all Secrets are read again. */
  async function reopen(maxClusters?: number, isAcceptanceAllowed?: boolean): Promise<void> {
    await management.stop();
    await open(maxClusters, isAcceptanceAllowed);
  }

  async function declare(name: string, more: object = {}): Promise<void> {
    const password = { secretName: 'root', key: 'password' };
    const spec = {
      store: 'main',
      endpoints: ['etcd.shop.svc:2379'],
      auth: { user: 'root', password },
      ...more,
    };
    kube.put(targetPath(name), { spec });
    const { generation } = kube.get(targetPath(name))!.metadata;
    await until(() => findCachedTarget(name)?.metadata.generation === generation);
  }

  /** Runs one reconciliation round, after the watch has delivered the latest version of every resource. */
  async function reconcile(reconciler: { round(): Promise<void> } = targets): Promise<void> {
    const all = (): readonly KubeObject[] => [...management.targets.all()!, ...management.runs.all()!];
    const isNew = ({ metadata: { name, resourceVersion } }: KubeObject): boolean =>
      [targetPath(name), runPath(name)].some(
        (path) => kube.get(path)?.metadata.resourceVersion === resourceVersion,
      );
    await until(() => all().every(isNew));
    await reconciler.round();
  }

  const findCachedTarget = (name: string): BackupTarget | undefined =>
    management.targets.all()!.find(({ metadata }) => metadata.name === name);
  const findCondition = (name: string, wanted: string): Condition | undefined =>
    kube.get(targetPath(name))?.status?.conditions?.find(({ type }) => type === wanted);
  const getReadyReason = (name: string): string | undefined => findCondition(name, 'Ready')?.reason;

  it('registers a new target with its Secrets, and writes nothing more while nothing changes', async () => {
    await declare('web');
    await reconcile();
    expect(api.secrets.get('shop.web')).toEqual({
      credentials: { ca: null, cert: null, key: null, password: 'secret' },
      attachments: [],
    });
    expect(api.registered.get('shop.web')!.auth).toEqual({ user: 'root' });
    await reconcile();
    expect(getReadyReason('web')).toBe('Reached');
    await reconcile();
    expect(api.writes).toEqual(['new shop.web']);
    expect(targets.counts).toEqual({ ready: 1, 'not-ready': 0 });
    const { resourceVersion } = kube.get(targetPath('web'))!.metadata;
    await reopen();
    await reconcile();
    expect(kube.get(targetPath('web'))!.metadata.resourceVersion).toBe(resourceVersion);
  });

  it('updates the cluster of a changed target, and unregisters the cluster of a deleted one', async () => {
    await declare('web');
    await declare('db');
    await reconcile();
    await declare('web', { objectiveSeconds: 600 });
    kube.remove(targetPath('db'));
    await until(() => findCachedTarget('db') === undefined);
    await reconcile();
    expect(api.writes.slice(2).sort()).toEqual(['changed shop.web', 'gone shop.db']);
  });

  it('unregisters the cluster of a target that was deleted while the controller was stopped', async () => {
    await declare('web');
    await declare('db');
    await reconcile();
    await management.stop();
    kube.remove(targetPath('web'));
    await open();
    await reconcile();
    expect([...api.registered.keys()]).toEqual(['shop.db']);
  });

  it('unregisters nothing if the management cluster is unavailable or has a different ID', async () => {
    await declare('web');
    await reconcile();
    kube.isUnavailable = true;
    await expect(targets.round()).rejects.toThrow('Service unavailable');
    expect([...api.registered.keys()]).toEqual(['shop.web']);
    await Promise.all([management.stop(), kube.stop()]);
    kube = await FakeKube.start('another one');
    await open();
    await reconcile();
    expect([...api.registered.keys()]).toEqual(['shop.web']);
  });

  it('unregisters nothing if a different Kubernetes cluster starts answering at the same address', async () => {
    await declare('web');
    await reconcile();
    kube.remove(targetPath('web'));
    await until(() => findCachedTarget('web') === undefined);
    kube.remove('/api/v1/namespaces/kube-system');
    kube.put('/api/v1/namespaces/kube-system', {});
    await reconcile();
    expect([...api.registered.keys()]).toEqual(['shop.web']);
  });

  it('keeps the stored credentials while a Secret is missing, and sends a renewed one', async () => {
    await declare('web');
    await reconcile();
    kube.remove(ROOT);
    await reopen();
    await reconcile();
    expect(getReadyReason('web')).toBe('SecretMissing');
    expect(api.writes).toEqual(['new shop.web']);
    kube.put(ROOT, { data: { password: btoa('renewed\n') } });
    await reopen();
    await reconcile();
    expect(api.secrets.get('shop.web')?.credentials?.password).toBe('renewed');
  });

  it('attaches whole Secrets, and reports those that are missing', async () => {
    const pki = '/api/v1/namespaces/shop/secrets/pki';
    const attached = (): string[] =>
      api.secrets.get('shop.web')!.attachments!.map(({ name, content }) => `${name}\n${atob(content)}`);
    const attach = [{ secretName: 'pki' }, { secretName: 'keys', optional: true }];
    await declare('web', { attach });
    await reconcile();
    expect(getReadyReason('web')).toBe('SecretMissing');
    kube.put(pki, {
      apiVersion: 'v1',
      kind: 'Secret',
      type: 'kubernetes.io/tls',
      data: { 'tls.key': 'a2V5' },
    });
    await reopen();
    await reconcile();
    await reconcile();
    expect(findCondition('web', 'Ready')).toMatchObject({
      status: 'True',
      message: expect.stringContaining('are not backed up: keys.') as string,
    });
    expect(attached()).toEqual([
      `shop.web.secrets.yaml
# There was no Secret keys.
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
data:
  tls.key: a2V5
metadata:
  name: pki
  namespace: shop
`,
    ]);
    kube.put(pki, { data: { 'tls.key': 'bmV3' } });
    await reopen();
    await reconcile();
    expect(attached()[0]).toContain('tls.key: bmV3');
    kube.put(pki, { data: { 'tls.key': 'a'.repeat(1024 * 1024) } });
    await reopen();
    await reconcile();
    expect(getReadyReason('web')).toBe('NoRoom');
    expect(attached()[0]).toContain('tls.key: bmV3');
    await declare('web', { attach: [] });
    await reconcile();
    expect(attached()).toEqual([]);
  });

  it('does not treat an inherited property such as __proto__ as a key of a Secret', async () => {
    await declare('web', { auth: { user: 'root', password: { secretName: 'root', key: '__proto__' } } });
    await declare('db');
    await reconcile();
    expect(getReadyReason('web')).toBe('SecretMissing');
    expect([...api.registered.keys()]).toEqual(['shop.db']);
  });

  it('migrates a cluster of an earlier release in one write, and removes its copied files one round later', async () => {
    const labels = { 'etcd-kloset.io/declared-by': 'controller', 'etcd-kloset.io/declared-in': 'this one' };
    for (const name of ['shop.web', 'shop.web.stuck']) {
      const auth = { user: 'root', passwordFile: `declared/${name}.password` };
      await api.register(name, { store: 'main', endpoints: ['etcd.shop.svc:2379'], auth, labels }, undefined);
    }
    const copied = '/api/v1/namespaces/backups/secrets/declared-1';
    const files = ['shop.web.password', 'shop.web.secrets.yaml', 'shop.web.stuck.password'];
    kube.put(copied, { data: Object.fromEntries(files.map((file) => [file, 'eA=='])) });
    const legacy = new LegacySecrets(kube.client, api, 'backups', ['declared-1', 'declared-2']);
    await declare('web', { schedule: { cron: '17 3 * * *' } });
    await declare('web.stuck', { store: 'forbidden' });
    await reconcile();
    expect(api.writes.slice(2)).toEqual(['changed shop.web']);
    expect(api.registered.get('shop.web')).toMatchObject({ schedule: { paused: false } });
    await legacy.round();
    expect(Object.keys(kube.get(copied)!.data!)).toEqual(files);
    await legacy.round();
    expect(Object.keys(kube.get(copied)!.data!)).toEqual(['shop.web.stuck.password']);
  });

  it('resends credentials that the services cannot decrypt', async () => {
    await declare('web');
    await reconcile();
    api.answer = {
      reachable: false,
      members: [],
      errors: [],
      error: { code: 'credentials.unreadable', message: '' },
    };
    await reopen();
    for (let round = 0; round < 4; round++) await reconcile();
    expect(api.writes).toEqual(['new shop.web', 'changed shop.web']);
  });

  it('takes over its clusters after the management cluster was rebuilt', async () => {
    await declare('web');
    await reconcile();
    Object.assign(api.registered.get('shop.web')!.labels, { 'etcd-kloset.io/declared-in': 'the lost one' });
    await reconcile();
    expect(api.registered.get('shop.web')!.labels['etcd-kloset.io/declared-in']).toBe('this one');
  });

  it('enforces the quota of a namespace, and keeps registered clusters when the quota is lowered', async () => {
    await reopen(2);
    for (const name of ['b', 'c']) await declare(name);
    await reconcile();
    await declare('a');
    await reopen(1);
    await reconcile();
    await reconcile();
    expect(['a', 'b', 'c'].map(getReadyReason)).toEqual(['NoRoom', 'Reached', 'Reached']);
    expect(findCondition('a', 'Stalled')?.status).toBe('True');
  });

  it('serves a small namespace at once while a large one waits for its budget', async () => {
    await reopen(100);
    const add = (namespace: string, name: string): void =>
      kube.put(resourcePath('backuptargets', { namespace, name }), {
        spec: { store: 'main', endpoints: [`etcd.${namespace}.svc:2379`] },
      });
    for (let index = 0; index < 100; index++) add('shop', `etcd-${index}`);
    add('bank', 'ledger');
    await until(() => management.targets.all()!.length === 101);
    await targets.round();
    expect(api.writes.slice(0, 8)).toContain('new bank.ledger');
    expect(api.writes.length).toBeLessThan(100);
  });

  it('sets the kstatus conditions for a target that is in progress, has failed or is current', async () => {
    const progress = (): string[] =>
      ['Reconciling', 'Stalled'].filter((type) => findCondition('web', type) !== undefined);
    await declare('web', { store: 'forbidden' });
    await reconcile();
    expect(progress()).toEqual(['Stalled']);
    await declare('web');
    await reconcile();
    expect(progress()).toEqual(['Reconciling']);
    await reconcile();
    expect(progress()).toEqual([]);
    expect(kube.get(targetPath('web'))!.status!.observedGeneration).toBe(2);
  });

  it('reports a target whose etcd user may not take snapshots, and does not probe a suspended target', async () => {
    api.answer = {
      ...api.answer,
      diagnosis: { severity: 'error', code: 'etcd.permission-denied', message: 'Denied.' },
    };
    await declare('web');
    await declare('asleep', { suspend: true });
    await reconcile();
    await reconcile();
    expect(['web', 'asleep'].map(getReadyReason)).toEqual(['PermissionDenied', 'Suspended']);
  });

  it('backs up a recreated target, and does not show the health of its predecessor', async () => {
    const addSnapshot = (
      id: string,
      labels: Readonly<Record<string, string>>,
      time = new Date().toISOString(),
    ): void => {
      const snapshot = { id, time, revision: 5, proof: 'proven' };
      api.snapshots.set(id, labels);
      Object.assign(api.registered.get('shop.web')!.status, {
        newest: snapshot,
        newestProven: snapshot,
        snapshots: 1,
        health: { status: 'healthy', problems: [], warnings: [] },
      });
    };
    const declareAndReconcile = async (): Promise<void> => {
      await declare('web', { schedule: { cron: '17 3 * * *' } });
      await reconcile();
    };
    await declareAndReconcile();
    // An earlier release took this snapshot, so it lacks the target-uid label.
    addSnapshot('old', {}, '2020-01-01T00:00:00Z');
    await reconcile();
    expect(kube.get(targetPath('web'))!.status!.firstBackup).toBeUndefined();
    expect(api.backups).toHaveLength(1);
    addSnapshot('unlabelled', {});
    await reconcile();
    expect(kube.get(targetPath('web'))!.status!.firstBackup?.snapshot).toBe('unlabelled');

    const { labels: ofDeleted } = api.registered.get('shop.web')!;
    kube.remove(targetPath('web'));
    await until(() => findCachedTarget('web') === undefined);
    addSnapshot('late', ofDeleted, '2100-01-01T00:00:00Z');
    await declare('web', { store: 'forbidden' });
    await reconcile();
    expect(findCondition('web', 'Protected')).toMatchObject({ status: 'False', reason: 'NoProvenBackup' });
    await declareAndReconcile();
    await reconcile();
    expect(new Set(api.backups.map(({ key }) => key)).size).toBe(2);
    addSnapshot('own', api.registered.get('shop.web')!.labels);
    await reconcile();
    expect(findCondition('web', 'Protected')?.status).toBe('True');
  });

  it('reconciles a run although another namespace has many, and adds kstatus fields to old runs', async () => {
    const spec = { target: 'web', type: 'Backup', deadlineSeconds: 600 };
    for (let index = 0; index < 30; index++) kube.put(runPath(`run-${index}`), { spec });
    const old = resourcePath('backupruns', { namespace: 'bank', name: 'old' });
    kube.put(old, { spec, status: { phase: 'Failed', observedGeneration: -1 } });
    await until(() => management.runs.all()!.length === 31);
    await runs.round();
    const active = (path: string): unknown =>
      kube
        .get(path)!
        .status!.conditions!.filter(({ status }) => status === 'True')
        .map(({ type }) => type);
    expect(kube.get(old)!.status).toMatchObject({ phase: 'Failed', observedGeneration: 1 });
    expect([active(old), active(runPath('run-0'))]).toEqual([['Failed', 'Stalled'], ['Reconciling']]);
  });

  it('ignores a forged cluster name in the status of the target of a run', async () => {
    await declare('web');
    await reconcile();
    await reconcile();
    const observedGeneration = kube.get(targetPath('web'))!.metadata.generation! + 1;
    const conditions = [{ type: 'Ready', status: 'True', observedGeneration }];
    kube.put(targetPath('web'), { status: { cluster: 'bank.vault', conditions } });
    kube.put(runPath('once'), { spec: { target: 'web', type: 'Backup', deadlineSeconds: 60 } });
    await until(() => management.runs.all()!.length > 0);
    await reconcile(runs);
    expect(api.backups.map(({ cluster }) => cluster)).toEqual(['shop.web']);
  });

  it('immediately backs up a scheduled target that has no backup yet', async () => {
    const schedule = { cron: '17 3 * * *' };
    await declare('web', { schedule });
    await declare('db', { schedule });
    await declare('paused', { schedule: { ...schedule, paused: true } });
    await declare('unplanned');
    await reconcile();
    await reconcile();
    for (const view of api.registered.values()) Object.assign(view.status, { snapshots: 0 });
    const db = api.registered.get('shop.db')!;
    api.snapshots.set('unproven', db.labels);
    Object.assign(db.status, { snapshots: 1, newest: { id: 'unproven' } });
    await reconcile();
    await reconcile();
    expect(api.backups.map(({ cluster }) => cluster)).toEqual(['shop.web']);
    // After a restart, the controller uses the same idempotency key, so no second backup starts.
    await reopen();
    await reconcile();
    await reconcile();
    expect(api.backups).toEqual([api.backups[0], api.backups[0]]);
  });

  it('does not take over a cluster that was registered without the controller', async () => {
    await api.register('shop.web', { store: 'main', endpoints: ['other:2379'] }, undefined);
    const hidden = api.registered.get('shop.web')!;
    api.clusters = () => Promise.resolve([]);
    await declare('web');
    await reconcile();
    expect(getReadyReason('web')).toBe('NameTaken');
    expect(api.registered.get('shop.web')).toBe(hidden);
  });

  it('confirms a rebuilt cluster for a run, and acknowledges only the deletions before its start', async () => {
    await declare('web');
    await reconcile();
    await reconcile();
    api.deletions.add('shop.web');
    const spec = { target: 'web', type: 'Backup', deadlineSeconds: 60, newCluster: true, acknowledge: true };
    for (const name of ['first', 'second']) kube.put(runPath(name), { spec });
    await until(() => management.runs.all()!.length === 2);
    await reconcile(runs);
    expect(api.backups.map(({ newCluster }) => newCluster)).toEqual([true, true]);
    expect(api.deletions.size).toBe(0);
    api.deletions.add('shop.web');
    await reconcile(runs);
    expect(api.deletions.size).toBe(1);
  });

  it('accepts retention only if a rule allows it, and continues only when the worker has done it', async () => {
    await declare('web');
    await reconcile();
    await reconcile();
    const spec = { target: 'web', type: 'Backup', deadlineSeconds: 600, acceptRetention: 'reviewed' };
    const readStatus = (name: string) => kube.get(runPath(name))?.status;
    kube.put(runPath('refused'), { spec });
    await until(() => management.runs.all()!.length === 1);
    await reconcile(runs);
    expect(readStatus('refused')).toMatchObject({ phase: 'Failed', error: { code: 'run.not-allowed' } });
    expect(api.acceptances).toEqual([]);

    kube.put(runPath('allowed'), { spec });
    await reopen(undefined, true);
    api.hasMaintenanceWorker = false;
    await reconcile(runs);
    await reconcile(runs);
    expect([api.acceptances, api.backups]).toEqual([['shop.web reviewed'], []]);
    expect(readStatus('allowed')).toMatchObject({ phase: 'Pending' });
    api.hasMaintenanceWorker = true;
    await runs.round(new Date(Date.now() + 30_000));
    expect([api.acceptances.length, api.backups.length]).toEqual([2, 1]);
  });

  it('requests a second backup if a run joined a backup that was already running', async () => {
    await declare('web');
    await reconcile();
    await reconcile();
    api.joins = { startedAt: '2020-01-01T00:00:00Z' };
    kube.put(runPath('once'), { spec: { target: 'web', type: 'Backup', deadlineSeconds: 60 } });
    const status = (): BackupRun['status'] => kube.get(runPath('once'))?.status;
    await until(() => management.runs.all()!.length > 0);
    await reconcile(runs);
    expect(status()).toMatchObject({ phase: 'Running', job: 'job 1', isOlder: true });
    const result = { snapshot: 'a', revision: 7, proof: 'proven' } as never;
    const done = { cluster: 'shop.web', state: 'committed', result } as const;
    api.jobs.set('job 1', done);
    api.joins = undefined;
    await reconcile(runs);
    await reconcile(runs);
    expect(status()).toMatchObject({ phase: 'Running', job: 'job 2' });
    expect(new Set(api.backups.map(({ key }) => key)).size).toBe(2);
    api.jobs.set('job 2', done);
    await reconcile(runs);
    expect(status()).toMatchObject({ phase: 'Complete', snapshot: 'a', revision: 7, proof: 'proven' });
  });
});

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 5));
}
