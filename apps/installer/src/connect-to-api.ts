import { createClient, type KlosetClient } from '@etcd-kloset/client';
import { directFetch } from '@etcd-kloset/http';
import { buildApiCaCertificates } from '@etcd-kloset/platform/api-certificates';

/** @param publicKey verifies the certificate that the API has issued itself */
export async function connectToApi(
  url: string,
  key: string,
  publicKey: string | undefined,
): Promise<KlosetClient> {
  const caText = publicKey === undefined ? undefined : await buildApiCaCertificates(publicKey);
  return createClient({ url, key, fetch: (request) => directFetch(request, { caText }) });
}
