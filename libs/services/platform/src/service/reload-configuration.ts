import { stat } from 'node:fs/promises';
import { describeError } from '@etcd-kloset/errors';
import { createLimiter } from '@etcd-kloset/timing';
import { type Configuration } from '../config/configuration.ts';
import { type Boot } from './boot.ts';
import { logConfigurationWarnings, requireNonEmptyConfigurationFile } from './startup-checks.ts';

const POLL_MS = 2000;

/**
 * Reloads the configuration whenever its file has changed, until the process stops. An invalid configuration is logged and
 * ignored. The file is polled, because Kubernetes and most editors replace it instead of writing to it.
 *
 * @returns a function that reloads at once, for SIGHUP
 */
export function reloadOnChange(
  {
    config,
    live: liveConfiguration,
    log,
    metrics,
    shutdownController,
  }: Pick<Boot, 'config' | 'live' | 'log' | 'metrics' | 'shutdownController'>,
  load: () => Configuration | Promise<Configuration>,
): () => void {
  let lastPolledFingerprint: string | undefined;
  let loadedFingerprint: string | undefined;

  async function reload(isRequested: boolean): Promise<void> {
    try {
      const nextConfiguration = await load();
      if (!config.isFileEmpty) requireNonEmptyConfigurationFile(nextConfiguration);
      const { changed, needsRestart: sectionsNeedingRestart } =
        liveConfiguration.applyReloadableSettings(nextConfiguration);
      if (changed || isRequested || liveConfiguration.rejection !== undefined)
        log.info('The configuration was reloaded.', { changed });
      if (changed) logConfigurationWarnings(nextConfiguration, log);
      if (sectionsNeedingRestart.length > 0)
        log.warn('Some changes to the configuration need a restart.', { sections: sectionsNeedingRestart });
      liveConfiguration.rejection = undefined;
    } catch (error) {
      liveConfiguration.rejection = describeError(error);
      log.error('The new configuration is invalid. The previous one stays in force.', { error });
    }
  }

  async function reloadIfChanged(isRequested: boolean): Promise<void> {
    const fingerprint = await readFileFingerprint(config.file);
    // Wait until the file is the same in two polls, because a partly written file can be valid yet lack half of the clusters.
    const isUnchangedSinceLastPoll = fingerprint === lastPolledFingerprint;
    lastPolledFingerprint = fingerprint;
    if (fingerprint === undefined) {
      if (isRequested) log.warn('The configuration is not a regular file, and cannot be reloaded.');
    } else if (isRequested || (isUnchangedSinceLastPoll && fingerprint !== loadedFingerprint)) {
      loadedFingerprint = fingerprint;
      await reload(isRequested);
    }
  }

  const runSerially = createLimiter(1);
  const pollTimer = setInterval(() => void runSerially(() => reloadIfChanged(false)), POLL_MS).unref();
  shutdownController.asked.addEventListener('abort', () => clearInterval(pollTimer));
  metrics.reloadFailed.observe(() => [
    { value: Number(liveConfiguration.rejection !== undefined), labels: {} },
  ]);
  return () => void runSerially(() => reloadIfChanged(true));
}

/** A text that changes with the file. Undefined without a file, and for a pipe, which can be read only once. */
async function readFileFingerprint(file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined;
  const stats = await stat(file).catch(() => undefined);
  if (stats === undefined) return 'missing';
  return stats.isFile() ? `${stats.ino} ${stats.ctimeMs} ${stats.size}` : undefined;
}
