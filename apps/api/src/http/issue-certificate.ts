import { type Configuration, readSecretSync } from '@etcd-kloset/platform';
import { issueApiCertificate } from '@etcd-kloset/platform/api-certificates';

/** @throws PlatformError `secret.unreadable`, `definitions.bad-key` */
export function issueCertificate({
  signingKeyFile,
  hostNames,
}: NonNullable<Configuration['api']['tls']>): ReturnType<typeof issueApiCertificate> {
  return issueApiCertificate(readSecretSync(signingKeyFile, 'api.tls.signingKeyFile'), hostNames);
}
