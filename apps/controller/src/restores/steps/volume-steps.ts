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
import { removeJobs, createOrCheckJob } from './run-job.ts';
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
export function buildNewClaim(plan: Plan, { claim, claimAnnotations, claimSpec }: MemberPlan): ClaimManifest {
  const annotations = Object.entries(claimAnnotations).filter(
    ([key]) => !key.startsWith('argocd.argoproj.io/'),
  );
  return {
    metadata: {
      name: buildSpareClaimName(plan, claim, 'restore'),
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
  const entries = destination.volumes!.members.flatMap(({ name, peerUrls }) =>
    peerUrls.map((url) => `${name}=${url}`),
  );
  return { initialCluster: entries.join(','), initialClusterToken: `restore-${id}` };
}

export function buildFillJobDescription(context: PlanContext, index: number): JobDescription {
  const { plan } = context;
  const { name, dataDir, claim, nodes } = plan.destination.volumes!.members[index]!;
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
    download: { cluster, store, snapshot, revision, usersFrom: context.run.status?.usersFrom },
    volume: { claim: buildSpareClaimName(plan, claim, 'restore'), nodes },
  };
}

/** Writes the restore point to a new volume for each member, while etcd still serves. */
export const restoreIntoNewVolumes: Step = async (context) => {
  const { kube, namespace, plan } = context;
  const { members } = plan.destination.volumes!;
  const results = await awaitAllBeforeRethrowing(
    members.map(async (member, index) => {
      const claim = buildNewClaim(plan, member);
      if ((await readClaim(context, claim.metadata.name)) === undefined)
        await kube.create(buildObjectPath('PersistentVolumeClaim', namespace), claim);
      return createOrCheckJob(context, buildFillJobDescription(context, index));
    }),
  );
  const result = firstUnfinishedOrDone(results, `Filled ${members.length} new volumes.`);
  return result.isDone
    ? {
        ...result,
        record: {
          volumes: await awaitAllBeforeRethrowing(
            members.map((member) => readOldAndRestoredVolumes(context, member)),
          ),
        },
      }
    : result;
};

async function readOldAndRestoredVolumes(
  context: StepContext,
  { claim, volume }: MemberPlan,
): Promise<MemberVolumes> {
  const readVolume = (name: string): Promise<Volume> => context.kube.get(buildPersistentVolumePath(name));
  const toRecordedVolume = ({ metadata, spec }: Volume): RecordedVolume => ({
    name: metadata.name,
    reclaimPolicy: spec.persistentVolumeReclaimPolicy,
  });
  const name = buildSpareClaimName(context.plan, claim, 'restore');
  const filledClaim = await readClaim(context, name);
  const restoredVolume =
    filledClaim?.spec.volumeName === undefined ? undefined : await readVolume(filledClaim.spec.volumeName);
  if (restoredVolume === undefined || restoredVolume.spec.claimRef?.uid !== filledClaim?.metadata.uid)
    throw new RestoreFailure('restore-run.changed', `The claim ${name} has lost its volume.`);
  return {
    claim,
    restored: toRecordedVolume(restoredVolume),
    old: volume === undefined ? undefined : toRecordedVolume(await readVolume(volume)),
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
  const problem =
    placement.findUnschedulableReason(restoredLocations) ??
    placement.describeReducedSpread(oldLocations, restoredLocations);
  if (problem === undefined)
    return doneResult('The members can start on the new volumes, which are as spread as the old ones.');
  throw new RestoreFailure(
    'restore-run.wrong-zone',
    `The new volumes are in the wrong places: ${problem}. The storage class needs volumeBindingMode WaitForFirstConsumer, and space in each zone.`,
  );
};

/** Protects all volumes from deletion, and removes the pods that still mount the new ones. */
export const retainVolumes: Step = async (context) => {
  for (const { old: oldVolume, restored: restoredVolume } of context.status.volumes!) {
    for (const { name } of oldVolume === undefined ? [restoredVolume] : [oldVolume, restoredVolume])
      await setReclaimPolicy(context.kube, name, 'Retain');
  }
  const removalResult = await removeJobs(context);
  return removalResult.isDone
    ? doneResult('The old and the new volumes have the reclaim policy Retain.')
    : removalResult;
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
  const stopResult = await stopClients(context);
  if (!stopResult.isDone) return stopResult;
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
    const role = unused === 'old' ? 'before' : 'restore';
    const spareClaimNames: string[] = [];
    const results = await mapMembersConcurrently(context, async ({ claim, claimSpec }, volumes) => {
      const volume = volumes[unused];
      if (volume === undefined) return doneResult('');
      const name = buildSpareClaimName(plan, claim, role);
      spareClaimNames.push(name);
      return advanceVolumeBinding(context, volume.name, {
        metadata: { name, labels: buildSpareClaimLabels(plan, role) },
        spec: claimSpec,
      });
    });
    const result = firstUnfinishedOrDone(
      results,
      spareClaimNames.length === 0
        ? 'There were no old volumes.'
        : `The ${unused} data is kept in the claims ${spareClaimNames.join(', ')}.`,
    );
    if (result.isDone) await resetReclaimPolicies(context);
    return result;
  };
}

/** Records the volumes that are left without a claim, because nothing else would ever delete them. */
export const recordReleasedVolumes: Step = async ({ kube, namespace, status }) => {
  const releasedVolumes: string[] = [];
  for (const name of listRecordedVolumeNames(status)) {
    const volume = await kube.find<Volume>(buildPersistentVolumePath(name));
    if (volume?.spec.claimRef?.namespace === namespace && volume.status?.phase !== 'Bound')
      releasedVolumes.push(name);
  }
  return doneResult('', { releasedVolumes: releasedVolumes.length === 0 ? undefined : releasedVolumes });
};

/** For a restore that ends before the swap: deletes the new claims, which etcd has never used. */
export const discardNewVolumes: Step = async (context) => {
  const { kube, namespace, plan } = context;
  await resetReclaimPolicies(context);
  for (const { claim } of plan.destination.volumes!.members) {
    const filledClaim = await readClaim(context, buildSpareClaimName(plan, claim, 'restore'));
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
  { claim, claimLabels, claimAnnotations, claimSpec }: MemberPlan,
  annotations = {},
): ClaimManifest {
  return {
    metadata: { name: claim, labels: claimLabels, annotations: { ...claimAnnotations, ...annotations } },
    spec: claimSpec,
  };
}

function readClaim({ kube, namespace }: StepContext, name: string): Promise<Claim | undefined> {
  return kube.find(buildObjectPath('PersistentVolumeClaim', namespace, name));
}
