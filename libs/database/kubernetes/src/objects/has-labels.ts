import { getAtPath, type JsonObject } from '../json.ts';

/** Whether an object has all of these labels. Several values for one key are alternatives. */
export function hasLabels(
  object: JsonObject,
  labels: readonly (readonly [key: string, value: string])[],
): boolean {
  return labels.every(([key]) =>
    labels.some(([each, value]) => each === key && getAtPath(object, 'metadata', 'labels', key) === value),
  );
}
