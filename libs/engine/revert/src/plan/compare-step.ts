import { isObject, type Json, type JsonObject, toManifest } from '@etcd-kloset/kubernetes';
import { applyFieldEdits } from '../objects/field-edits.ts';
import { type Step } from './plan-step.ts';

/**
 * Returns the manifests of an object as it is, and as a step leaves it. The values of environment variables are hidden,
 * because they often hold passwords. The caller must mask those of Secrets.
 */
export function compareStep({ change, live, action, edits }: Step): (JsonObject | undefined)[] {
  const intended =
    action === 'create' ? change.before : action === 'delete' ? undefined : applyFieldEdits(live!, edits);
  // Equal values get equal numbers, so that a diff still shows which variables change.
  const numbers = new Map<Json, number>();
  const hideEnvironment = (json: Json, isVariable = false): Json => {
    if (Array.isArray(json))
      return (json as readonly Json[]).map((item) => hideEnvironment(item, isVariable));
    if (!isObject(json)) return json;
    return Object.fromEntries(
      Object.entries(json).map(([name, value]) => {
        if (!isVariable || name !== 'value') return [name, hideEnvironment(value, name === 'env')];
        if (!numbers.has(value)) numbers.set(value, numbers.size + 1);
        return [name, `hidden value ${numbers.get(value)!}`];
      }),
    );
  };
  return [live, intended].map(
    (object) => object && (hideEnvironment(toManifest(object).manifest) as JsonObject),
  );
}
