import { parseArgs } from 'node:util';
import {
  type ControllerConfig,
  createHealthRegistry,
  createLogger,
  createShutdownController,
  installSignalAndCrashHandlers,
  loadConfiguration,
  startOpsServer,
  startTelemetry,
  waitForAbort,
} from '@etcd-kloset/platform';
import { stringify } from 'yaml';
import { discoverTargets } from './discovery/find-targets.ts';
import { ControllerError } from './errors.ts';
import { createManagementClients, openController, createHomeClusterClient } from './open-controller.ts';

const SERVICE = 'controller';

const USAGE = `Usage: controller [--config FILE] [--dry-run]

  -c, --config FILE   configuration file (default: ETCD_KLOSET_CONFIG, then
                      ./etcd-kloset.yaml, then /etc/etcd-kloset/etcd-kloset.yaml)
  --dry-run           print the BackupTargets that controller.discover would create, and exit
  -h, --help          show this help
`;

/** Runs the controller until the process receives a termination signal. */
export async function run(argv: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  const { config: configFilePath, help, 'dry-run': isDryRun } = parseArguments(argv);
  if (help === true) {
    process.stdout.write(USAGE);
    return;
  }
  const config = loadConfiguration(configFilePath, env);
  if (isDryRun === true) {
    process.stdout.write(await discoverTargetsAsYaml(config.controller));
    return;
  }
  const log = createLogger({ service: SERVICE, level: config.log.level });
  const telemetry = await startTelemetry(SERVICE, env, log);
  const shutdownController = createShutdownController(config.limits.drain);
  installSignalAndCrashHandlers({ log, shutdownController, config });
  const health = createHealthRegistry();
  const opsServer = await startOpsServer({ service: SERVICE, health, telemetry, log, listen: config.ops });
  const controller = openController({ config, log, health });
  telemetry.metrics.declaredClusters.observe(() =>
    Object.entries(controller.counts).map(([state, targetCount]) => ({
      value: targetCount,
      labels: { state },
    })),
  );
  const createPerClusterGaugeCallback =
    (measure: (state: (typeof controller.managements)[number]) => number) => () =>
      controller.managements.map((state) => ({
        value: measure(state),
        labels: { kubernetes: state.name ?? 'local' },
      }));
  telemetry.metrics.managementClusterUp.observe(
    createPerClusterGaugeCallback(({ isConnected }) => Number(isConnected)),
  );
  telemetry.metrics.discoverySkipped.observe(createPerClusterGaugeCallback(({ skipped }) => skipped.length));
  log.info('Started.', { configuration: config.file ?? 'none', api: config.controller.apiUrl });
  await waitForAbort(shutdownController.asked);
  await controller.close();
  await opsServer.close();
  await telemetry.shutdown();
  log.info('Ended.');
}

/**
 * Formats the discovered BackupTargets as YAML for `kubectl apply`, with the skipped control planes as
 * comments.
 */
async function discoverTargetsAsYaml(config: ControllerConfig): Promise<string> {
  const yamlDocuments: string[] = [];
  for (const [name, kube] of createManagementClients(config, createHomeClusterClient(config))) {
    const { targets, skipped: skippedObjects } = await discoverTargets(kube, config.discover);
    const heading = `# ${targets.length} found${name === undefined ? '' : ` in ${name}`}\n`;
    const skippedLines = skippedObjects.map(
      ({ object, reason }) => `# skipped ${object}: ${reason.replaceAll('\n', ' ')}\n`,
    );
    yamlDocuments.push([heading, ...skippedLines].join(''), ...targets.map((target) => stringify(target)));
    await kube.close();
  }
  return yamlDocuments.join('---\n');
}

interface Arguments {
  readonly config?: string;
  readonly help?: boolean;
  readonly 'dry-run'?: boolean;
}

function parseArguments(argv: readonly string[]): Arguments {
  try {
    return parseArgs({
      args: [...argv],
      options: {
        config: { type: 'string', short: 'c' },
        'dry-run': { type: 'boolean' },
        help: { type: 'boolean', short: 'h' },
      },
    }).values;
  } catch (error) {
    throw new ControllerError('controller.usage', error instanceof Error ? error.message : String(error), {
      advice: 'Run with --help for usage.',
    });
  }
}
