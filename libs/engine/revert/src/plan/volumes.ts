/* The checks that keep a revert from erasing a volume. */
import { getStringAtPath, type JsonObject, toJson } from '@etcd-kloset/kubernetes';
import { mapConcurrently } from '@etcd-kloset/timing';
import {
  buildPath,
  buildVolumePath,
  createOwnerFinder,
  findObject,
  type KubeApi,
  listObjects,
  MANAGER,
  REQUESTS_AT_ONCE,
} from '../cluster/kube-api.ts';
import { managesField } from '../objects/field-managers.ts';
import { getList, getMetadata, isKind, isTerminating } from '../objects/object-fields.ts';
import { hasStatus } from '../revert-error.ts';
import { isWrite, skipStep, type Step } from './plan-step.ts';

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

export function isReservedFor(volume: JsonObject, claim: JsonObject): boolean {
  return ['namespace', 'name'].every(
    (field) => getStringAtPath(volume, 'spec', 'claimRef', field) === getMetadata(claim, field),
  );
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
    const [name, policy] = [
      getMetadata(volume, 'name'),
      getStringAtPath(volume, 'spec', 'persistentVolumeReclaimPolicy'),
    ];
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
      replacements.set(
        step,
        skipStep(step, `Its volume ${volumeName} is terminating. Run this command again when it is gone.`),
      );
    else if (!isReservedFor(volume, claim) && getStringAtPath(volume, 'spec', 'claimRef', 'name') !== '')
      replacements.set(step, skipStep(step, `Its volume ${volumeName} now belongs to another claim.`));
  };
  const inspectNamespace = async ([namespace, ofNamespace]: [string | undefined, Step[]]): Promise<void> => {
    const deletions = ofNamespace.filter(mayDelete);
    if (namespace === undefined && deletions.length === 0) return;
    try {
      const claims = (
        await listObjects(api, buildPath('v1', { resource: 'persistentvolumeclaims', namespace }))
      ).map((claim) => ({ ...claim, apiVersion: 'v1', kind: 'PersistentVolumeClaim' }));
      for (const claim of claims.filter(isTerminating)) await inspectClaim(claim);
      const ownerUids = deletions.length === 0 ? new Set<string>() : await listOwnerUids(api, claims);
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

function mayDelete({ action, mayRecreate }: Step): boolean {
  return action === 'delete' || (action === 'update' && mayRecreate);
}

/** A deleted object may own a claim, and the operator of a custom resource may replace pods that use one. */
function canAffectClaim(step: Step): boolean {
  const { place, before } = step.change;
  const isCustomResource = place.group?.includes('.') === true && !place.group.endsWith('.k8s.io');
  const namesClaim = (object: JsonObject | undefined): boolean =>
    object !== undefined && /"(persistentVolumeClaim|volumeClaimTemplates?)"/i.test(toJson(object));
  return mayDelete(step) || isCustomResource || [before, step.live].some(namesClaim);
}

/** Explains why `--recreate volumes` cannot help a claim that an earlier run has restored with its deleted volume. */
export async function reportClaimsWithOldVolume(api: KubeApi, steps: readonly Step[]): Promise<Step[]> {
  const deletedVolumes = new Set(
    steps.flatMap(({ change }) =>
      change.type === 'deleted' && isKind(change.before, 'PersistentVolume') ? change.place.name! : [],
    ),
  );
  const isDeleted = async (name: string): Promise<boolean> => {
    try {
      return deletedVolumes.has(name) || (await findObject(api, buildVolumePath(name))) === undefined;
    } catch (error) {
      if (hasStatus(error, 403)) return false;
      throw error;
    }
  };
  return mapConcurrently(steps, REQUESTS_AT_ONCE, async (step) => {
    const { change, live, problems } = step;
    const name = getVolumeName(live);
    const hasOldVolume = name !== '' && name === getVolumeName(change.before) && !isTerminating(live);
    if (change.type !== 'deleted' || !hasOldVolume || !(await isDeleted(name))) return step;
    const problem = `It is already restored with its old volume ${name}. To get an empty one, ${REPLACE_VOLUME_ADVICE}`;
    return { ...step, problems: [...problems, problem] };
  });
}

/** The UIDs of the direct and indirect owners, whose deletion the garbage collector would pass on to these objects. */
async function listOwnerUids(api: KubeApi, objects: readonly JsonObject[]): Promise<Set<string>> {
  const findOwner = createOwnerFinder(api);
  const uids = new Set<string>();
  const dependents = [...objects];
  for (const dependent of dependents) {
    for (const reference of getList(dependent, 'metadata', 'ownerReferences')) {
      if (uids.has(getStringAtPath(reference, 'uid'))) continue;
      uids.add(getStringAtPath(reference, 'uid'));
      const owner = await findOwner(reference, dependent);
      if (owner !== undefined) dependents.push(owner);
    }
  }
  return uids;
}
