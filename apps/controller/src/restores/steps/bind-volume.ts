/*
 * Moves PersistentVolumes between claims of one namespace.
 *
 * Invariants:
 * - A claim is deleted only after its volume has the reclaim policy Retain, so no data is ever deleted here.
 * - A volume always refers to a claim by its UID. A reference by name alone would outlast the namespace, and give the volume to
 *   the next namespace of that name.
 */
import { hasKubeStatus } from '../../errors.ts';
import { type KubeRequests } from '../../kube/kube-client.ts';
import {
  type Claim,
  type ClaimSpec,
  buildObjectPath,
  type Volume,
  buildPersistentVolumePath,
} from '../../kube/workloads.ts';
import { GROUP } from '../../resources/api-group.ts';
import { RestoreFailure } from '../../restore-failure.ts';
import { doneResult, type StepContext, type StepResult, waitingResult } from './step.ts';

/** Changing this annotation makes Kubernetes look at a pending claim at once, instead of within 15 seconds. */
export const VOLUME_VERSION = `${GROUP}/volume-version`;

export interface ClaimManifest {
  readonly metadata: Pick<Claim['metadata'], 'name' | 'labels' | 'annotations'>;
  readonly spec: ClaimSpec;
}

/** Makes the next change towards binding the volume to a claim with this manifest, whichever claims and volumes are bound now. */
export async function advanceVolumeBinding(
  { kube, namespace, status }: StepContext,
  volumeName: string,
  manifest: ClaimManifest,
): Promise<StepResult> {
  const { name: targetClaimName } = manifest.metadata;
  const volume = await kube.get<Volume>(buildPersistentVolumePath(volumeName));
  const { claimRef, storageClassName = '' } = volume.spec;
  if (claimRef !== undefined && claimRef.namespace !== namespace)
    throw new RestoreFailure(
      'restore-run.changed',
      `The volume ${volumeName} now belongs to the namespace ${claimRef.namespace}.`,
    );
  const readClaim = (claim: string): Promise<Claim | undefined> =>
    kube.find(buildObjectPath('PersistentVolumeClaim', namespace, claim));
  const existingTargetClaim = await readClaim(targetClaimName);
  const otherReferencedClaim =
    claimRef === undefined || claimRef.name === targetClaimName ? undefined : await readClaim(claimRef.name);
  const isBoundToVolume =
    existingTargetClaim?.spec.volumeName === volumeName &&
    existingTargetClaim.metadata.deletionTimestamp === undefined;
  const blockingClaims = [
    isBoundToVolume ? undefined : existingTargetClaim,
    otherReferencedClaim?.spec.volumeName === volumeName ? otherReferencedClaim : undefined,
  ].filter((each) => each !== undefined);
  const claimWithUnrecordedVolume = blockingClaims.find(
    ({ spec }) => spec.volumeName !== undefined && !listRecordedVolumeNames(status).includes(spec.volumeName),
  );
  if (claimWithUnrecordedVolume !== undefined) {
    const unplannedVolumeNames = [...(status.strayVolumes ?? []), claimWithUnrecordedVolume.spec.volumeName!];
    return waitingResult(
      `The claim ${claimWithUnrecordedVolume.metadata.name} has another volume than planned.`,
      {
        strayVolumes: unplannedVolumeNames,
      },
    );
  }
  for (const blockingClaim of blockingClaims) await deleteClaimAndRetainVolume(kube, blockingClaim);
  if (blockingClaims[0] !== undefined)
    return waitingResult(`Waiting until the claim ${blockingClaims[0].metadata.name} is deleted.`);

  const claimsPath = buildObjectPath('PersistentVolumeClaim', namespace);
  const spec = { ...manifest.spec, selector: undefined, storageClassName, volumeName };
  const { metadata, status: claimStatus } =
    existingTargetClaim ?? (await kube.create<Claim>(claimsPath, { ...manifest, spec }));
  const { resourceVersion } = volume.metadata;
  if (claimRef?.uid !== metadata.uid) {
    await kube
      .patch(buildPersistentVolumePath(volumeName), {
        metadata: { resourceVersion },
        spec: { claimRef: { namespace, name: targetClaimName, uid: metadata.uid, resourceVersion: null } },
      })
      .catch((error: unknown) => {
        if (!hasKubeStatus(error, 409)) throw error;
      });
  } else if (claimStatus?.phase === 'Bound') {
    if (volume.status?.phase === 'Bound') return doneResult('');
  } else if (metadata.annotations?.[VOLUME_VERSION] !== resourceVersion) {
    await kube.patch(`${claimsPath}/${targetClaimName}`, {
      metadata: { annotations: { [VOLUME_VERSION]: resourceVersion } },
    });
  }
  return waitingResult(`Binding the volume ${volumeName} to the claim ${targetClaimName}.`);
}

/** Lists every volume that the run has seen. */
export function listRecordedVolumeNames({
  volumes = [],
  strayVolumes = [],
}: StepContext['status']): string[] {
  return [
    ...volumes.flatMap(({ old, restored }) => [old?.name ?? [], restored.name].flat()),
    ...strayVolumes,
  ];
}

/** Deletes a claim and keeps its volume. */
export async function deleteClaimAndRetainVolume(
  kube: KubeRequests,
  { metadata, spec }: Claim,
): Promise<void> {
  if (metadata.deletionTimestamp !== undefined) return;
  const volume =
    spec.volumeName === undefined
      ? undefined
      : await kube.find<Volume>(buildPersistentVolumePath(spec.volumeName));
  if (volume !== undefined && volume.spec.claimRef?.uid === metadata.uid)
    await setReclaimPolicy(kube, volume.metadata.name, 'Retain');
  // The precondition fails if the claim was bound or replaced in the meantime.
  const preconditions = { uid: metadata.uid, resourceVersion: metadata.resourceVersion };
  await kube.removeIfPresent(buildObjectPath('PersistentVolumeClaim', metadata.namespace!, metadata.name), {
    preconditions,
  });
}

export async function setReclaimPolicy(
  kube: KubeRequests,
  volumeName: string,
  policy: string,
): Promise<void> {
  const { spec } = await kube.get<Volume>(buildPersistentVolumePath(volumeName));
  if (spec.persistentVolumeReclaimPolicy !== policy)
    await kube.patch(buildPersistentVolumePath(volumeName), {
      spec: { persistentVolumeReclaimPolicy: policy },
    });
}
