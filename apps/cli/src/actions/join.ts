import { readApiKey } from '../api/read-api-key.ts';
import { CliError } from '../cli-error.ts';
import { type Action } from '../commands/command.ts';
import { type joinOptions } from '../commands/join.ts';
import { inspectKubeadmHost } from '../join/inspect-kubeadm-host.ts';
import { connectJoinApi } from '../join/join-api.ts';
import { runJoinRound } from '../join/join-round.ts';

const SENTENCE_BY_OUTCOME = {
  registered: 'has joined',
  updated: 'was updated',
  unchanged: 'is up to date',
} as const;

export const join: Action<typeof joinOptions> = async ({ options, environment, report, signal }) => {
  const joinKey = await readApiKey(options.apiKeyFile, environment, report.warn);
  const host = await inspectKubeadmHost(options.hostRoot ?? '/', options.cluster, signal);
  const { cluster } = host;
  const api = connectJoinApi(options.api, joinKey, cluster, signal);
  const { outcome, obstacle, hostFilesError } = await runJoinRound(api, host, {
    report,
    environment,
    signal,
  });
  const sentence = `The cluster ${cluster} ${SENTENCE_BY_OUTCOME[outcome]}`;
  if (obstacle !== undefined)
    throw new CliError(
      'join.incomplete',
      `${sentence}, but the services cannot back it up: ${obstacle.message}`,
      {
        advice: obstacle.advice,
      },
    );
  if (hostFilesError !== undefined)
    throw new CliError(
      'join.incomplete',
      `${sentence}, except for its host files: ${hostFilesError.message}`,
      {
        advice: hostFilesError.advice,
        cause: hostFilesError,
      },
    );
  report.done({ cluster, outcome }, () => `${sentence}.`);
  return 0;
};
