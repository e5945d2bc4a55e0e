import { type RestoreRun } from '../../resources/restore-run.ts';

type Credentials = Pick<RestoreRun['spec']['into'], 'tls' | 'auth'>;

/**
 * If a RestoreRun has `into.tls` or `into.auth`, neither the default `tls` nor the default `auth` is
 * used, so that two identities are never mixed.
 */
export function chooseCredentials(destination: Credentials, defaults: object = {}): Credentials {
  const { tls, auth } =
    (destination.tls ?? destination.auth) === undefined ? (defaults as Credentials) : destination;
  return { tls, auth };
}
