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
  const profileName = address.profile ?? (env['AWS_PROFILE'] || 'default');
  const { configFile: configSections, credentialsFile: credentialsSections } = await loadSharedConfigFiles();
  const profileSettings = { ...credentialsSections[profileName], ...configSections[profileName] };

  function findEndpoint(): string | undefined {
    const ignoreEndpointsSetting =
      env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'] ?? profileSettings['ignore_configured_endpoint_urls'];
    if (address.endpoint !== undefined || ignoreEndpointsSetting?.toLowerCase() === 'true') return undefined;
    const endpointFromEnvironment = env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'];
    if (endpointFromEnvironment) return endpointFromEnvironment;
    const servicesSectionName = profileSettings['services'];
    const serviceSettings =
      servicesSectionName === undefined ? {} : configSections[`services.${servicesSectionName}`];
    if (serviceSettings === undefined) {
      throw new StorageError(
        'storage.bad-url',
        `The AWS profile ${profileName} refers to [services ${servicesSectionName!}], which the AWS configuration file does not contain.`,
        { advice: 'Add that section, or give the server in the address with ?endpoint=URL.' },
      );
    }
    return serviceSettings['s3.endpoint_url'] || profileSettings['endpoint_url'] || undefined;
  }

  return {
    endpoint: findEndpoint(),
    caBundle: profileSettings['ca_bundle'],
    isPathStyle: profileSettings['s3.addressing_style'] === 'path',
  };
}
