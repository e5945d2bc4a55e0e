/* Decides what happens to the binding of one claim and one volume. It sends no request. */
import { getStringAtPath, type JsonObject } from '@etcd-kloset/kubernetes';
import { formatClaimRef, getFields, getMetadata, isTerminating } from '../objects/object-fields.ts';
import { adviseOnTerminating } from './deletion-obstacles.ts';
import { type Binding, type Step, type StepOptions } from './plan-step.ts';
import {
  describeDeletedVolume,
  describeTakenVolume,
  getReclaimPolicy,
  getVolumeName,
  REPLACE_VOLUME_ADVICE,
} from './volumes.ts';

/** A claim and a volume that were bound before the incident, with their steps in the plan. At least one step exists. */
export interface Pair {
  readonly claim: string;
  readonly volume: string;
  readonly claimStep: Step | undefined;
  readonly volumeStep: Step | undefined;
}

/** The objects of a pair as the cluster has them now. An object that does not exist is undefined. */
export interface LiveObjects {
  readonly claim: JsonObject | undefined;
  /** It may be unknown only if the claim is bound to it. */
  readonly volume: JsonObject | undefined | 'unknown';
  /** The claim that {@link findHolderFromIncident} names. */
  readonly holderClaim?: JsonObject | undefined;
}

export interface Verdict {
  /** The binding that the revert writes. */
  readonly binding?: Binding;
  /** Sentences about what only a person can repair or check. */
  readonly problems: readonly string[];
  /** A released volume, which its provisioner could erase at any time. */
  readonly releasedVolume?: JsonObject | undefined;
}

const NOTHING_TO_DO: Verdict = { problems: [] };

export function judgeBinding(
  pair: Pair,
  { claim, volume, holderClaim }: LiveObjects,
  { recreate }: Pick<StepOptions, 'recreate'>,
): Verdict {
  if (volume === 'unknown') return NOTHING_TO_DO;
  const acceptsNewVolume = recreate.includes('volumes');
  const verdict = decideRepair(pair, { claim, volume, holderClaim }, acceptsNewVolume);
  // Kubernetes cannot give another volume to a claim that an earlier run has restored with its deleted one.
  const keepsDeletedVolume =
    pair.claimStep?.change.type === 'deleted' &&
    getVolumeName(claim) === pair.volume &&
    (volume === undefined || pair.volumeStep?.change.type === 'deleted');
  if (!acceptsNewVolume || !keepsDeletedVolume) return verdict;
  const problem = `It is already restored with its old volume ${pair.volume}. To get an empty one, ${REPLACE_VOLUME_ADVICE}`;
  return { ...verdict, problems: [problem, ...verdict.problems] };
}

/** The first case that applies decides. */
function decideRepair(
  pair: Pair,
  { claim, volume, holderClaim }: LiveObjects & { readonly volume: JsonObject | undefined },
  acceptsNewVolume: boolean,
): Verdict {
  const { claimStep, volumeStep } = pair;
  const oldVolume = volumeStep?.change.before;
  const namesVolume = getVolumeName(claim) === pair.volume;
  const [holder, holderUid] = [formatClaimRef(volume), getHolderUid(volume)];
  const binding = { claim: pair.claim, volume: pair.volume, holder };
  const isRestored = volume === undefined && volumeStep?.action === 'create';
  // A provisioner erases a volume only once its claim is gone.
  const mayBeErased =
    volumeStep?.change.type === 'deleted' &&
    getReclaimPolicy(oldVolume) !== 'Retain' &&
    getHolderUid(oldVolume) !== getMetadata(claim, 'uid');
  // The restored objects do not show whether the storage exists, so every later run repeats the doubt.
  const doubts = mayBeErased && !acceptsNewVolume ? [describeDeletedVolume(pair.volume)] : [];

  // The two are bound.
  if (volumeStep === undefined && isBoundTo(claim, pair.volume)) return NOTHING_TO_DO;
  if (namesVolume && holder === pair.claim && holderUid === getMetadata(claim, 'uid'))
    return { problems: doubts };

  // This run restores the claim, and `planVolumes` has checked that its volume is free.
  if (claimStep?.action === 'create')
    return volume !== undefined || (isRestored && !acceptsNewVolume)
      ? { binding, problems: [] }
      : NOTHING_TO_DO;

  // The volume is not free. A claim that only the incident made it name does not count, unless that claim may use it.
  if (isTerminating(volume)) return { problems: [adviseOnTerminating(`The volume ${pair.volume}`, volume!)] };
  const isStrayReference =
    holder === findHolderFromIncident(pair) &&
    (holderClaim === undefined || ![pair.volume, ''].includes(getVolumeName(holderClaim)));
  if (![pair.claim, ''].includes(holder) && !isStrayReference)
    return { problems: [describeTakenVolume(volume!)] };

  // The volume has no claim to be bound to, so it is only reserved.
  const releasedVolume = holderUid === '' || getPhase(volume) === 'Bound' ? undefined : volume;
  const reservation =
    holder === pair.claim || isRestored
      ? {}
      : { binding: { ...binding, isOnlyReserved: true }, releasedVolume };
  const wasBound = claimStep !== undefined || !['Available', 'Released'].includes(getPhase(oldVolume));
  if (!wasBound) return { ...reservation, problems: [] };
  if (claim === undefined || isTerminating(claim))
    return { ...reservation, problems: [describeDeletedClaim(pair)] };

  // The volume's data is gone.
  if ((volume === undefined && !isRestored) || (mayBeErased && !(namesVolume && volume !== undefined)))
    return acceptsNewVolume ? NOTHING_TO_DO : { problems: [describeErasedVolume(pair)] };

  // Both exist. The revert binds them, unless the claim has another volume or may not fit this one.
  if (
    namesVolume ||
    (getVolumeName(claim) === '' && canBind(claim, (volume ?? oldVolume)!, claimStep?.change.before))
  )
    return { binding, releasedVolume, problems: doubts };
  return { ...reservation, releasedVolume, problems: [describeOtherVolume(pair, claim)] };
}

