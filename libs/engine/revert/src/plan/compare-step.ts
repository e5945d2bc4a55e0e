import { hideSecrets, type JsonObject, toManifest } from '@etcd-kloset/kubernetes';
import { applyFieldEdits } from '../objects/field-edits.ts';
import { type Step } from './plan-step.ts';

/** Returns the manifests of an object as it is, and as a step leaves it, without their secret values. */
export function compareStep({ change, live, action, edits }: Step): (JsonObject | undefined)[] {
  const intended =
    action === 'create' ? change.before : action === 'delete' ? undefined : applyFieldEdits(live!, edits);
  return hideSecrets([live, intended].map((object) => object && toManifest(object).manifest));
}
