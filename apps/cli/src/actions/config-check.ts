import path from 'node:path';
import { probeForBackup, readAttachedFiles } from '@etcd-kloset/backup';
import { type EtcdConnection } from '@etcd-kloset/etcd';
import {
  listScheduleWarnings,
  loadConfiguration,
  findLookAlikeNames,
  PlatformError,
  checkDependencies,
  type DependencyResult,
  requireUsableConfigurationFile,
} from '@etcd-kloset/platform/configuration';
import { type Action } from '../commands/command.ts';
import { type configCheckOptions } from '../commands/config.ts';
import { CliError } from '../cli-error.ts';
import { toErrorDocument } from '../output/failure.ts';
import { formatCountWithNoun } from '../output/format.ts';

export const configCheck: Action<typeof configCheckOptions> = async (invocation) => {
  const { arguments: positionals, environment, options, report, signal } = invocation;
  const config = ((): ReturnType<typeof loadConfiguration> | PlatformError => {
    try {
      const loadedConfiguration = loadConfiguration(positionals[0] ?? options.config, environment);
      requireUsableConfigurationFile(loadedConfiguration);
      return loadedConfiguration;
    } catch (error) {
      // An invalid configuration is this command's regular result. A missing file is an error.
      if (error instanceof PlatformError && error.code === 'config.invalid') return error;
      throw error;
    }
  })();
  if (config instanceof PlatformError) {
    const { problems: validationIssues, context: errorContext, message, advice = '' } = config;
    // --json: if the configuration is invalid
    report.answer(
      {
        ok: false,
        file: errorContext['file'] ?? null,
        problems: validationIssues.map(toProblemDocument),
        reached: [],
      },
      () => `${message}\n${advice}`,
    );
    return 1;
  }
  if (config.file === undefined) throw missingConfigError();
  for (const unknownEnvVariable of config.unknownVariables)
    report.warn(`the variable ${unknownEnvVariable} does not match any setting`);
  for (const [name] of findLookAlikeNames(Object.keys(config.clusters)))
    report.warn(`two clusters have names that look like ${name} but use different characters`);
  for (const cluster of Object.values(config.clusters))
    for (const warning of listScheduleWarnings(cluster)) report.warn(`${cluster.name}: ${warning}`);
  const probeCluster = async (connection: EtcdConnection, attach: readonly string[]): Promise<void> => {
    await readAttachedFiles({ attach }, { warn: report.warn });
    const { obstacle } = await probeForBackup(() => Promise.resolve(connection), signal);
    if (obstacle !== undefined) throw obstacle;
  };
  const connectionTestResults =
    options.connect === true
      ? await checkDependencies(config, { environment, onWarning: report.warn, probeCluster, signal })
      : [];
  const failedDependencies = connectionTestResults.filter(({ error }) => error !== undefined);
  const file = path.resolve(config.file);
  // --json: if it is valid
  report.answer(
    {
      ok: failedDependencies.length === 0,
      file,
      problems: [],
      reached: connectionTestResults.map(toConnectionDocument),
    },
    () => {
      const { stores, clusters, api, webhooks } = config;
      const itemCountPhrases = [
        formatCountWithNoun(Object.keys(stores).length, 'store'),
        formatCountWithNoun(Object.keys(clusters).length, 'cluster'),
        formatCountWithNoun(api.keys.length, 'API key'),
        formatCountWithNoun(webhooks.length, 'webhook'),
      ];
      return [
        `${file} is valid: ${itemCountPhrases.join(', ')}`,
        ...connectionTestResults.map(formatConnectionTestResult),
      ].join('\n');
    },
  );
  return failedDependencies.length === 0 ? 0 : 1;
};

function missingConfigError(): CliError {
  return new CliError('config.not-found', 'no configuration file was found', {
    advice: 'Give its path, or set ETCD_KLOSET_CONFIG.',
  });
}

function toProblemDocument({ path: settingPath, line, column, message }: PlatformError['problems'][number]) {
  return { path: settingPath, line: line ?? null, column: column ?? null, message };
}

function toConnectionDocument({ kind, name, error }: DependencyResult) {
  return {
    kind,
    name: name ?? null,
    ok: error === undefined,
    error: error === undefined ? null : toErrorDocument(error),
  };
}

function formatConnectionTestResult({ kind, name, error }: DependencyResult): string {
  const dependencyLabel = name === undefined ? kind : `${kind} ${name}`;
  if (error === undefined) return `ok      ${dependencyLabel}`;
  const { message, advice } = toErrorDocument(error);
  const errorText = [message, ...(advice === null ? [] : [advice])].join('\n');
  return `FAILED  ${dependencyLabel}: ${errorText.replaceAll('\n', '\n        ')}`;
}
