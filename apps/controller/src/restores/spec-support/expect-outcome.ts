import { type Pod, buildObjectPath, type Volume, type Workload } from '../../kube/workloads.ts';
import { type RestoreStatus } from '../../resources/restore-run.ts';
import { buildSpareClaimName } from '../steps/volume-steps.ts';
import { HOSTED_CLUSTER, NAMESPACE } from './control-planes.ts';
import { type ManagementCluster, MEMBERS } from './management-cluster.ts';

type Outcome = NonNullable<RestoreStatus['outcome']>;

/**
 * Asserts that no invariant was violated, that the run reports this outcome, and that the cluster agrees with it.
 *
 * @param code the run's error. Without one, the run must be complete
 * @param scenario identifies the case in the report of a failed test
 */
export function expectOutcome(
  cluster: ManagementCluster,
  outcome: Outcome,
  code?: string,
  scenario = '',
): void {
  const { kube, run } = cluster;
  const { status, metadata } = run;
  const { replicas } = kube.read<Workload>(cluster.client)!.spec;
  cluster.settle();
  const spare = { Restored: 'before', RolledBack: 'restore' } as const;
  const wasSwapped = cluster.steps.includes('SwapVolumes');
  const role = wasSwapped ? spare[outcome as keyof typeof spare] : undefined;
  const volumes = kube.entries<Volume>('persistentvolumes').map(([, volume]) => volume);
  const wasChanged = cluster.steps.includes('StopEtcd') || cluster.steps.includes('WriteKeys');
  expect({
    scenario,
    finalBackup: cluster.api.backups.get('final-backup'),
    violations: [...cluster.violations],
    status: [status?.phase, status?.outcome, status?.error?.code],
    data: cluster.data,
    replicas,
    finalizers: metadata.finalizers ?? [],
    paused: [cluster.isPaused, kube.read<{ spec: object }>(HOSTED_CLUSTER)?.spec ?? {}],
    members: MEMBERS.map(
      (member) => kube.read<Pod>(buildObjectPath('Pod', NAMESPACE, member))?.status?.phase,
    ),
    leftovers: ['jobs', 'leases', 'secrets']
      .flatMap((resource) => kube.entries(resource))
      .filter(([path, object]) => !path.includes('/secrets/') || object.metadata.ownerReferences)
      .map(([path]) => path),
    kept: MEMBERS.map(
      (member) => role && cluster.readClaimData(buildSpareClaimName(status!.plan!, `data-${member}`, role)),
    ),
    volumes: volumes
      .filter((volume) => cluster.contents.has(volume.metadata.name))
      .map(({ spec, status: state }) => `${state!.phase!} ${spec.persistentVolumeReclaimPolicy}`),
  }).toEqual({
    scenario,
    finalBackup: wasChanged ? cluster.data : undefined,
    violations: [],
    status: [code === undefined ? 'Complete' : 'Failed', outcome, code],
    data: outcome === 'Restored' ? 'restored' : 'old',
    replicas: 2,
    finalizers: [],
    paused: [false, {}],
    members: MEMBERS.map(() => 'Running'),
    leftovers: [],
    kept: MEMBERS.map((member) => role && `${role === 'before' ? 'old' : 'restored'} ${member}`),
    volumes: Array.from({ length: wasSwapped ? 6 : 3 }, () => 'Bound Delete'),
  });
}