export function isBoundTo(claim: JsonObject | undefined, volumeName: string): boolean {
  return getVolumeName(claim) === volumeName && getPhase(claim) === 'Bound';
}

/** Returns the other claim at which the incident itself has pointed the volume, if the volume still names it. */
export function findHolderFromIncident({ claim, volumeStep }: Pair): string | undefined {
  const holder = formatClaimRef(volumeStep?.live);
  return ![claim, ''].includes(holder) && holder === formatClaimRef(volumeStep?.change.after)
    ? holder
    : undefined;
}

function getPhase(object: JsonObject | undefined): string {
  return getStringAtPath(object, 'status', 'phase');
}

function getHolderUid(volume: JsonObject | undefined): string {
  return getStringAtPath(volume, 'spec', 'claimRef', 'uid');
}

/** A claim can never name another volume, so it gets one only if Kubernetes will certainly accept the two. */
function canBind(claim: JsonObject, volume: JsonObject, oldClaim: JsonObject | undefined): boolean {
  const [request, offer] = [getFields(claim, 'spec'), getFields(volume, 'spec')];
  const modes = (offer['accessModes'] ?? []) as readonly string[];
  return (
    (request['storageClassName'] ?? '') === (offer['storageClassName'] ?? '') &&
    request['volumeMode'] === offer['volumeMode'] &&
    ((request['accessModes'] ?? []) as readonly string[]).every((mode) => modes.includes(mode)) &&
    [getStringAtPath(offer, 'capacity', 'storage'), getRequestedSize(oldClaim)].includes(
      getRequestedSize(claim),
    )
  );
}

function getRequestedSize(claim: JsonObject | undefined): string {
  return getStringAtPath(claim, 'spec', 'resources', 'requests', 'storage');
}

function describeDeletedClaim({ claim }: Pair): string {
  return `Its claim ${claim} was deleted. Revert that deletion too, which the list of changes has.`;
}

function describeErasedVolume({ claim, volume }: Pair): string {
  return `The volume ${volume} of the claim ${claim} was deleted, and a backup of etcd does not have its contents. Restore the data from a backup of the volume. --recreate volumes accepts a new volume.`;
}

function describeOtherVolume({ claim: name, volume, claimStep }: Pair, claim: JsonObject): string {
  const current = getVolumeName(claim);
  const steps = [
    'scale the workloads that use the claim to zero',
    ...(current === ''
      ? []
      : [
          `keep the newer data with kubectl patch pv ${current} -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'`,
        ]),
    'delete the claim',
    claimStep?.change.type === 'deleted'
      ? 'run this command again'
      : "revert the claim's earlier deletion, which the list of changes has",
    'scale the workloads up',
  ];
  return `The claim ${name} ${current === '' ? 'is not bound' : `is bound to the volume ${current}`}, but its old data is on the volume ${volume}. To return to that volume: ${steps.map((step, index) => `(${index + 1}) ${step}`).join('; ')}.`;
}
