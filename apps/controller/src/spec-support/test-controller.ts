import { createLogger } from '@etcd-kloset/platform';
import { pollUntil } from '@etcd-kloset/timing';
import { type KubeObject } from '../kube/kube-object.ts';
import { watchManagementCluster, type ManagementCluster } from '../management-cluster.ts';
import { type BackupTarget } from '../resources/backup-target.ts';
import { type Condition } from '../resources/conditions.ts';
import { buildResourcePath } from '../resources/api-group.ts';
import { RunReconciler } from '../runs/run-reconciler.ts';
import { FakeApi } from './fake-api.ts';
import { FakeKube } from './fake-kube.ts';
import { TargetReconciler } from '../targets/target-reconciler.ts';

const log = createLogger({ service: 'controller', destination: { write: () => true } });
/** The Secret with the password of the declared targets. */
export const ROOT = '/api/v1/namespaces/shop/secrets/root';
export const targetPath = (name: string): string =>
  buildResourcePath('backuptargets', { namespace: 'shop', name });
export const runPath = (name: string): string => buildResourcePath('backupruns', { namespace: 'shop', name });

/** The reconcilers of the controller, between a fake Kubernetes and a fake API. A test runs each round itself. */
class TestController {
  kube!: FakeKube;
  api!: FakeApi;
  management!: ManagementCluster;
  targets!: TargetReconciler;
  runs!: RunReconciler;

  /** Creates the watches and reconcilers, as the controller does at startup. */
  async open(maxClusters = 250, isAcceptanceAllowed = false): Promise<void> {
    this.management = watchManagementCluster(this.kube.client, {
      name: undefined,
      log,
      onTargetsChanged: () => undefined,
      onRunsChanged: () => undefined,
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
    this.targets = new TargetReconciler({
      config: { rules: [rule], clusterDomain: 'cluster.local' },
      api: this.api,
      log,
      management: this.management,
      digestKey: 'key',
      requestReconcileRound: () => undefined,
    });
    this.runs = new RunReconciler(this.api, this.management, undefined, [
      { ...rule, namespaces: ['shop'], allowAcceptRetention: isAcceptanceAllowed },
    ]);
    await until(
      () => this.management.targets.all() !== undefined && this.management.runs.all() !== undefined,
    );
  }

  /** Simulates a controller restart, after which all Secrets are read again. */
  async reopen(maxClusters?: number, isAcceptanceAllowed?: boolean): Promise<void> {
    await this.management.stop();
    await this.open(maxClusters, isAcceptanceAllowed);
  }

  async declare(name: string, more: object = {}): Promise<void> {
    const password = { secretName: 'root', key: 'password' };
    const spec = {
      store: 'main',
      endpoints: ['etcd.shop.svc:2379'],
      auth: { user: 'root', password },
      ...more,
    };
    this.kube.put(targetPath(name), { spec });
    const { generation } = this.kube.get(targetPath(name))!.metadata;
    await until(() => this.findCachedTarget(name)?.metadata.generation === generation);
  }

  /** Runs one reconciliation round, after the watch has delivered the latest version of every resource. */
  async reconcile(reconciler: { reconcileAll(): Promise<void> } = this.targets): Promise<void> {
    const all = (): readonly KubeObject[] => [
      ...this.management.targets.all()!,
      ...this.management.runs.all()!,
    ];
    const isNew = ({ metadata: { name, resourceVersion } }: KubeObject): boolean =>
      [targetPath(name), runPath(name)].some(
        (path) => this.kube.get(path)?.metadata.resourceVersion === resourceVersion,
      );
    await until(() => all().every(isNew));
    await reconciler.reconcileAll();
  }

  findCachedTarget(name: string): BackupTarget | undefined {
    return this.management.targets.all()!.find(({ metadata }) => metadata.name === name);
  }

  findCondition(name: string, type: string): Condition | undefined {
    return this.kube.get(targetPath(name))?.status?.conditions?.find((condition) => condition.type === type);
  }

  getReadyReason(name: string): string | undefined {
    return this.findCondition(name, 'Ready')?.reason;
  }
}

/** Gives each test of a `describe` block a controller with new fakes. */
export function useTestController(): TestController {
  const controller = new TestController();
  beforeEach(async () => {
    controller.kube = await FakeKube.start();
    controller.api = new FakeApi();
    controller.kube.put(ROOT, { data: { password: 'c2VjcmV0' } });
    await controller.open();
  });
  afterEach(async () => {
    await controller.management.stop();
    await controller.kube.stop();
  });
  return controller;
}

export async function until(condition: () => boolean): Promise<void> {
  await pollUntil(condition, { intervalMs: 5 });
}
