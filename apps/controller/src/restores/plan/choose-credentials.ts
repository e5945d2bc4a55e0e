import { type RestoreRun } from '../../resources/restore-run.ts';

type Credentials = Pick<RestoreRun['spec']['into'], 'tls' | 'auth'>;

/** If a RestoreRun has `into.tls` or `into.auth`, they replace both defaults, so that two identities are never mixed. */
export function chooseCredentials(into: Credentials, defaults: object = {}): Credentials {
  const { tls, auth } = (into.tls ?? into.auth) === undefined ? (defaults as Credentials) : into;
  return { tls, auth };
}
