/*
 * Makes members that separate commands restore at different times end the same leases.
 *
 * Invariant: the cluster token and the restore point determine the data. etcd's members reject each other if their tokens differ, so
 * members with different leases never form a cluster.
 */
import { computeAgeSeconds, newClusterToken } from '@etcd-kloset/restore';
import { type LeaseChoices } from './plan-leases.ts';
import { type SelectedPoint } from './select-restore-point.ts';

const AGE_IN_TOKEN = /-age-(\d{1,10})s$/;

/** Returns the age of the restore point by which all members end leases, and a new token that records it if none was given. */
export function chooseTokenAndLeaseAge(
  { base, time }: Pick<SelectedPoint, 'base' | 'time'>,
  requestedToken: string | undefined,
): { readonly generatedToken?: string } & Pick<LeaseChoices, 'leaseAgeSeconds' | 'tokenWithAge'> {
  const ageSeconds = computeAgeSeconds(time ?? new Date(base.summary.time));
  const tokenWithAge = `${requestedToken ?? newClusterToken(base.summary.id)}-age-${ageSeconds}s`;
  if (requestedToken === undefined) return { generatedToken: tokenWithAge, leaseAgeSeconds: ageSeconds };
  const fixedAgeSeconds = readLeaseAgeFromToken(requestedToken);
  return fixedAgeSeconds === undefined
    ? { leaseAgeSeconds: ageSeconds, tokenWithAge }
    : { leaseAgeSeconds: fixedAgeSeconds };
}

export function readLeaseAgeFromToken(token: string | undefined): number | undefined {
  const digits = AGE_IN_TOKEN.exec(token ?? '')?.[1];
  return digits === undefined ? undefined : Number(digits);
}
