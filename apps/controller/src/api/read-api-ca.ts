import { type ControllerConfig, readSecretSync } from '@etcd-kloset/platform';
import { buildApiCaCertificates } from '@etcd-kloset/platform/api-certificates';

/**
 * Returns the CA certificates for `controller.apiPublicKeyFile`, if that is set. It reads the file on every call, so a
 * new key needs no restart.
 *
 * @throws PlatformError `secret.unreadable`, `definitions.bad-key`
 */
export async function readApiCa({
  apiPublicKeyFile,
}: Pick<ControllerConfig, 'apiPublicKeyFile'>): Promise<string | undefined> {
  return apiPublicKeyFile === undefined
    ? undefined
    : buildApiCaCertificates(readSecretSync(apiPublicKeyFile, 'controller.apiPublicKeyFile'));
}
