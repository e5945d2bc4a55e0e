import {
  type Claim,
  buildObjectPath,
  type StatefulSet,
  type Volume,
  buildPersistentVolumePath,
} from '../../kube/workloads.ts';
import { GROUP } from '../../resources/api-group.ts';
import {
  type MemberPlan,
  type MemberVolumes,
  type Plan,
  type RecordedVolume,
} from '../../resources/restore-run.ts';
import {
  buildEtcdAccess,
  buildTicketSource,
  type JobDescription,
  type PlanContext,
  VOLUME_MOUNT,
} from '../job-manifest.ts';
import { type Location, Placement } from '../placement.ts';
import { getUsersMode } from '../choose-users.ts';
import { RestoreFailure } from '../../restore-failure.ts';
import {
  advanceVolumeBinding,
  type ClaimManifest,
  listRecordedVolumeNames,
  deleteClaimAndRetainVolume,
  setReclaimPolicy,
} from './bind-volume.ts';
import { removeJobsAndTicketSecrets, createOrCheckJob } from './run-job.ts';
import {
  firstUnfinishedOrDone,
  doneResult,
  awaitAllBeforeRethrowing,
  type Step,
  type StepContext,
  type StepResult,
  waitingResult,
} from './step.ts';
import { stopClients, stopEtcd } from './workload-steps.ts';

/** The annotation on a restored claim with the revision at which etcd started. A later restore must exceed it. */
export const START_REVISION = `${GROUP}/start-revision`;

/** Names the claim that holds a member's restored volume before the swap, or its old volume afterwards. */
export function buildSpareClaimName(
  { id }: Pick<Plan, 'id'>,
  claim: string,
  role: 'restore' | 'before',
): string {
  return `${claim}-${role}-${id.slice(0, 6)}`;
}

/** The labels by which an operator selects the spare claims of one run. */
function buildSpareClaimLabels({ id }: Plan, role: 'restore' | 'before'): Record<string, string> {
  return { [`${GROUP}/plan`]: id, [`${GROUP}/data`]: role };
}

/** The claim has no owner and none of the member's labels, so that no controller or GitOps tool deletes it. */
export function buildRestoreClaimManifest(
  plan: Plan,
  { claim: memberClaimName, claimAnnotations, claimSpec }: MemberPlan,
): ClaimManifest {
  const annotations = Object.entries(claimAnnotations).filter(
    ([key]) => !key.startsWith('argocd.argoproj.io/'),
  );
  return {
    metadata: {
      name: buildSpareClaimName(plan, memberClaimName, 'restore'),
      labels: buildSpareClaimLabels(plan, 'restore'),
      annotations: Object.fromEntries(annotations),
    },
    spec: claimSpec,
  };
}

function buildInitialClusterSettings({ id, destination }: Plan): {
  readonly initialCluster: string;
  readonly initialClusterToken: string;
} {
  const initialClusterEntries = destination.volumes!.members.flatMap(({ name, peerUrls }) =>
    peerUrls.map((url) => `${name}=${url}`),
  );
  return { initialCluster: initialClusterEntries.join(','), initialClusterToken: `restore-${id}` };
}

/** All members must end the same leases, so the age of the restore point is measured at the approval. */
function computeLeaseAgeSeconds({ run, plan: { point } }: PlanContext): number | undefined {
  const approvedAt = run.status?.approval?.at;
  if (approvedAt === undefined || run.spec.into.keepLeases === true) return undefined;
  const ageMs = Date.parse(approvedAt) - Date.parse(point.writtenAt ?? point.snapshotTime);
  return Math.max(0, Math.floor(ageMs / 1000));
}

