import { hash } from 'node:crypto';
import { type ControllerConfig } from '@etcd-kloset/platform';
import { type RestorePlanView } from '../../api/kloset-api.ts';
import { type KubeObject } from '../../kube/kube-object.ts';
import { buildNamespacePath } from '../../kube/workloads.ts';
import { buildResourcePath } from '../../resources/api-group.ts';
import { type BackupTarget } from '../../resources/backup-target.ts';
import {
  type Destination,
  type Plan,
  type RestorePoint,
  type RestoreRun,
} from '../../resources/restore-run.ts';
import { readCredentials } from '../../secrets/read-secrets.ts';
import {
  findForeignSnapshotReason,
  formatInheritAdvice,
  mayInheritBackups,
} from '../../targets/backup-ownership.ts';
import {
  buildCheckedClusterDeclaration,
  formatClusterName,
  parseClusterName,
} from '../../targets/cluster-declaration.ts';
import { requireMatchingRule } from '../../targets/namespace-rules.ts';
import { type RestoreEnvironment } from '../restore-environment.ts';
import { notAllowedFailure, unsupportedFailure } from '../../restore-failure.ts';
import { START_REVISION } from '../steps/volume-steps.ts';
import { formatTruncatedList, dryRunPauseAndScaleDown } from '../steps/workload-steps.ts';
import { requireEncryptionKeys } from './encryption-keys.ts';
import { chooseJobPodSettings } from './job-pod.ts';
import { formatPlan } from './format-plan.ts';
import { getUsersMode, requireUsersModeAccepted } from '../choose-users.ts';
import { inspectTenantDestination } from './tenant-destination.ts';
import { type InspectedVolumes, inspectStatefulSetDestination } from './volumes-destination.ts';

type Rule = ControllerConfig['rules'][number];
type Inspected = Pick<InspectedVolumes, 'destination' | 'warnings'> & Partial<InspectedVolumes>;

/**
 * Checks a RestoreRun against the rules, resolves its restore point and inspects its destination. It changes nothing. A run that
 * already has a plan keeps its restore point, so that `latest` or "10m ago" cannot move between the plan and its approval.
 *
 * @throws RestoreFailure; TargetProblem; ApiProblem; ControllerError
 */
export async function planRestore(environment: RestoreEnvironment, run: RestoreRun): Promise<Plan> {
  const namespaceRule = requireRestoresAllowed(environment, run);
  const { stores: allowedStoreNames } = namespaceRule;
  const inspectedDestination = await inspectDestination(environment, run);
  const { destination } = inspectedDestination;
  await readCredentials(environment.kube, {
    metadata: run.metadata,
    spec: { store: '', ...destination.connection },
  });

  const { from } = run.spec;
  const earlierPlan = run.status?.plan;
  const requestedPoint = earlierPlan?.point ?? {
    ...from,
    store: from.store ?? (allowedStoreNames.length === 1 ? allowedStoreNames[0] : undefined),
  };
  const isTenantRestore = destination.tenant !== undefined;
  const apiPlan = await environment.api.planRestore(requestedPoint.snapshot, {
    cluster: requestedPoint.cluster,
    store: requestedPoint.store,
    revision: requestedPoint.revision,
    time: earlierPlan === undefined ? from.time : undefined,
    prefix: destination.tenant?.prefix,
    aboveRevision: findLastRestoreStartRevision(destination),
    into: destination.tenant?.cluster ?? destination.clusters?.[0],
    users: isTenantRestore ? undefined : getUsersMode(run),
    leases: isTenantRestore || run.spec.into.keepLeases === true ? undefined : 'end',
  });
  const {
    warnings,
    notes,
    changes: keyChangeCounts,
    labels: _labels,
    authentication: _authentication,
    newerChanges: _newerChanges,
    uncertaintySeconds: _uncertaintySeconds,
    followerSeenAt: _followerSeenAt,
    encryptionKeys: _encryptionKeys,
    ...resolvedPoint
  } = apiPlan;
  requireAllowedStore(resolvedPoint.store, allowedStoreNames);
  const inheritanceWarnings = await requireOwnedOrInheritedSnapshot(environment, run, namespaceRule, apiPlan);
  const authenticationPlan = isTenantRestore ? undefined : requireUsersModeAccepted(apiPlan);
  // A backup does not say which tenant of a shared etcd uses which key.
  const encryptionWarnings = isTenantRestore
    ? []
    : await requireEncryptionKeys(environment.kube, run, destination.clients, apiPlan);
  const point: RestorePoint = {
    ...resolvedPoint,
    writtenAt: earlierPlan?.point.writtenAt ?? resolvedPoint.writtenAt,
  };
  const planIdInputs = [run.metadata.uid, point.snapshot, point.revision, point.bumpRevision, destination];
  const id = hash('sha256', JSON.stringify(planIdInputs)).slice(0, 12);
  const planWithoutPodAndSummary = {
    id,
    point,
    destination,
    changes: keyChangeCounts,
    users: authenticationPlan && { live: authenticationPlan.live, summary: authenticationPlan.summary },
    warnings: [
      ...new Set([
        ...(earlierPlan?.id === id ? earlierPlan.warnings : []),
        ...inheritanceWarnings,
        ...warnings,
        ...encryptionWarnings,
        ...(authenticationPlan?.warnings ?? []),
        ...listNewerTenantWarnings(inspectedDestination, point),
        ...inspectedDestination.warnings,
        ...(destination.clients.length === 0 ? [NO_CLIENTS] : []),
      ]),
    ],
  };
  await dryRunPauseAndScaleDown(environment.kube, destination);
  const jobPodSettings = await chooseJobPodSettings(
    environment,
    run,
    { ...planWithoutPodAndSummary, summary: '' },
    inspectedDestination,
  );
  return {
    ...planWithoutPodAndSummary,
    pod: jobPodSettings,
    summary: formatPlan(run, { ...planWithoutPodAndSummary, pod: jobPodSettings }, notes),
  };
}

