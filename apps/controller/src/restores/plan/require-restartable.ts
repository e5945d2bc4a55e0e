import {
  type Container,
  type Pod,
  type Probe,
  type Service,
  type StatefulSet,
} from '../../kube/workloads.ts';
import { unsupportedFailure } from '../../restore-failure.ts';
import { type EtcdMember } from './etcd-members.ts';

/**
 * Checks that stopping the StatefulSet keeps its claims and etcd's membership, and that the members can start together
 * again, also for a rollback.
 *
 * @param pods the StatefulSet's pods, which may be older than its template
 * @throws RestoreFailure
 */
export function requireRestartable(
  { spec }: StatefulSet,
  { container }: EtcdMember,
  services: readonly Service[],
  pods: readonly Pod[],
): void {
  if (spec.persistentVolumeClaimRetentionPolicy?.whenScaled === 'Delete') {
    throw unsupportedFailure(
      'Stopping etcd would delete its claims. Set persistentVolumeClaimRetentionPolicy.whenScaled of the StatefulSet to Retain.',
    );
  }
  if (spec.replicas === 1) return;
  // With ETCD_DISASTER_RECOVERY, Bitnami's image restores its own last snapshot whenever it starts without a quorum.
  if (
    container.env?.some(
      ({ name, value = '' }) => name === 'ETCD_DISASTER_RECOVERY' && /^(yes|true|1)$/i.test(value),
    )
  ) {
    throw unsupportedFailure(
      "With ETCD_DISASTER_RECOVERY, a member that starts replaces its data by its own last snapshot. Turn that off first; in Bitnami's chart, set disasterRecovery.enabled to false.",
    );
  }
  const mayRemoveMember = (each: Container): boolean =>
    mayRemoveMemberInPreStop(each, each.name === container.name);
  if (spec.template.spec.containers.some(mayRemoveMember)) {
    throw unsupportedFailure(
      "The members have a preStop hook that may remove them from the cluster, after which a rollback could not start it. Remove the hook first; in Bitnami's chart, set removeMemberOnContainerTermination to false.",
    );
  }
  const podWithUnsafePreStopHook = pods.find((pod) => pod.spec.containers.some(mayRemoveMember));
  if (podWithUnsafePreStopHook !== undefined) {
    throw unsupportedFailure(
      `The pod ${podWithUnsafePreStopHook.metadata.name} still has the preStop hook of an earlier template, which may remove it from the cluster. Wait for the rollout, or delete the pod if etcd has no quorum.`,
    );
  }
  if (![container.readinessProbe, container.startupProbe].some(mayNeedQuorum)) return;
  const quorumProbeMessage = "etcd's probes may need a quorum, so a stopped cluster might never start again.";
  if (spec.podManagementPolicy !== 'Parallel') {
    throw unsupportedFailure(
      `${quorumProbeMessage} Recreate the StatefulSet with podManagementPolicy: Parallel; \`kubectl delete --cascade=orphan\` keeps its pods.`,
    );
  }
  if (
    services.find(({ metadata }) => metadata.name === spec.serviceName)?.spec.publishNotReadyAddresses !==
    true
  )
    throw unsupportedFailure(
      `${quorumProbeMessage} Set publishNotReadyAddresses: true on the Service ${spec.serviceName ?? ''}.`,
    );
}

/**
 * A script's content is unknown, so any preStop hook of the etcd container is unsafe unless it only sleeps. A sidecar's
 * hook is unsafe if it mentions `etcd` or `member`.
 */
function mayRemoveMemberInPreStop({ lifecycle }: Container, runsEtcd: boolean): boolean {
  const hook = lifecycle?.preStop;
  if (hook === undefined || hook.sleep !== undefined) return false;
  const command = hook.exec?.command?.join(' ') ?? '';
  if (/^(\S*sh -c )?\S*sleep [\d.]+s?$/.test(command.trim())) return false;
  return runsEtcd || /etcd|member/i.test(JSON.stringify(hook));
}

function mayNeedQuorum(probe: Probe | undefined): boolean {
  if (probe === undefined || probe.tcpSocket !== undefined) return false;
  return !/livez|serializable=true/.test(probe.httpGet?.path ?? '');
}
