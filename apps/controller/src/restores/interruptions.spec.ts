import { KubeApiError } from '../errors.ts';
import { buildObjectPath, type Volume } from '../kube/workloads.ts';
import { type RestoreRun } from '../resources/restore-run.ts';
import { ETCD, NAMESPACE } from './spec-support/control-planes.ts';
import { expectOutcome } from './spec-support/expect-outcome.ts';
import { Killed, ManagementCluster, runPath } from './spec-support/management-cluster.ts';
import { type Interceptor } from './spec-support/memory-kube.ts';
import { hasStepStarted } from './step-order.ts';

type Product = ConstructorParameters<typeof ManagementCluster>[0];
type Prepare = (cluster: ManagementCluster) => void;

const failLastJob: Prepare = (cluster) => {
  cluster.jobFault = (task) =>
    task.task === 'verify-cluster' || (task.task === 'replace-prefix' && task.mode === 'write')
      ? 'fail'
      : undefined;
};

/**
 * Repeats an approved run once for each of its writes, except events and repeated deletions, and calls `disturb` in place of that write. The repetitions
 * run concurrently, so that their pauses overlap.
 */
async function forEachWrite(
  product: Product,
  prepare: Prepare,
  disturb: (cluster: ManagementCluster, send: () => unknown) => unknown,
  check: (cluster: ManagementCluster, write: string) => void,
  isRelevant: (run: RestoreRun) => boolean = () => true,
): Promise<void> {
  const attempt = async (at: number): Promise<number> => {
    const cluster = new ManagementCluster(product);
    prepare(cluster);
    await cluster.startRun();
    const writes: string[] = [];
    const intercept: Interceptor = ({ method, path, isWrite }, send) => {
      const isCounted =
        isWrite &&
        isRelevant(cluster.run) &&
        !path.includes('/events/') &&
        (method !== 'DELETE' || cluster.kube.read(path) !== undefined);
      return isCounted && writes.push(`${method} ${path}`) === at ? disturb(cluster, send) : send();
    };
    // The reconciler also calls the controller again after an error.
    await cluster.drive({ intercept }).catch((error: unknown) => {
      if (!(error instanceof KubeApiError)) throw error;
    });
    await cluster.drive();
    if (writes[at - 1] !== undefined) check(cluster, `write ${at}: ${writes[at - 1]!}`);
    return writes.length;
  };
  const count = await attempt(0);
  expect(count).toBeGreaterThan(10);
  await Promise.all(Array.from({ length: count }, (_, index) => attempt(index + 1)));
}

const killAfter = (_: ManagementCluster, send: () => unknown): never => {
  send();
  throw new Killed();
};

beforeEach(() => {
  // A slow machine must not let a Lease expire.
  jest.spyOn(Date, 'now').mockReturnValue(Date.now());
});
afterEach(() => void jest.restoreAllMocks());

