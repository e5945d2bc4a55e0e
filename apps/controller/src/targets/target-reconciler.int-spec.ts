import { buildResourcePath } from '../resources/api-group.ts';
import { FakeKube } from '../spec-support/fake-kube.ts';
import { targetPath, until, useTestController } from '../spec-support/test-controller.ts';

describe('reconciling BackupTargets', () => {
  const controller = useTestController();

  it('registers a new target with its Secrets, and writes nothing more while nothing changes', async () => {
    await controller.declare('web');
    await controller.reconcile();
    expect(controller.api.secrets.get('shop.web')).toEqual({
      credentials: { ca: null, cert: null, key: null, password: 'secret' },
      attachments: [],
    });
    expect(controller.api.registered.get('shop.web')!.auth).toEqual({ user: 'root' });
    await controller.reconcile();
    expect(controller.getReadyReason('web')).toBe('Reached');
    await controller.reconcile();
    expect(controller.api.writes).toEqual(['new shop.web']);
    expect(controller.targets.counts).toEqual({ ready: 1, 'not-ready': 0 });
    const { resourceVersion } = controller.kube.get(targetPath('web'))!.metadata;
    await controller.reopen();
    await controller.reconcile();
    expect(controller.kube.get(targetPath('web'))!.metadata.resourceVersion).toBe(resourceVersion);
  });

  it('updates the cluster of a changed target, and unregisters the cluster of a deleted one', async () => {
    await controller.declare('web');
    await controller.declare('db');
    await controller.reconcile();
    await controller.declare('web', { objectiveSeconds: 600 });
    controller.kube.remove(targetPath('db'));
    await until(() => controller.findCachedTarget('db') === undefined);
    await controller.reconcile();
    expect(controller.api.writes.slice(2).sort()).toEqual(['changed shop.web', 'gone shop.db']);
  });

  it('unregisters the cluster of a target that was deleted while the controller was stopped', async () => {
    await controller.declare('web');
    await controller.declare('db');
    await controller.reconcile();
    await controller.management.stop();
    controller.kube.remove(targetPath('web'));
    await controller.open();
    await controller.reconcile();
    expect([...controller.api.registered.keys()]).toEqual(['shop.db']);
  });

  it('unregisters nothing if the management cluster is unavailable or has a different ID', async () => {
    await controller.declare('web');
    await controller.reconcile();
    controller.kube.isUnavailable = true;
    await expect(controller.targets.reconcileAll()).rejects.toThrow('Service unavailable');
    expect([...controller.api.registered.keys()]).toEqual(['shop.web']);
    await Promise.all([controller.management.stop(), controller.kube.stop()]);
    controller.kube = await FakeKube.start('another one');
    await controller.open();
    await controller.reconcile();
    expect([...controller.api.registered.keys()]).toEqual(['shop.web']);
  });

  it('unregisters nothing if a different Kubernetes cluster starts answering at the same address', async () => {
    await controller.declare('web');
    await controller.reconcile();
    controller.kube.remove(targetPath('web'));
    await until(() => controller.findCachedTarget('web') === undefined);
    controller.kube.remove('/api/v1/namespaces/kube-system');
    controller.kube.put('/api/v1/namespaces/kube-system', {});
    await controller.reconcile();
    expect([...controller.api.registered.keys()]).toEqual(['shop.web']);
  });

  it('takes over its clusters after the management cluster was rebuilt', async () => {
    await controller.declare('web');
    await controller.reconcile();
    Object.assign(controller.api.registered.get('shop.web')!.labels, {
      'etcd-kloset.io/declared-in': 'the lost one',
    });
    await controller.reconcile();
    expect(controller.api.registered.get('shop.web')!.labels['etcd-kloset.io/declared-in']).toBe('this one');
  });

  it('enforces the quota of a namespace, and keeps registered clusters when the quota is lowered', async () => {
    await controller.reopen(2);
    for (const name of ['b', 'c']) await controller.declare(name);
    await controller.reconcile();
    await controller.declare('a');
    await controller.reopen(1);
    await controller.reconcile();
    await controller.reconcile();
    expect(['a', 'b', 'c'].map((name) => controller.getReadyReason(name))).toEqual([
      'NoRoom',
      'Reached',
      'Reached',
    ]);
    expect(controller.findCondition('a', 'Stalled')?.status).toBe('True');
  });

  it('serves a small namespace at once while a large one waits for its budget', async () => {
    await controller.reopen(100);
    const add = (namespace: string, name: string): void =>
      controller.kube.put(buildResourcePath('backuptargets', { namespace, name }), {
        spec: { store: 'main', endpoints: [`etcd.${namespace}.svc:2379`] },
      });
    for (let index = 0; index < 100; index++) add('shop', `etcd-${index}`);
    add('bank', 'ledger');
    await until(() => controller.management.targets.all()!.length === 101);
    await controller.targets.reconcileAll();
    expect(controller.api.writes.slice(0, 8)).toContain('new bank.ledger');
    expect(controller.api.writes.length).toBeLessThan(100);
  });

  it('sets the kstatus conditions for a target that is in progress, has failed or is current', async () => {
    const progress = (): string[] =>
      ['Reconciling', 'Stalled'].filter((type) => controller.findCondition('web', type) !== undefined);
    await controller.declare('web', { store: 'forbidden' });
    await controller.reconcile();
    expect(progress()).toEqual(['Stalled']);
    await controller.declare('web');
    await controller.reconcile();
    expect(progress()).toEqual(['Reconciling']);
    await controller.reconcile();
    expect(progress()).toEqual([]);
    expect(controller.kube.get(targetPath('web'))!.status!.observedGeneration).toBe(2);
  });

  it('reports a target whose etcd user may not take snapshots, and does not probe a suspended target', async () => {
    controller.api.answer = {
      ...controller.api.answer,
      diagnosis: { severity: 'error', code: 'etcd.permission-denied', message: 'Denied.' },
    };
    await controller.declare('web');
    await controller.declare('asleep', { suspend: true });
    await controller.reconcile();
    await controller.reconcile();
    expect(['web', 'asleep'].map((name) => controller.getReadyReason(name))).toEqual([
      'PermissionDenied',
      'Suspended',
    ]);
  });

  it('backs up a recreated target, and does not show the health of its predecessor', async () => {
    const addSnapshot = (
      id: string,
      labels: Readonly<Record<string, string>>,
      time = new Date().toISOString(),
    ): void => {
      const snapshot = { id, time, revision: 5, proof: 'proven' };
      controller.api.snapshots.set(id, labels);
      Object.assign(controller.api.registered.get('shop.web')!.status, {
        newest: snapshot,
        newestProven: snapshot,
        snapshots: 1,
        health: { status: 'healthy', problems: [], warnings: [] },
      });
    };
    const declareAndReconcile = async (): Promise<void> => {
      await controller.declare('web', { schedule: { cron: '17 3 * * *' } });
      await controller.reconcile();
    };
    await declareAndReconcile();
    // An earlier release took this snapshot, so it lacks the target-uid label.
    addSnapshot('old', {}, '2020-01-01T00:00:00Z');
    await controller.reconcile();
    expect(controller.kube.get(targetPath('web'))!.status!.firstBackup).toBeUndefined();
    expect(controller.api.backups).toHaveLength(1);
    addSnapshot('unlabelled', {});
    await controller.reconcile();
    expect(controller.kube.get(targetPath('web'))!.status!.firstBackup?.snapshot).toBe('unlabelled');

    const { labels: ofDeleted } = controller.api.registered.get('shop.web')!;
    controller.kube.remove(targetPath('web'));
    await until(() => controller.findCachedTarget('web') === undefined);
    addSnapshot('late', ofDeleted, '2100-01-01T00:00:00Z');
    await controller.declare('web', { store: 'forbidden' });
    await controller.reconcile();
    expect(controller.findCondition('web', 'Protected')).toMatchObject({
      status: 'False',
      reason: 'NoProvenBackup',
    });
    await declareAndReconcile();
    await controller.reconcile();
    expect(new Set(controller.api.backups.map(({ key }) => key)).size).toBe(2);
    addSnapshot('own', controller.api.registered.get('shop.web')!.labels);
    await controller.reconcile();
    expect(controller.findCondition('web', 'Protected')?.status).toBe('True');
  });

  it('immediately backs up a scheduled target that has no backup yet', async () => {
    const schedule = { cron: '17 3 * * *' };
    await controller.declare('web', { schedule });
    await controller.declare('db', { schedule });
    await controller.declare('paused', { schedule: { ...schedule, paused: true } });
    await controller.declare('unplanned');
    await controller.reconcile();
    await controller.reconcile();
    for (const view of controller.api.registered.values()) Object.assign(view.status, { snapshots: 0 });
    const db = controller.api.registered.get('shop.db')!;
    controller.api.snapshots.set('unproven', db.labels);
    Object.assign(db.status, { snapshots: 1, newest: { id: 'unproven' } });
    await controller.reconcile();
    await controller.reconcile();
    expect(controller.api.backups.map(({ cluster }) => cluster)).toEqual(['shop.web']);
    // After a restart, the controller uses the same idempotency key, so no second backup starts.
    await controller.reopen();
    await controller.reconcile();
    await controller.reconcile();
    expect(controller.api.backups).toEqual([controller.api.backups[0], controller.api.backups[0]]);
  });

  it('does not take over a cluster that was registered without the controller', async () => {
    await controller.api.putClusterDefinition(
      'shop.web',
      { store: 'main', endpoints: ['other:2379'] },
      undefined,
    );
    const hidden = controller.api.registered.get('shop.web')!;
    controller.api.listClustersWithLabels = () => Promise.resolve([]);
    await controller.declare('web');
    await controller.reconcile();
    expect(controller.getReadyReason('web')).toBe('NameTaken');
    expect(controller.api.registered.get('shop.web')).toBe(hidden);
  });
});