export function buildFillJobDescription(context: PlanContext, index: number): JobDescription {
  const { plan } = context;
  const {
    name,
    dataDir,
    claim: memberClaimName,
    nodes: nodeSelectorTerms,
  } = plan.destination.volumes!.members[index]!;
  const { cluster, store, snapshot, revision, bumpRevision } = plan.point;
  return {
    suffix: `fill-${index}`,
    task: {
      task: 'fill-volume',
      source: buildTicketSource(context),
      etcd: buildEtcdAccess(context),
      ...buildInitialClusterSettings(plan),
      name,
      bumpRevision,
      dataDir: `${VOLUME_MOUNT}/${dataDir}`,
      users: getUsersMode(context.run),
      shareFiles: plan.pod.securityContext?.runAsUser === undefined,
    },
    download: {
      cluster,
      store,
      snapshot,
      revision,
      usersFrom: context.run.status?.usersFrom,
      leaseAgeSeconds: computeLeaseAgeSeconds(context),
    },
    volume: { claim: buildSpareClaimName(plan, memberClaimName, 'restore'), nodes: nodeSelectorTerms },
  };
}

/** Writes the restore point to a new volume for each member, while etcd still serves. */
export const restoreIntoNewVolumes: Step = async (context) => {
  const { kube, namespace, plan } = context;
  const { members } = plan.destination.volumes!;
  const fillJobResults = await awaitAllBeforeRethrowing(
    members.map(async (member, index) => {
      const claim = buildRestoreClaimManifest(plan, member);
      if ((await readClaim(context, claim.metadata.name)) === undefined)
        await kube.create(buildObjectPath('PersistentVolumeClaim', namespace), claim);
      return createOrCheckJob(context, buildFillJobDescription(context, index));
    }),
  );
  const combinedStepResult = firstUnfinishedOrDone(fillJobResults, `Filled ${members.length} new volumes.`);
  return combinedStepResult.isDone
    ? {
        ...combinedStepResult,
        record: {
          volumes: await awaitAllBeforeRethrowing(
            members.map((member) => readOldAndRestoredVolumes(context, member)),
          ),
        },
      }
    : combinedStepResult;
};

async function readOldAndRestoredVolumes(
  context: StepContext,
  { claim: memberClaimName, volume: oldVolumeName }: MemberPlan,
): Promise<MemberVolumes> {
  const readVolume = (name: string): Promise<Volume> => context.kube.get(buildPersistentVolumePath(name));
  const toRecordedVolume = ({ metadata, spec }: Volume): RecordedVolume => ({
    name: metadata.name,
    reclaimPolicy: spec.persistentVolumeReclaimPolicy,
  });
  const restoreClaimName = buildSpareClaimName(context.plan, memberClaimName, 'restore');
  const filledClaim = await readClaim(context, restoreClaimName);
  const restoredVolume =
    filledClaim?.spec.volumeName === undefined ? undefined : await readVolume(filledClaim.spec.volumeName);
  if (restoredVolume === undefined || restoredVolume.spec.claimRef?.uid !== filledClaim?.metadata.uid)
    throw new RestoreFailure('restore-run.changed', `The claim ${restoreClaimName} has lost its volume.`);
  return {
    claim: memberClaimName,
    restored: toRecordedVolume(restoredVolume),
    old: oldVolumeName === undefined ? undefined : toRecordedVolume(await readVolume(oldVolumeName)),
  };
}

