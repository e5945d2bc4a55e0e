import { type Configuration } from '../config/configuration.ts';
import { invalidConfigurationError } from '../errors.ts';
import { findLookAlikeNames } from '../config/cluster-definition.ts';
import { listScheduleWarnings } from '../config/schedule-warning.ts';
import { type Boot, type ServiceName } from './boot.ts';
import { usesDefinitions } from './read-definition-keys.ts';

const EMPTY_FILE_MESSAGE =
  'The file is empty, which suggests a failed copy. To use only the defaults, put a comment into it.';

/**
 * Rejects an empty configuration file, except for the services that work with defaults alone.
 *
 * @throws PlatformError `config.invalid`
 */
export function requireUsableConfigurationFile(
  { file, isFileEmpty }: Pick<Configuration, 'file' | 'isFileEmpty'>,
  service?: ServiceName,
): void {
  if (service !== 'chunk-worker' && service !== 'embedded')
    requireNonEmptyConfigurationFile({ file, isFileEmpty });
}

/** @throws PlatformError `config.invalid` */
export function requireNonEmptyConfigurationFile({
  file,
  isFileEmpty,
}: Pick<Configuration, 'file' | 'isFileEmpty'>): void {
  if (isFileEmpty)
    throw invalidConfigurationError(file, [{ path: '', line: 1, column: 1, message: EMPTY_FILE_MESSAGE }]);
}

/** Logs the likely mistakes in the parts of a configuration that can be reloaded. */
export function logConfigurationWarnings(config: Configuration, log: Boot['log']): void {
  for (const cluster of Object.values(config.clusters))
    for (const reason of listScheduleWarnings(cluster))
      log.warn('The schedule of a cluster is probably a mistake.', { cluster: cluster.name, reason });
}

/** Logs the startup line, and warnings about settings that are valid but probably unintended. */
export function logStartup({ service, config, log }: Pick<Boot, 'service' | 'config' | 'log'>): void {
  log.info('Started.', { configuration: config.file ?? 'none' });
  if (config.isFileEmpty) log.warn(EMPTY_FILE_MESSAGE, { configuration: config.file });
  logConfigurationWarnings(config, log);
  for (const unknownEnvVariable of config.unknownVariables)
    log.warn(`The variable ${unknownEnvVariable} matches no setting.`, {
      advice: 'See docs/reference/configuration.md for the valid variables.',
    });
  for (const [name] of findLookAlikeNames(Object.keys(config.clusters)))
    log.warn('Two clusters have names that look the same, but use different Unicode characters.', {
      cluster: name,
      advice: 'Keep the one whose backups are in the store, and remove the other.',
    });
  const advice =
    config.file === undefined
      ? 'No configuration file was found: name it with --config or ETCD_KLOSET_CONFIG.'
      : 'See docs/reference/configuration.md.';
  if (Object.keys(config.stores).length === 0)
    log.warn('No store is configured: nothing can be backed up.', { advice });
  if (service === 'api' && config.api.keys.length === 0)
    log.warn('No API key is configured: every request is refused.', { advice });
  if (usesDefinitions(service)) warnAboutUnsignedDefinitions(config, log);
}

function warnAboutUnsignedDefinitions({ definitions }: Configuration, log: Boot['log']): void {
  if (definitions.publicKeyFile !== undefined) return;
  log.warn(
    'Cluster definitions are not signed, so any holder of a store-wide key can register a cluster and have passwords sent to their own server.',
    {
      advice:
        'Have the API sign definitions, and name its key in definitions.publicKeyFile: docs/services/operations.md says how.',
    },
  );
}
