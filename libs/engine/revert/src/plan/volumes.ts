/* The checks that keep a revert from erasing a volume. */
import { getStringAtPath, type JsonObject, toJson } from '@etcd-kloset/kubernetes';
import { mapConcurrently } from '@etcd-kloset/timing';
import {
  buildPath,
  buildVolumePath,
  findObject,
  type KubeApi,
  listAncestorUids,
  listObjects,
  MANAGER,
  REQUESTS_AT_ONCE,
} from '../cluster/kube-api.ts';
import { managesField } from '../objects/field-managers.ts';
import {
  formatClaimRef,
  getMetadata,
  isCustomResource,
  isKind,
  isTerminating,
} from '../objects/object-fields.ts';
import { hasStatus } from '../revert-error.ts';
import { adviseOnTerminating } from './deletion-obstacles.ts';
import { isWrite, mayDelete, skipStep, type Step } from './plan-step.ts';

export interface VolumePlan {
  readonly steps: readonly Step[];
  /** The volumes that get the reclaim policy Retain before the first other write. */
  readonly volumesToRetain: readonly {
    readonly name: string;
    readonly policy: string;
    readonly volume: JsonObject;
  }[];
  /** The volumes that an earlier run has retained, and whose claims this run finds terminating or restores. */
  readonly volumesRetainedEarlier: readonly string[];
  /** The keys of the restored claims whose volume no longer exists. */
  readonly claimsWithoutVolume: ReadonlySet<string>;
}

/** Kubernetes cannot bind a claim to another volume, and a revert never deletes one. */
export const REPLACE_VOLUME_ADVICE =
  'delete the claim, its pods and its PersistentVolume, and run this command again with --recreate volumes.';

function isReservedFor(volume: JsonObject, claim: JsonObject): boolean {
  return formatClaimRef(volume) === `${getMetadata(claim, 'namespace')}/${getMetadata(claim, 'name')}`;
}

export function getReclaimPolicy(volume: JsonObject | undefined): string {
  return getStringAtPath(volume, 'spec', 'persistentVolumeReclaimPolicy');
}

export function describeDeletedVolume(name: string, isReplaced = false): string {
  const advice = isReplaced
    ? 'It gets an empty one.'
    : `Check that the storage still exists. If it does not, ${REPLACE_VOLUME_ADVICE}`;
  return `Its volume ${name} was deleted, and a backup of etcd does not have its contents. ${advice}`;
}

export function describeTakenVolume(volume: JsonObject): string {
  const name = getMetadata(volume, 'name');
  return `The volume ${name} has the old data, but now belongs to the claim ${formatClaimRef(volume)}, which may have changed that data. To reclaim it, set its reclaim policy to Retain, have that claim deleted, run kubectl patch pv ${name} -p '{"spec":{"claimRef":null}}', and run this command again at once.`;
}

export function getVolumeName(claim: JsonObject | undefined): string {
  return isKind(claim, 'PersistentVolumeClaim') ? getStringAtPath(claim, 'spec', 'volumeName') : '';
}

/**
 * Any write may replace the pod that keeps a terminating claim alive, so the volumes of all such claims in the affected
 * namespaces are retained. If the user may not read them, the objects that can affect a claim are left alone.
 */
export async function planVolumes(api: KubeApi, steps: readonly Step[]): Promise<VolumePlan> {
  const volumesToRetain = new Map<string, VolumePlan['volumesToRetain'][number]>();
  const volumesRetainedEarlier = new Set<string>();
  const retain = (volume: JsonObject): void => {
    const [name, policy] = [getMetadata(volume, 'name'), getReclaimPolicy(volume)];
    if (policy !== 'Retain') volumesToRetain.set(name, { name, policy, volume });
    else if (managesField(volume, MANAGER, ['spec', 'persistentVolumeReclaimPolicy']))
      volumesRetainedEarlier.add(name);
  };
  const claimsWithoutVolume = new Set<string>();
  const replacements = new Map<Step, Step>();
  const inspectClaim = async (claim: JsonObject, step?: Step): Promise<void> => {
    const volumeName = getVolumeName(claim);
    if (volumeName === '') return;
    const volume = await findObject(api, buildVolumePath(volumeName));
    if (volume !== undefined && isReservedFor(volume, claim)) retain(volume);
    if (step?.action !== 'create') return;
    if (volume === undefined) claimsWithoutVolume.add(step.change.key);
    else if (isTerminating(volume))
      replacements.set(step, skipStep(step, adviseOnTerminating(`Its volume ${volumeName}`, volume)));
    else if (!isReservedFor(volume, claim) && formatClaimRef(volume) !== '')
      replacements.set(step, skipStep(step, describeTakenVolume(volume)));
  };
  const inspectNamespace = async ([namespace, ofNamespace]: [string | undefined, Step[]]): Promise<void> => {
    const deletions = ofNamespace.filter(mayDelete);
    if (namespace === undefined && deletions.length === 0) return;
    try {
      const claims = (
        await listObjects(api, buildPath('v1', { resource: 'persistentvolumeclaims', namespace }))
      ).map((claim) => ({ ...claim, apiVersion: 'v1', kind: 'PersistentVolumeClaim' }));
      for (const claim of claims.filter(isTerminating)) await inspectClaim(claim);
      const ownerUids = deletions.length === 0 ? new Set<string>() : await listAncestorUids(api, claims);
      for (const step of deletions.filter(({ live }) => ownerUids.has(getMetadata(live, 'uid'))))
        replacements.set(
          step,
          step.action === 'delete'
            ? skipStep(step, 'Deleting it would delete a volume claim, so delete it yourself.')
            : { ...step, mayRecreate: false },
        );
    } catch (error) {
      if (!hasStatus(error, 403)) throw error;
      for (const step of ofNamespace.filter(isWrite).filter(canAffectClaim))
        replacements.set(
          step,
          skipStep(step, `The volumes of its namespace cannot be checked: ${error.message}`),
        );
    }
    for (const step of ofNamespace.filter(({ action }) => action === 'create' || action === 'finish'))
      await inspectClaim(step.change.before!, step).catch((error: unknown) => {
        if (!hasStatus(error, 403)) throw error;
        replacements.set(step, skipStep(step, `Its volume cannot be checked: ${error.message}`));
      });
  };
  const activeSteps = steps.filter((step) => isWrite(step) || isTerminating(step.live));
  for (const { live } of activeSteps)
    if (isKind(live, 'PersistentVolume') && isTerminating(live)) retain(live!);
  await mapConcurrently(
    Map.groupBy(activeSteps, ({ change }) => change.place.namespace),
    REQUESTS_AT_ONCE,
    inspectNamespace,
  );
  return {
    steps: steps.map((step) => replacements.get(step) ?? step),
    volumesToRetain: [...volumesToRetain.values()],
    volumesRetainedEarlier: [...volumesRetainedEarlier],
    claimsWithoutVolume,
  };
}

/** A deleted object may own a claim, and the operator of a custom resource may replace pods that use one. */
function canAffectClaim(step: Step): boolean {
  const { place, before } = step.change;
  const namesClaim = (object: JsonObject | undefined): boolean =>
    object !== undefined && /"(persistentVolumeClaim|volumeClaimTemplates?)"/i.test(toJson(object));
  return mayDelete(step) || isCustomResource(place) || [before, step.live].some(namesClaim);
}
