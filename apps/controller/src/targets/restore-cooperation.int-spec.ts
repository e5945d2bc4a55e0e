import { createLogger } from '@etcd-kloset/platform';
import { pollUntil } from '@etcd-kloset/timing';
import { buildNamespacePath } from '../kube/workloads.ts';
import { type ManagementCluster, watchManagementCluster } from '../management-cluster.ts';
import { buildResourcePath } from '../resources/api-group.ts';
import { type BackupRun } from '../resources/backup-run.ts';
import { RunReconciler } from '../runs/run-reconciler.ts';
import { FakeApi } from '../spec-support/fake-api.ts';
import { FakeKube } from '../spec-support/fake-kube.ts';
import { NAMESPACE_UID } from './cluster-declaration.ts';
import { TargetReconciler } from './target-reconciler.ts';

const log = createLogger({ service: 'controller', destination: { write: () => true } });
const TARGET = buildResourcePath('backuptargets', { namespace: 'shop', name: 'etcd' });
const RUN = buildResourcePath('backupruns', { namespace: 'shop', name: 'hourly' });

describe('a BackupTarget', () => {
  let kube: FakeKube;
  let api: FakeApi;
  let management: ManagementCluster;
  let paused: string[] | undefined;
  let uid: string;

  beforeEach(async () => {
    [kube, api, paused] = [await FakeKube.start(), new FakeApi(), []];
    kube.put(buildNamespacePath('shop'), {});
    uid = kube.get(buildNamespacePath('shop'))!.metadata.uid!;
    const backups = { schedule: { cron: '17 * * * *' }, followSeconds: 10, objectiveSeconds: 7200 };
    kube.put(TARGET, { spec: { store: 'main', endpoints: ['etcd.shop.svc:2379'], ...backups } });
    const ignore = (): void => undefined;
    management = watchManagementCluster(kube.client, {
      name: undefined,
      log,
      onTargetsChanged: ignore,
      onRunsChanged: ignore,
    });
  });
  afterEach(async () => {
    await management.stop();
    await kube.stop();
  });

  const waitForWatch = (): Promise<boolean> =>
    pollUntil(
      () =>
        management.targets.all()?.[0]?.metadata.resourceVersion ===
        kube.get(TARGET)!.metadata.resourceVersion,
    );

  async function reconcile(inheritBackups: string[] = []): Promise<void> {
    const defaults = { retentions: [], allowedEndpoints: [], allowRestores: true, maxClusters: 9 };
    const rule = {
      ...defaults,
      namespaces: ['shop'],
      stores: ['main'],
      labels: { team: 'shop' },
      inheritBackups,
    };
    const config = { rules: [rule], clusterDomain: 'cluster.local' };
    const options = { config, api, log, management, digestKey: 'key', listPausedClusters: () => paused };
    await waitForWatch();
    await new TargetReconciler({ ...options, requestReconcileRound: () => undefined }).reconcileAll();
  }

  it('labels its backups with the UID of its namespace', async () => {
    await reconcile();
    expect(api.registered.get('shop.etcd')!.labels[NAMESPACE_UID]).toBe(uid);
  });

  it('is registered under the name of an earlier namespace of the same team', async () => {
    api.snapshots.set('latest', { team: 'shop', [NAMESPACE_UID]: 'earlier' });
    await reconcile();
    expect(api.writes).toEqual(['new shop.etcd']);
  });

  it('does not take the name of another team’s backups until an administrator allows it', async () => {
    api.snapshots.set('latest', { team: 'bank' });
    await reconcile();
    expect(api.writes).toEqual([]);
    expect(kube.get(TARGET)!.status!.conditions).toContainEqual(
      expect.objectContaining({
        type: 'Ready',
        reason: 'NameTaken',
        message: expect.stringContaining(uid) as string,
      }),
    );
    await reconcile([uid]);
    expect(api.writes).toEqual(['new shop.etcd']);
  });

  it('is suspended while a RestoreRun pauses it, also across a restart', async () => {
    const readBackups = (): unknown[] => {
      const { suspended, followSeconds, objectiveSeconds } = api.registered.get('shop.etcd')!;
      return [suspended, followSeconds, objectiveSeconds];
    };
    for (paused of [['shop.etcd'], undefined]) {
      await reconcile();
      expect(readBackups()).toEqual([true, 10, 7200]);
    }
    paused = [];
    await reconcile();
    expect(readBackups()).toEqual([undefined, 10, 7200]);
  });

  it('makes a BackupRun wait while a RestoreRun pauses it', async () => {
    await reconcile();
    kube.put(TARGET, { status: { conditions: [{ type: 'Ready', status: 'True', observedGeneration: 2 }] } });
    kube.put(RUN, { spec: { target: 'etcd', type: 'Backup', deadlineSeconds: 3600 } });
    await Promise.all([waitForWatch(), pollUntil(() => management.runs.all()?.length === 1)]);
    const requested = api.backups.length;
    await new RunReconciler(api, management, (cluster) => cluster === 'shop.etcd').reconcileAll();
    expect((kube.get(RUN) as BackupRun).status!.conditions![0]!.message).toBe(
      'A RestoreRun has paused the backups.',
    );
    expect(api.backups).toHaveLength(requested);
  });
});
