import { isKlosetError } from './kloset-error.ts';

/** Whether data could not be read only because it belongs to a later key epoch than the key in use. */
export function needsNewerKey(error: unknown): boolean {
  return isKlosetError(error) && error.context['needsNewerKey'] === true;
}