/** Compares the places of the new volumes with those of the old ones, and with the members' scheduling rules. */
export const checkNewVolumePlacement: Step = async ({ kube, namespace, plan, status }) => {
  const statefulSet = await kube.get<StatefulSet>(
    buildObjectPath('StatefulSet', namespace, plan.destination.volumes!.statefulSet.name),
  );
  const readVolumeNodeAffinity = async ({ name }: RecordedVolume): Promise<Location> =>
    (await kube.find<Volume>(buildPersistentVolumePath(name)))?.spec.nodeAffinity?.required
      ?.nodeSelectorTerms;
  const oldLocations = await awaitAllBeforeRethrowing(
    status.volumes!.flatMap((each) => each.old ?? []).map(readVolumeNodeAffinity),
  );
  const restoredLocations = await awaitAllBeforeRethrowing(
    status.volumes!.map((each) => readVolumeNodeAffinity(each.restored)),
  );
  const placement = await Placement.read(kube, statefulSet);
  const misplacementReason =
    placement.findUnschedulableReason(restoredLocations) ??
    placement.describeReducedSpread(oldLocations, restoredLocations);
  if (misplacementReason === undefined)
    return doneResult('The members can start on the new volumes, which are as spread as the old ones.');
  throw new RestoreFailure(
    'restore-run.wrong-zone',
    `The new volumes are in the wrong places: ${misplacementReason}. The storage class needs volumeBindingMode WaitForFirstConsumer, and space in each zone.`,
  );
};

/** Protects all volumes from deletion, and removes the pods that still mount the new ones. */
export const retainVolumesAndRemoveJobs: Step = async (context) => {
  for (const { old: oldVolume, restored: restoredVolume } of context.status.volumes!) {
    for (const { name } of oldVolume === undefined ? [restoredVolume] : [oldVolume, restoredVolume])
      await setReclaimPolicy(context.kube, name, 'Retain');
  }
  const jobRemovalResult = await removeJobsAndTicketSecrets(context);
  return jobRemovalResult.isDone
    ? doneResult('The old and the new volumes have the reclaim policy Retain.')
    : jobRemovalResult;
};

export const swapVolumes: Step = (context) =>
  moveVolumesWhileStopped(context, 'The members have the new volumes.', (member, { restored }) => {
    const { revision, bumpRevision } = context.plan.point;
    const claim = buildMemberClaim(member, { [START_REVISION]: String(revision + bumpRevision) });
    return advanceVolumeBinding(context, restored.name, claim);
  });

export const rollBackVolumeSwap: Step = (context) =>
  moveVolumesWhileStopped(
    context,
    'The members have their old volumes.',
    async (member, { old, restored }) => {
      if (old !== undefined) return advanceVolumeBinding(context, old.name, buildMemberClaim(member));
      const claim = await readClaim(context, member.claim);
      if (claim?.spec.volumeName !== restored.name) return doneResult('');
      await deleteClaimAndRetainVolume(context.kube, claim);
      return waitingResult(`Waiting until the claim ${member.claim} is deleted.`);
    },
  );

/** Something else may have scaled etcd or a client up again, so both are stopped before every change. */
async function moveVolumesWhileStopped(
  context: StepContext,
  message: string,
  move: (member: MemberPlan, volumes: MemberVolumes) => Promise<StepResult>,
): Promise<StepResult> {
  const stopResult = firstUnfinishedOrDone([await stopClients(context), await stopEtcd(context)], '');
  return stopResult.isDone
    ? firstUnfinishedOrDone(await mapMembersConcurrently(context, move), message)
    : stopResult;
}

/** The Job ends before the step times out, so that the status has the Job's diagnosis. */
export const verifyCluster: Step = async (context) => {
  // Stop the clients again in case something has restarted them, because they must not use data that may still be rolled back.
  const stopClientsResult = await stopClients(context);
  if (!stopClientsResult.isDone) return stopClientsResult;
  return createOrCheckJob(context, {
    suffix: 'verify',
    task: {
      task: 'verify-cluster',
      etcd: buildEtcdAccess(context),
      ...buildInitialClusterSettings(context.plan),
      timeoutSeconds: Math.ceil(context.run.spec.stepTimeoutSeconds / 2),
    },
  });
};

