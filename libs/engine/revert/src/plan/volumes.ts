/* The checks that keep a revert from erasing a volume. */
import { getStringAtPath, type JsonObject } from '@etcd-kloset/kubernetes';
import { mapConcurrently } from '@etcd-kloset/timing';
import {
  buildPath,
  buildVolumePath,
  createOwnerFinder,
  findObject,
  type KubeApi,
  listObjects,
  REQUESTS_AT_ONCE,
} from '../cluster/kube-api.ts';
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
  /** The keys of the restored claims whose volume no longer exists. */
  readonly claimsWithoutVolume: ReadonlySet<string>;
}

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
 * namespaces are retained. If the user may not read them, the namespace is left alone.
 */
export async function planVolumes(api: KubeApi, steps: readonly Step[]): Promise<VolumePlan> {
  const volumesToRetain = new Map<string, VolumePlan['volumesToRetain'][number]>();
  const retain = (volume: JsonObject): void => {
    const [name, policy] = [
      getMetadata(volume, 'name'),
      getStringAtPath(volume, 'spec', 'persistentVolumeReclaimPolicy'),
    ];
    if (policy !== 'Retain') volumesToRetain.set(name, { name, policy, volume });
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
    const deletions = ofNamespace.filter(({ action }) => action === 'delete');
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
          skipStep(step, 'Deleting it would delete a volume claim, so delete it yourself.'),
        );
    } catch (error) {
      if (!hasStatus(error, 403)) throw error;
      for (const step of ofNamespace.filter(isWrite))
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
    claimsWithoutVolume,
  };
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
