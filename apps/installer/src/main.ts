/* The helper containers of the Helm chart: `installer setup` and `smoke-test`. The chart's templates pass the options. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { formatFatalError } from '@etcd-kloset/platform';
import { keepThreadPoolAwake } from '@etcd-kloset/timing';
import { InstallerError } from './errors.ts';
import { createInClusterSecretsClient } from './secrets-client.ts';
import { ensureSecretsAndStore } from './setup.ts';
import { runSmokeTest } from './smoke-test.ts';

function log(line: string): void {
  process.stdout.write(`${line}\n`);
}

async function run([command, ...args]: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  keepThreadPoolAwake();
  if (command === 'setup') {
    await ensureSecretsAndStore(args, env, await createInClusterSecretsClient(env), log);
    return 0;
  }
  const { API_URL: url, API_KEY: apiKey, API_PUBLIC_KEY: publicKey } = env;
  if (command !== 'smoke-test' || url === undefined || apiKey === undefined)
    throw new InstallerError(
      'installer.usage',
      'Run `installer setup`, or `installer smoke-test` with API_URL and API_KEY.',
    );
  const repeatableOption = { type: 'string', multiple: true } as const;
  const {
    cluster: clusterNames = [],
    webhook: webhookNames = [],
    delay: startDelaySeconds = '0',
  } = parseArgs({
    args,
    options: {
      cluster: repeatableOption,
      webhook: repeatableOption,
      delay: { type: 'string' },
    },
  }).values;
  const client = await (await import('./connect-to-api.ts')).connectToApi(url, apiKey, publicKey);
  await sleep(Number(startDelaySeconds) * 1000);
  return (await runSmokeTest(client, { clusters: clusterNames, webhooks: webhookNames, log })) ? 0 : 1;
}

try {
  process.exit(await run(process.argv.slice(2), process.env));
} catch (error) {
  process.stderr.write(`${formatFatalError(error)}\n`);
  process.exit(1);
}
