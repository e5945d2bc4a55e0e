import { loadSharedConfigFiles } from '@smithy/core/config';
import { StorageError } from '../storage-error.ts';
import { ensureHomeVariable } from './credentials.ts';
import { type S3Address } from './s3-address.ts';

/** Settings that the AWS CLI takes from a profile, and the AWS SDK does not. */
export interface AwsProfile {
  /** The server for an address without `endpoint`. The SDK's own lookup ignores the profile that the address names. */
  readonly endpoint: string | undefined;
  readonly caBundle: string | undefined;
  readonly isPathStyle: boolean;
}

/**
 * Reads the profile that the address names, or else that of `AWS_PROFILE`, or else the default one. As in the AWS CLI,
 * the endpoint variables take precedence over the profile.
 *
 * @throws StorageError `storage.bad-url` when the profile refers to a `services` section that does not exist
 */
export async function readAwsProfile(address: S3Address): Promise<AwsProfile> {
  ensureHomeVariable();
  const { env } = process;
  const name = address.profile ?? (env['AWS_PROFILE'] || 'default');
  const { configFile, credentialsFile } = await loadSharedConfigFiles();
  const profile = { ...credentialsFile[name], ...configFile[name] };

  function findEndpoint(): string | undefined {
    const ignoreSetting =
      env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'] ?? profile['ignore_configured_endpoint_urls'];
    if (address.endpoint !== undefined || ignoreSetting?.toLowerCase() === 'true') return undefined;
    const endpointFromEnvironment = env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'];
    if (endpointFromEnvironment) return endpointFromEnvironment;
    const section = profile['services'];
    const services = section === undefined ? {} : configFile[`services.${section}`];
    if (services === undefined) {
      throw new StorageError(
        'storage.bad-url',
        `The AWS profile ${name} refers to [services ${section!}], which the AWS configuration file does not contain.`,
        { advice: 'Add that section, or give the server in the address with ?endpoint=URL.' },
      );
    }
    return services['s3.endpoint_url'] || profile['endpoint_url'] || undefined;
  }

  return {
    endpoint: findEndpoint(),
    caBundle: profile['ca_bundle'],
    isPathStyle: profile['s3.addressing_style'] === 'path',
  };
}
