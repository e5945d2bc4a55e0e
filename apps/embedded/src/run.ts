import { existsSync } from 'node:fs';
import path from 'node:path';
import { createApiModule, startApi } from '@etcd-kloset/api';
import { createChunkWorkerModule } from '@etcd-kloset/chunk-worker';
import { createDrillWorkerModule } from '@etcd-kloset/drill-worker';
import { createFollowerModule } from '@etcd-kloset/follower';
import {
  type Configuration,
  countBuffersAsHeap,
  createServiceInfrastructure,
  installSignalAndCrashHandlers,
  reloadOnChange,
  serveUntilStopped,
  startService,
  logStartup,
  combineModules,
} from '@etcd-kloset/platform';
import { createSnapshotWorkerModule } from '@etcd-kloset/snapshot-worker';
import { createStorageWriterModule } from '@etcd-kloset/storage-writer';
import { createMaintenanceModule } from '@etcd-kloset/store-keeper';
import { type INestApplication } from '@nestjs/common';
import { loadConfigAndCreateDefaults, type Configured } from './configure/configure.ts';
import { type Demo } from './demo/demo.ts';
import { parseOptions, USAGE } from './options.ts';
import { findRedisExecutable, startEmbeddedRedis } from './redis/embedded-redis.ts';
import { createAndLockStateFolder, type StateFolder } from './state/state-folder.ts';
import { writeEnvironmentFile } from './state/write-environment-file.ts';

const STATE_FOLDER = 'etcd-kloset-data';
const DEMO_FOLDER = 'etcd-kloset-demo';

/** Runs all services in this process until shutdown. @returns the exit code */
export async function runAllServices(argv: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  const options = parseOptions(argv);
  if (options.help === true) {
    process.stdout.write(USAGE);
    return 0;
  }
  const isDemo = options.demo === true;
  const defaultFolder = isDemo ? DEMO_FOLDER : (env['ETCD_KLOSET_STATE'] ?? STATE_FOLDER);
  const stateFolder = await createAndLockStateFolder(path.resolve(options.state ?? defaultFolder));
  let demo: Demo | undefined;
  try {
    if (isDemo) demo = await (await import('./demo/demo.ts')).startDemo(stateFolder, printToStderr);
    const loadConfiguration = (): Promise<Configured> =>
      loadConfigAndCreateDefaults({ config: demo?.config, ...options }, stateFolder, env);
    const configAndGeneratedDefaults = await loadConfiguration();
    await withRedis(configAndGeneratedDefaults, stateFolder, env, (redis) => {
      const reloadConfiguration = async (): Promise<Configuration> => {
        const { config } = await loadConfiguration();
        return config.redis.source === 'default' ? { ...config, redis } : config;
      };
      return runServicesUntilStopped(
        { ...configAndGeneratedDefaults, config: { ...configAndGeneratedDefaults.config, redis } },
        reloadConfiguration,
        stateFolder,
        env,
        demo,
      );
    });
    return 0;
  } finally {
    await demo?.stop();
    await stateFolder.releaseLock();
  }
}

/** Runs `work` with the configured Redis, or with an embedded one that is stopped afterwards. */
async function withRedis(
  { config }: Configured,
  state: StateFolder,
  env: NodeJS.ProcessEnv,
  work: (redis: Configuration['redis']) => Promise<void>,
): Promise<void> {
  if (config.redis.source !== 'default') {
    await work(config.redis);
    return;
  }
  const redisExecutablePath = await findRedisExecutable(env);
  const embeddedRedis = await startEmbeddedRedis(state, redisExecutablePath, printToStderr);
  try {
    await work({ ...config.redis, url: embeddedRedis.url });
  } finally {
    await embeddedRedis.stop();
  }
}

function printToStderr(sentence: string): void {
  process.stderr.write(`${sentence}\n`);
}

