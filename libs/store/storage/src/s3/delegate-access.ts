/* What another machine needs to use an S3 store: a complete address, the server's CAs and a policy. */
import { readCaFile } from '@etcd-kloset/http';
import { buildCanonicalAddress, parseQuery } from '../addresses.ts';
import { readAwsProfile } from './aws-profile.ts';
import { parseS3Address } from './s3-address.ts';
import { connectS3, findCaFile } from './s3-connection.ts';

export { type BucketFacts, buildS3Policy, readBucketFacts, type S3Policy } from './access-policy.ts';
export { formatCredentialsFile, parseCredentialsFile, toCredentialsFile } from './credentials-file.ts';

export interface S3Access {
  /** The address with the settings that this machine takes from its environment and its profile. */
  readonly address: string;
  /** The certificates of the address's `ca-file` in PEM format, whichever format that file has. */
  readonly caCertificates: string | undefined;
}

/** Call this after a request has succeeded, because it throws the SDK's own errors for missing settings. */
export async function resolveS3Access(url: string): Promise<S3Access> {
  const address = parseS3Address(url);
  const profile = await readAwsProfile(address);
  const s3 = connectS3(address, undefined, undefined, profile);
  try {
    const caFile = findCaFile(address, profile);
    const endpoint = address.endpoint ?? profile.endpoint;
    const region = await s3.client.config.region();
    // For a server other than AWS, omit the region us-east-1, because it is only a guess that the server may correct.
    const isRegionGuessed = endpoint !== undefined && region === 'us-east-1';
    const queryParameters = {
      region: isRegionGuessed ? undefined : region,
      endpoint,
      'path-style': profile.isPathStyle ? 'true' : undefined,
      'ca-file': caFile?.file,
      ...Object.fromEntries(parseQuery(new URL(address.url))),
      profile: undefined,
    };
    return {
      address: parseS3Address(buildCanonicalAddress(address.url.replace(/\?.*/, ''), queryParameters)).url,
      caCertificates:
        caFile &&
        readCaFile(caFile)
          .map((each) => `${each.trim()}\n`)
          .join(''),
    };
  } finally {
    s3.close();
  }
}

/** Returns the secret access key with which this machine opens an address, or undefined if it has none. */
export async function findOwnSecretAccessKey(url: string): Promise<string | undefined> {
  const address = parseS3Address(url);
  const s3 = connectS3(address, undefined, undefined, await readAwsProfile(address));
  return s3.client.config
    .credentials()
    .then(
      ({ secretAccessKey }) => secretAccessKey,
      () => undefined,
    )
    .finally(() => s3.close());
}
