import { type RestorePlanView } from '../api/kloset-api.ts';
import { RestoreFailure } from '../restore-failure.ts';
import { type RestoreRun } from '../resources/restore-run.ts';

const CHOICES = { Current: 'current', Snapshot: 'snapshot', None: 'none' } as const;

export const TURN_OFF_ADVICE = 'To restore without authentication, set into.users to None.';

/** Returns `into.users` as the API and the Jobs name it. */
export function getUsersMode({ spec }: RestoreRun): (typeof CHOICES)[keyof typeof CHOICES] {
  return CHOICES[spec.into.users ?? 'Current'];
}

/** @throws RestoreFailure if the API refuses the run's choice of users, or is too old to compare them */
export function requireUsersModeAccepted({
  authentication,
}: RestorePlanView): NonNullable<RestorePlanView['authentication']> {
  if (authentication !== undefined && authentication.refusal === undefined) return authentication;
  throw new RestoreFailure(
    'restore-run.authentication',
    authentication === undefined
      ? 'The API did not compare the users. Upgrade it to the version of the controller.'
      : `${authentication.refusal!} Omit into.users to keep the current users. ${TURN_OFF_ADVICE}`,
  );
}
