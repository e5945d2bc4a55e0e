/*
 * Moves PersistentVolumes between claims of one namespace.
 *
 * Invariant: a claim is deleted only after its volume has the reclaim policy Retain, so no data is ever deleted here.
 */
import { type KubeRequests } from '../../kube/kube-client.ts';
import { type Claim, type ClaimSpec, objectPath, type Volume, volumePath } from '../../kube/workloads.ts';
import { RestoreFailure } from '../../restore-failure.ts';
import { done, type StepResult, waiting } from './step.ts';

export interface ClaimManifest {
  readonly metadata: Pick<Claim['metadata'], 'name' | 'labels' | 'annotations'>;
  readonly spec: ClaimSpec;
}

/** Makes the next change towards binding the volume to a claim with this manifest, whichever claims and volumes are bound now. */
export async function bindVolume(
  kube: KubeRequests,
  namespace: string,
  volumeName: string,
  wanted: ClaimManifest,
): Promise<StepResult> {
  const { name } = wanted.metadata;
  const volume = await kube.get<Volume>(volumePath(volumeName));
  const { claimRef, storageClassName = '' } = volume.spec;
  if (claimRef !== undefined && claimRef.namespace !== namespace)
    throw new RestoreFailure(
      'restore-run.changed',
      `The volume ${volumeName} now belongs to the namespace ${claimRef.namespace}.`,
    );
  const readClaim = (claim: string): Promise<Claim | undefined> =>
    kube.find(objectPath('PersistentVolumeClaim', namespace, claim));
  const claim = await readClaim(name);
  const holder =
    claimRef === undefined || claimRef.name === name ? undefined : await readClaim(claimRef.name);
  const isRight = claim?.spec.volumeName === volumeName && claim.metadata.deletionTimestamp === undefined;
  const blocking = [
    isRight ? undefined : claim,
    holder?.spec.volumeName === volumeName ? holder : undefined,
  ].filter((each) => each !== undefined);
  for (const each of blocking) await releaseClaim(kube, each);
  if (blocking[0] !== undefined)
    return waiting(`Waiting until the claim ${blocking[0].metadata.name} is deleted.`);

  const pending = waiting(`Binding the volume ${volumeName} to the claim ${name}.`);
  if (claimRef?.name !== name || (claimRef.uid !== undefined && claimRef.uid !== claim?.metadata.uid)) {
    await reserveVolume(kube, namespace, volumeName, name);
    return pending;
  }
  if (claim === undefined) {
    const spec = { ...wanted.spec, selector: undefined, storageClassName, volumeName };
    await kube.create(objectPath('PersistentVolumeClaim', namespace), { ...wanted, spec });
  }
  return claim?.status?.phase === 'Bound' && volume.status?.phase === 'Bound' ? done('') : pending;
}

/** A reference without a UID reserves the volume for the next claim of that name. */
export async function reserveVolume(
  kube: KubeRequests,
  namespace: string,
  volumeName: string,
  name: string,
): Promise<void> {
  await kube.patch(volumePath(volumeName), {
    spec: { claimRef: { namespace, name, uid: null, resourceVersion: null } },
  });
}

/** Deletes a claim and keeps its volume. */
export async function releaseClaim(kube: KubeRequests, { metadata, spec }: Claim): Promise<void> {
  if (metadata.deletionTimestamp !== undefined) return;
  const volume =
    spec.volumeName === undefined ? undefined : await kube.find<Volume>(volumePath(spec.volumeName));
  if (volume !== undefined && volume.spec.claimRef?.uid === metadata.uid)
    await setReclaimPolicy(kube, volume.metadata.name, 'Retain');
  // The precondition fails if the claim was bound or replaced in the meantime.
  const preconditions = { uid: metadata.uid, resourceVersion: metadata.resourceVersion };
  await kube.removeIfPresent(objectPath('PersistentVolumeClaim', metadata.namespace!, metadata.name), {
    preconditions,
  });
}

export async function setReclaimPolicy(
  kube: KubeRequests,
  volumeName: string,
  policy: string,
): Promise<void> {
  const { spec } = await kube.get<Volume>(volumePath(volumeName));
  if (spec.persistentVolumeReclaimPolicy !== policy)
    await kube.patch(volumePath(volumeName), { spec: { persistentVolumeReclaimPolicy: policy } });
}
