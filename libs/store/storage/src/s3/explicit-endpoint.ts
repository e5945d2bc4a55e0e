import { buildCanonicalAddress } from '../addresses.ts';
import { readAwsProfile } from './aws-profile.ts';
import { parseS3Address } from './s3-address.ts';

/** Adds the endpoint from the environment or from an AWS profile to an address. @throws StorageError `storage.bad-url` */
export async function addS3Endpoint(url: string): Promise<string> {
  const address = parseS3Address(url);
  const { endpoint = '', isPathStyle } = await readAwsProfile(address);
  const endpointUrl = URL.parse(endpoint);
  // An address can hold only the origin of a server.
  if (endpointUrl?.pathname !== '/') return url;
  // An endpoint in the address makes path-style requests the default. Add `path-style=false` if that would change the
  // current addressing style.
  const isAddressingStyleUnaffected = isPathStyle || /[?&]path-style=/.test(address.url);
  const query = buildCanonicalAddress('', {
    endpoint: endpointUrl.origin,
    'path-style': isAddressingStyleUnaffected ? undefined : 'false',
  });
  return address.url + (address.url.includes('?') ? query.replace('?', '&') : query);
}
