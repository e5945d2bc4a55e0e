/* Compares the binding of each claim and volume with the one before the incident, in both directions. */
import { type JsonObject } from '@etcd-kloset/kubernetes';
import { mapConcurrently } from '@etcd-kloset/timing';
import {
  buildClaimPath,
  buildVolumePath,
  findObject,
  type KubeApi,
  REQUESTS_AT_ONCE,
} from '../cluster/kube-api.ts';
import { formatClaimRef, isKind, isTerminating } from '../objects/object-fields.ts';
import { hasStatus } from '../revert-error.ts';
import {
  findHolderFromIncident,
  isBoundTo,
  judgeBinding,
  type LiveObjects,
  type Pair,
  type Verdict,
} from './judge-binding.ts';
import { type Step, type StepOptions } from './plan-step.ts';
import { getVolumeName } from './volumes.ts';

/**
 * Gives a step the binding that it must establish, or a problem if only a person can do that.
 *
 * @returns also the volumes that must be retained first
 */
export async function planBindings(
  api: KubeApi,
  steps: readonly Step[],
  options: StepOptions,
): Promise<{ steps: Step[]; releasedVolumes: JsonObject[] }> {
  const replacements = new Map<Step, Step>();
  const releasedVolumes: JsonObject[] = [];
  await mapConcurrently(listPairs(steps), REQUESTS_AT_ONCE, async (pair) => {
    const step = (pair.claimStep ?? pair.volumeStep)!;
    // Such a step already says why its object does not return.
    if (isTerminating(step.live) || (step.live === undefined && step.action !== 'create')) return;
    const { binding, problems, releasedVolume } = await readLiveObjects(api, pair, options).then(
      (live) => judgeBinding(pair, live, options),
      (error: unknown): Verdict => {
        if (!hasStatus(error, 403)) throw error;
        return { problems: [`Its binding cannot be checked: ${error.message}`] };
      },
    );
    if (releasedVolume !== undefined) releasedVolumes.push(releasedVolume);
    replacements.set(step, {
      ...step,
      binding,
      action: binding !== undefined && step.action === 'none' ? 'bind' : step.action,
      problems: [...step.problems, ...problems],
    });
  });
  return { steps: steps.map((step) => replacements.get(step) ?? step), releasedVolumes };
}

function listPairs(steps: readonly Step[]): Pair[] {
  const sides = steps.flatMap((step) => {
    const { before, place } = step.change;
    const isVolume = isKind(before, 'PersistentVolume');
    const [claim, volume] = isVolume
      ? [formatClaimRef(before), place.name!]
      : [`${place.namespace ?? ''}/${place.name!}`, getVolumeName(before)];
    return claim === '' || volume === '' ? [] : { claim, volume, step, isVolume };
  });
  return Array.from(Map.groupBy(sides, ({ claim, volume }) => `${claim} ${volume}`).values(), (ofPair) => ({
    claim: ofPair[0]!.claim,
    volume: ofPair[0]!.volume,
    claimStep: ofPair.find(({ isVolume }) => !isVolume)?.step,
    volumeStep: ofPair.find(({ isVolume }) => isVolume)?.step,
  }));
}

async function readLiveObjects(api: KubeApi, pair: Pair, { recreate }: StepOptions): Promise<LiveObjects> {
  const { claimStep, volumeStep } = pair;
  const claim = claimStep === undefined ? await findObject(api, buildClaimPath(pair.claim)) : claimStep.live;
  // A step also has no live object if that could not be read, which must not count as a deleted volume.
  if (volumeStep?.live !== undefined || volumeStep?.action === 'create') {
    const holder = findHolderFromIncident(pair);
    const holderClaim = holder === undefined ? undefined : await findObject(api, buildClaimPath(holder));
    return { claim, volume: volumeStep.live, holderClaim };
  }
  // Only an administrator may read a volume, and the phase of a bound claim shows enough about its binding.
  const isBound = isBoundTo(claim, pair.volume);
  if (isBound && volumeStep === undefined && !recreate.includes('volumes'))
    return { claim, volume: 'unknown' };
  try {
    return { claim, volume: await findObject(api, buildVolumePath(pair.volume)) };
  } catch (error) {
    if (isBound && hasStatus(error, 403)) return { claim, volume: 'unknown' };
    throw error;
  }
}