describe.each(['HyperShift', 'Kamaji'] as const)('a RestoreRun for %s', (product) => {
  const expectRestored = (cluster: ManagementCluster, write: string): void =>
    expectOutcome(cluster, 'Restored', undefined, write);

  it('completes if the controller is killed after any write', () =>
    forEachWrite(product, () => undefined, killAfter, expectRestored));

  it('completes if any write is refused once, while Kubernetes reacts to each write at once', () =>
    forEachWrite(
      product,
      (cluster) => (cluster.isEager = true),
      () => Promise.reject(new KubeApiError('a write', 503, 'etcdserver: leader changed')),
      expectRestored,
    ));

  it('is rolled back after its last Job has failed, if the controller is killed after any write', () =>
    forEachWrite(
      product,
      failLastJob,
      killAfter,
      (cluster, write) => expectOutcome(cluster, 'RolledBack', 'restore-run.job-failed', write),
      ({ status }) => hasStepStarted(status!, 'VerifyCluster') || hasStepStarted(status!, 'WriteKeys'),
    ));

  it('ends with the old or the restored data if it is deleted after any write', async () => {
    const outcomes = new Set<string | undefined>();
    await forEachWrite(
      product,
      () => undefined,
      (cluster, send) => {
        send();
        cluster.kube.delete(runPath());
        throw new Killed();
      },
      (cluster, write) => {
        const { status } = cluster.run;
        expect([write, cluster.kube.read(runPath())]).toEqual([write, undefined]);
        outcomes.add(status?.outcome);
        if (status?.outcome === undefined) {
          expect([cluster.data, status?.steps]).toEqual(['old', undefined]);
          return;
        }
        const code = status.outcome === 'Restored' ? undefined : 'restore-run.cancelled';
        expectOutcome(cluster, status.outcome, code, write);
      },
    );
    expect(outcomes).toEqual(new Set([undefined, 'Unchanged', 'RolledBack', 'Restored']));
  });

  it('reports the data that it leaves behind if its namespace is deleted after any write', async () => {
    const outcomes = new Set<string | undefined>();
    await forEachWrite(
      product,
      () => undefined,
      (cluster, send) => {
        const answer = send();
        cluster.kube.terminatingNamespaces.add(NAMESPACE);
        for (const resource of ['restoreruns', 'leases', 'jobs', 'secrets'])
          for (const [path] of cluster.kube.entries(resource))
            cluster.kube.delete(path, resource === 'jobs' ? { propagationPolicy: 'Foreground' } : {});
        return answer;
      },
      (cluster, write) => {
        cluster.settle();
        const { outcome = 'Unchanged' } = cluster.run.status!;
        outcomes.add(outcome);
        const claimed = { Restored: 'restored', Abandoned: cluster.data }[outcome as string] ?? 'old';
        expect([write, [...cluster.violations], cluster.kube.read(runPath()), cluster.data]).toEqual([
          ...[write, [], undefined, claimed],
        ]);
        // Kamaji would start the tenant, which is in another namespace. HyperShift cannot start anything.
        expect([write, cluster.isPaused]).toEqual([write, outcome === 'Abandoned' && cluster.isTenant]);
      },
    );
    expect(outcomes).toEqual(new Set(['Unchanged', 'RolledBack', 'Abandoned', 'Restored']));
  });
});

describe('the swap of the volumes', () => {
  const isSwapping = (run: RestoreRun): boolean =>
    hasStepStarted(run.status!, 'StopEtcd') && !hasStepStarted(run.status!, 'StartEtcd');

  it('completes if another program scales etcd up after any write', () =>
    forEachWrite(
      'HyperShift',
      (cluster) => (cluster.isEager = cluster.isDisturbed = true),
      (cluster, send) => {
        cluster.kube.apply(ETCD, { spec: { replicas: 3 } });
        return send();
      },
      (cluster, write) => {
        expectOutcome(cluster, 'Restored', undefined, write);
        const unclaimed = cluster.kube
          .entries<Volume>('persistentvolumes')
          .flatMap(([, { metadata, status }]) => (status?.phase === 'Bound' ? [] : [metadata.name]));
        expect([write, new Set(cluster.run.status!.releasedVolumes)]).toEqual([write, new Set(unclaimed)]);
      },
      isSwapping,
    ));

  it('stops a client again that another program starts on unverified data', async () => {
    const cluster = new ManagementCluster('HyperShift');
    await cluster.startRun();
    const client = buildObjectPath('Deployment', NAMESPACE, 'kube-apiserver');
    const scaledIn: string[] = [];
    const intercept: Interceptor = ({ method, path, isWrite }, send) => {
      const step = cluster.run.status!.steps?.at(-1)!.name;
      if (isWrite && path === `${client}/scale`) scaledIn.push(step!);
      if (step === 'VerifyCluster' && method === 'POST' && path.includes('/jobs'))
        cluster.kube.apply(client, { spec: { replicas: 1 } });
      return send();
    };
    await cluster.drive({ intercept });
    expect(scaledIn).toEqual(['StopClients', 'VerifyCluster', 'StartClients']);
  });

  it('never restarts a member that had no claim on restored data, if the run is deleted after any write', () =>
    forEachWrite(
      'HyperShift',
      (cluster) => {
        // The member's claim stays pending until etcd is stopped, because the volume that it names does not exist.
        cluster.loseClaim('etcd-1');
        const claim = buildObjectPath('PersistentVolumeClaim', NAMESPACE, 'data-etcd-1');
        cluster.kube.apply(claim, { spec: { volumeName: 'lost' } });
      },
      (cluster, send) => {
        send();
        cluster.kube.delete(runPath());
        throw new Killed();
      },
      (cluster, write) => {
        cluster.settle();
        const data = cluster.run.status?.outcome === 'Restored' ? 'restored' : 'old';
        expect([write, [...cluster.violations], cluster.kube.read(runPath()), cluster.data]).toEqual([
          ...[write, [], undefined, data],
        ]);
      },
      isSwapping,
    ));
});