/** Binds the volumes that etcd no longer uses to spare claims, and gives all volumes their reclaim policies back. */
export function createKeepUnusedVolumesStep(unused: 'old' | 'restored'): Step {
  return async (context) => {
    const { plan } = context;
    const spareClaimRole = unused === 'old' ? 'before' : 'restore';
    const spareClaimNames: string[] = [];
    const volumeBindingResults = await mapMembersConcurrently(
      context,
      async ({ claim: memberClaimName, claimSpec }, volumes) => {
        const volume = volumes[unused];
        if (volume === undefined) return doneResult('');
        const name = buildSpareClaimName(plan, memberClaimName, spareClaimRole);
        spareClaimNames.push(name);
        return advanceVolumeBinding(context, volume.name, {
          metadata: { name, labels: buildSpareClaimLabels(plan, spareClaimRole) },
          spec: claimSpec,
        });
      },
    );
    const combinedStepResult = firstUnfinishedOrDone(
      volumeBindingResults,
      spareClaimNames.length === 0
        ? 'There were no old volumes.'
        : `The ${unused} data is kept in the claims ${spareClaimNames.join(', ')}.`,
    );
    if (combinedStepResult.isDone) await resetReclaimPolicies(context);
    return combinedStepResult;
  };
}

/** Records the volumes that are left without a claim, because nothing else would ever delete them. */
export const recordReleasedVolumes: Step = async ({ kube, namespace, status }) => {
  const releasedVolumeNames: string[] = [];
  for (const name of listRecordedVolumeNames(status)) {
    const volume = await kube.find<Volume>(buildPersistentVolumePath(name));
    if (volume?.spec.claimRef?.namespace === namespace && volume.status?.phase !== 'Bound')
      releasedVolumeNames.push(name);
  }
  return doneResult('', {
    releasedVolumes: releasedVolumeNames.length === 0 ? undefined : releasedVolumeNames,
  });
};

/** For a restore that ends before the swap: deletes the new claims, which etcd has never used. */
export const discardNewVolumes: Step = async (context) => {
  const { kube, namespace, plan } = context;
  await resetReclaimPolicies(context);
  for (const { claim: memberClaimName } of plan.destination.volumes!.members) {
    const filledClaim = await readClaim(context, buildSpareClaimName(plan, memberClaimName, 'restore'));
    if (filledClaim !== undefined && filledClaim.metadata.deletionTimestamp === undefined)
      await kube.removeIfPresent(
        buildObjectPath('PersistentVolumeClaim', namespace, filledClaim.metadata.name),
      );
  }
  return doneResult('Deleted the new claims.');
};

/** A volume that has lost its claim stays on Retain, because the policy Delete would destroy it at once. */
async function resetReclaimPolicies(context: StepContext): Promise<void> {
  for (const recordedVolume of (context.status.volumes ?? []).flatMap(({ old, restored }) =>
    [old ?? [], restored].flat(),
  )) {
    const claimRef = (await context.kube.find<Volume>(buildPersistentVolumePath(recordedVolume.name)))?.spec
      .claimRef;
    const claim = claimRef && (await readClaim(context, claimRef.name));
    if (
      claim !== undefined &&
      claim.metadata.uid === claimRef?.uid &&
      claim.metadata.deletionTimestamp === undefined
    )
      await setReclaimPolicy(context.kube, recordedVolume.name, recordedVolume.reclaimPolicy);
  }
}

function mapMembersConcurrently(
  { plan, status }: StepContext,
  act: (member: MemberPlan, volumes: MemberVolumes) => Promise<StepResult>,
): Promise<StepResult[]> {
  return awaitAllBeforeRethrowing(
    plan.destination.volumes!.members.map((member, index) => act(member, status.volumes![index]!)),
  );
}

function buildMemberClaim(
  { claim: claimName, claimLabels, claimAnnotations, claimSpec }: MemberPlan,
  annotations = {},
): ClaimManifest {
  return {
    metadata: { name: claimName, labels: claimLabels, annotations: { ...claimAnnotations, ...annotations } },
    spec: claimSpec,
  };
}

function readClaim({ kube, namespace }: StepContext, name: string): Promise<Claim | undefined> {
  return kube.find(buildObjectPath('PersistentVolumeClaim', namespace, name));
}