async function runServicesUntilStopped(
  configured: Configured,
  reload: () => Promise<Configuration>,
  state: StateFolder,
  env: NodeJS.ProcessEnv,
  demo: Demo | undefined,
): Promise<void> {
  countBuffersAsHeap();
  const serviceInfrastructure = await createServiceInfrastructure({
    service: 'embedded',
    config: configured.config,
    env,
  });
  installSignalAndCrashHandlers(serviceInfrastructure, {
    reload: reloadOnChange(serviceInfrastructure, reload),
  });
  const combinedModule = combineModules(
    createApiModule,
    createSnapshotWorkerModule,
    createChunkWorkerModule,
    createStorageWriterModule,
    createMaintenanceModule,
    createDrillWorkerModule,
    createFollowerModule,
  );
  const runningService = await startService(serviceInfrastructure, combinedModule, startApi);
  // There is no application if shutdown was requested while waiting for Redis.
  if (runningService.app !== undefined) {
    logStartup(serviceInfrastructure);
    const apiUrl = await (runningService.app as INestApplication).getUrl();
    const { redis } = configured.config;
    const environmentFile = await writeEnvironmentFile(state, {
      apiUrl,
      keyFile: configured.firstKey?.file,
      redisUrl: redis.source === 'default' ? redis.url : undefined,
    });
    process.stderr.write(
      `${formatStartupMessage(configured, apiUrl)}To use it from another shell: . ${environmentFile}\n\n`,
    );
    if (demo !== undefined)
      process.stderr.write(await demo.seedAndFormatWelcome(apiUrl, serviceInfrastructure.redis));
  }
  await serveUntilStopped(serviceInfrastructure, runningService);
}

/** The startup message: URLs, generated keys and a first command to try. */
export function formatStartupMessage(
  { config, ownStore: defaultStore, firstKey: generatedAdminKey, formerKey: replacedAdminKey }: Configured,
  address: string,
): string {
  const lines = ['', 'etcd-kloset is running. Press Ctrl-C to stop it.', ''];
  const baseUrl = config.api.publicUrl ?? address;
  lines.push(
    `  console  ${baseUrl.replace(/\/$/, '')}/`,
    `  API      ${baseUrl}/v1`,
    `  docs     ${baseUrl}/docs`,
    `  queues   ${baseUrl}/queues`,
  );
  if (defaultStore !== undefined) {
    lines.push(
      '',
      `No store is configured, so backups go to ${defaultStore.folder}.`,
      ...(existsSync(defaultStore.identityFile)
        ? [
            `Its owner's key is ${defaultStore.identityFile}. KEEP A COPY OF IT SOMEWHERE ELSE:`,
            'without it no backup can ever be restored, and anyone who has it can read all backups.',
          ]
        : [
            `Its owner key is missing. Backups continue, but downloads through the API need it at ${defaultStore.identityFile}`,
          ]),
    );
  }
  if (generatedAdminKey !== undefined) {
    const { file: adminKeyFile, token } = generatedAdminKey;
    lines.push(
      '',
      `The API key of the administrator is in ${adminKeyFile}${token === undefined ? '.' : `:\n\n  ${token}`}`,
    );
    lines.push('', 'Try it:', '', `  ${formatCurlCommand(baseUrl, adminKeyFile, '/v1/clusters')}`);
    const [cluster] = Object.keys(config.clusters);
    lines.push(
      ...(cluster === undefined
        ? ['', 'To add a cluster: npm start -- --cluster NAME --endpoints HOST:PORT']
        : [
            `  ${formatCurlCommand(baseUrl, adminKeyFile, `/v1/clusters/${encodeURIComponent(cluster)}/backups`, ' -X POST')}`,
          ]),
    );
  }
  if (replacedAdminKey !== undefined) {
    lines.push(
      '',
      `The API key in ${replacedAdminKey.file} is not valid any more, because the configuration now defines its own API keys.`,
      'To use it again, add it to api.keys:',
      '',
      `  { name: first, role: [admin, reader], showSecrets: true, hash: '${replacedAdminKey.hash}' }`,
    );
  }
  return `${lines.join('\n')}\n\n`;
}

function formatCurlCommand(baseUrl: string, keyFile: string, path: string, extraArguments = ''): string {
  return `curl${extraArguments} -H "Authorization: Bearer $(cat ${keyFile})" ${baseUrl}${path}`;
}
