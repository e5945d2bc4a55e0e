import { buildResourcePath } from '../resources/api-group.ts';
import { type BackupRun } from '../resources/backup-run.ts';
import { runPath, targetPath, until, useTestController } from '../spec-support/test-controller.ts';

describe('reconciling BackupRuns', () => {
  const controller = useTestController();

  it('reconciles a run although another namespace has many, and adds kstatus fields to old runs', async () => {
    const spec = { target: 'web', type: 'Backup', deadlineSeconds: 600 };
    for (let index = 0; index < 30; index++) controller.kube.put(runPath(`run-${index}`), { spec });
    const old = buildResourcePath('backupruns', { namespace: 'bank', name: 'old' });
    controller.kube.put(old, { spec, status: { phase: 'Failed', observedGeneration: -1 } });
    await until(() => controller.management.runs.all()!.length === 31);
    await controller.runs.reconcileAll();
    const active = (path: string): unknown =>
      controller.kube
        .get(path)!
        .status!.conditions!.filter(({ status }) => status === 'True')
        .map(({ type }) => type);
    expect(controller.kube.get(old)!.status).toMatchObject({ phase: 'Failed', observedGeneration: 1 });
    expect([active(old), active(runPath('run-0'))]).toEqual([['Failed', 'Stalled'], ['Reconciling']]);
  });

  it('ignores a forged cluster name in the status of the target of a run', async () => {
    await controller.declare('web');
    await controller.reconcile();
    await controller.reconcile();
    const observedGeneration = controller.kube.get(targetPath('web'))!.metadata.generation! + 1;
    const conditions = [{ type: 'Ready', status: 'True', observedGeneration }];
    controller.kube.put(targetPath('web'), { status: { cluster: 'bank.vault', conditions } });
    controller.kube.put(runPath('once'), { spec: { target: 'web', type: 'Backup', deadlineSeconds: 60 } });
    await until(() => controller.management.runs.all()!.length > 0);
    await controller.reconcile(controller.runs);
    expect(controller.api.backups.map(({ cluster }) => cluster)).toEqual(['shop.web']);
  });

  it('confirms the incidents of a run before its backup, and releases restore points only if a rule allows it', async () => {
    await controller.declare('web');
    await controller.reconcile();
    await controller.reconcile();
    const spec = { target: 'web', type: 'Backup', deadlineSeconds: 600, confirm: ['key-loss/a'] };
    controller.kube.put(runPath('unknown'), { spec: { ...spec, confirm: ['unknown'] } });
    controller.kube.put(runPath('silences'), { spec });
    await until(() => controller.management.runs.all()!.length === 2);
    await controller.reconcile(controller.runs);
    expect(controller.kube.get(runPath('unknown'))!.status).toMatchObject({
      phase: 'Failed',
      error: { code: 'problem.not-found' },
    });

    controller.kube.put(runPath('releases'), { spec });
    await controller.reopen(undefined, true);
    controller.api.hasMaintenanceWorker = false;
    await controller.reconcile(controller.runs);
    expect(controller.api.confirmations).toEqual([
      ['shop.web', { incidents: ['key-loss/a'], keepRestorePoints: true }],
      ['shop.web', { incidents: ['key-loss/a'], keepRestorePoints: false }],
    ]);
    expect(controller.api.backups).toHaveLength(1);

    await controller.reconcile(controller.runs);
    expect(controller.api.confirmations).toHaveLength(2);
    expect(controller.kube.get(runPath('releases'))!.status).toMatchObject({ phase: 'Pending' });
    controller.api.hasMaintenanceWorker = true;
    await controller.runs.reconcileAll(new Date(Date.now() + 30_000));
    expect([controller.api.confirmations.length, controller.api.backups.length]).toEqual([3, 2]);
  });

  it('requests a second backup if a run joined a backup that was already running', async () => {
    await controller.declare('web');
    await controller.reconcile();
    await controller.reconcile();
    controller.api.joins = { startedAt: '2020-01-01T00:00:00Z' };
    controller.kube.put(runPath('once'), { spec: { target: 'web', type: 'Backup', deadlineSeconds: 60 } });
    const status = (): BackupRun['status'] => controller.kube.get(runPath('once'))?.status;
    await until(() => controller.management.runs.all()!.length > 0);
    await controller.reconcile(controller.runs);
    expect(status()).toMatchObject({ phase: 'Running', job: 'job 1', isOlder: true });
    const result = { snapshot: 'a', revision: 7, proof: 'proven' } as never;
    const done = { cluster: 'shop.web', state: 'committed', result } as const;
    controller.api.jobs.set('job 1', done);
    controller.api.joins = undefined;
    await controller.reconcile(controller.runs);
    await controller.reconcile(controller.runs);
    expect(status()).toMatchObject({ phase: 'Running', job: 'job 2' });
    expect(new Set(controller.api.backups.map(({ key }) => key)).size).toBe(2);
    controller.api.jobs.set('job 2', done);
    await controller.reconcile(controller.runs);
    expect(status()).toMatchObject({ phase: 'Complete', snapshot: 'a', revision: 7, proof: 'proven' });
  });
});
