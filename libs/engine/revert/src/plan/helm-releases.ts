import { buildPath, type KubeApi, listObjects } from '../cluster/kube-api.ts';
import { findHelmRelease, getMetadata } from '../objects/object-fields.ts';
import { isWrite, skipStep, type Step } from './plan-step.ts';

/**
 * Helm treats the record with the highest number as the current one, so the records of a release are reverted together or
 * not at all. They are left alone if a record that was written since the incident began would remain.
 *
 * @param revisionBefore the last revision before the incident
 */
export async function keepHelmReleasesConsistent(
  api: KubeApi,
  steps: readonly Step[],
  revisionBefore: number,
): Promise<Step[]> {
  const findRelease = ({ change }: Step): string | undefined =>
    findHelmRelease(change.before ?? change.after);
  const recordSteps = steps.filter((step) => findRelease(step) !== undefined);
  const replacements = new Map<Step, Step>();
  for (const ofRelease of Map.groupBy(
    recordSteps,
    (step) => `${step.change.place.namespace!}/${findRelease(step)!}`,
  ).values()) {
    const openSteps = ofRelease.filter(({ action, problems }) => action !== 'none' || problems.length > 0);
    if (openSteps.length === 0) continue;
    const [{ change }] = ofRelease as [Step];
    const release = findRelease(ofRelease[0]!)!;
    const records = await listObjects(
      api,
      buildPath('v1', { ...change.place, name: undefined }),
      `owner=helm,name=${release}`,
    );
    const findStep = (name: string): Step | undefined =>
      ofRelease.find((step) => step.change.place.name === name);
    const remaining = records
      .filter((record) => Number(getMetadata(record, 'resourceVersion')) > revisionBefore)
      .map((record) => findStep(getMetadata(record, 'name')))
      .filter((step) => step === undefined || step.action === 'keep' || step.problems.length > 0);
    if (remaining.length === 0) continue;
    const problem = remaining.every((step) => step?.action === 'keep')
      ? `Helm still has the mistake's revision of the release ${release}. --delete-created removes it.`
      : `The release ${release} was deployed again after the mistake, so Helm's records stay.`;
    // No option removes a record from outside the incident, so the advice of the other steps would not help then.
    const blockedSteps = remaining.includes(undefined) ? openSteps : openSteps.filter(isWrite);
    for (const step of blockedSteps) replacements.set(step, skipStep(step, problem));
  }
  return steps.map((step) => replacements.get(step) ?? step);
}
