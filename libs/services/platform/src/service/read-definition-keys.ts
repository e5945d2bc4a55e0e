import { type Configuration } from '../config/configuration.ts';
import { readSecretSync } from '../config/source/variables.ts';
import {
  type DefinitionKeys,
  parseDefinitionKeys,
  NO_DEFINITION_KEYS,
} from '../registry/definition-signing-keys.ts';
import { type ServiceName } from './boot.ts';

/** Whether the service runs the API, and so signs definitions. */
export function runsApi(service: ServiceName): boolean {
  return service === 'api' || service === 'embedded';
}

/** Whether the service acts on definitions, by sending passwords or applying retention by label. */
export function usesDefinitions(service: ServiceName): boolean {
  return runsApi(service) || ['snapshot-worker', 'store-keeper', 'follower'].includes(service);
}

/**
 * Reads only the keys that this service needs, because services can share a configuration without sharing its
 * files.
 *
 * @throws PlatformError `secret.unreadable`, `definitions.bad-key`
 */
export function readDefinitionKeys(
  service: ServiceName,
  { definitions: { signingKeyFile, publicKeyFile } }: Pick<Configuration, 'definitions'>,
): DefinitionKeys {
  if (!usesDefinitions(service)) return NO_DEFINITION_KEYS;
  const readOptionalSecret = (file: string | undefined, key: string): string | undefined =>
    file === undefined ? undefined : readSecretSync(file, `definitions.${key}`);
  return parseDefinitionKeys(
    runsApi(service) ? readOptionalSecret(signingKeyFile, 'signingKeyFile') : undefined,
    readOptionalSecret(publicKeyFile, 'publicKeyFile'),
  );
}