const NO_CLIENTS =
  'no client is stopped: stop the API servers yourself before you approve, or list them in into.clients';

/** @returns a warning for the approver if an administrator has allowed a snapshot that is not the namespace's own */
async function requireOwnedOrInheritedSnapshot(
  { kube }: RestoreEnvironment,
  run: RestoreRun,
  rule: Rule,
  view: RestorePlanView,
): Promise<string[]> {
  const namespace = await kube.get<KubeObject>(buildNamespacePath(run.metadata.namespace!));
  const { uid: namespaceUid } = namespace.metadata;
  const foreignSnapshotReason = findForeignSnapshotReason(view, rule, namespace);
  if (foreignSnapshotReason === undefined) return [];
  if (mayInheritBackups(rule, namespaceUid))
    return [`the snapshot ${foreignSnapshotReason}; an administrator has allowed that`];
  throw notAllowedFailure(
    `The snapshot ${view.snapshot} ${foreignSnapshotReason}, so it may not be restored here. ${formatInheritAdvice(namespaceUid)}`,
  );
}

function listNewerTenantWarnings(
  { tenants = [] }: Inspected,
  { writtenAt, snapshotTime }: RestorePoint,
): string[] {
  const newerTenantNames = tenants
    .filter(({ metadata }) => Date.parse(metadata.creationTimestamp!) > Date.parse(writtenAt ?? snapshotTime))
    .map(({ metadata }) => `${metadata.namespace!}/${metadata.name}`);
  return newerTenantNames.length === 0
    ? []
    : [
        `these tenants may be newer than the restore point, and then start empty: ${formatTruncatedList(newerTenantNames)}`,
      ];
}

function requireRestoresAllowed(
  { config, management }: RestoreEnvironment,
  { metadata, spec: { from } }: RestoreRun,
): Rule {
  const namespace = metadata.namespace!;
  const namespaceRule = requireMatchingRule(config.rules, { management, namespace });
  if (!namespaceRule.allowRestores)
    throw notAllowedFailure(
      `Restores are not allowed in the namespace ${namespace}. An administrator can set allowRestores in controller.rules.`,
    );
  if (parseClusterName(from.cluster, management)?.namespace !== namespace) {
    const exampleClusterName = formatClusterName(management, { namespace, name: 'NAME' });
    throw notAllowedFailure(
      `The cluster ${from.cluster} does not belong to this namespace. Its own clusters are named ${exampleClusterName}.`,
    );
  }
  if (from.store !== undefined) requireAllowedStore(from.store, namespaceRule.stores);
  return namespaceRule;
}

function requireAllowedStore(store: string, allowed: readonly string[]): void {
  if (!allowed.includes(store))
    throw notAllowedFailure(
      `The store ${store} is not allowed in this namespace. Set from.store to one of: ${allowed.join(', ')}.`,
    );
}

/** @throws RestoreFailure; TargetProblem; ControllerError */
export async function inspectDestination(
  environment: RestoreEnvironment,
  run: RestoreRun,
): Promise<Inspected> {
  const { config, kube, management } = environment;
  const { from, into } = run.spec;
  const backupTargetName = into.target ?? parseClusterName(from.cluster, management)!.name;
  const path = buildResourcePath('backuptargets', {
    namespace: run.metadata.namespace,
    name: encodeURIComponent(backupTargetName),
  });
  const backupTarget = await kube.find<BackupTarget>(path);
  if (backupTarget === undefined && into.target !== undefined)
    throw unsupportedFailure(`The BackupTarget ${backupTargetName} does not exist in this namespace.`);
  if (into.statefulSet !== undefined) return inspectStatefulSetDestination(environment, run, backupTarget);
  if (backupTarget === undefined) {
    throw unsupportedFailure(
      'The shared etcd is backed up before a tenant is restored, so it needs a BackupTarget. Create one, and name it in into.target.',
    );
  }
  // Building the declaration also checks the target's endpoints and store against the namespace's rule.
  const { cluster } = buildCheckedClusterDeclaration(config, {
    management,
    managementId: '',
    target: backupTarget,
  });
  return inspectTenantDestination(kube, run, backupTarget, cluster);
}

/** The revision at which an earlier restore started this etcd. The store does not know it until the next backup. */
function findLastRestoreStartRevision({ volumes }: Destination): number {
  const revisions = (volumes?.members ?? []).map(({ claimAnnotations }) =>
    Number(claimAnnotations[START_REVISION]),
  );
  return Math.max(0, ...revisions.filter(Number.isSafeInteger));
}
