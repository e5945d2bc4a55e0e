/**
 * Fetches the programs that tests, benchmarks and the quick start need into a cache outside the repository.
 *
 *   npm run setup             etcd 3.5 and Redis
 *   npm run setup -- --all    also etcd 3.4, 3.6 and 3.7, the Kubernetes servers and helm, for test:compat
 *   npm run setup -- --bench  also restic, for npm run bench
 */
import { parseArgs } from 'node:util';
import {
  getToolCacheFolder,
  ETCD_VERSIONS,
  type EtcdVersion,
  provideTool,
  requireEtcd,
  requireKubeApiserver,
  requireKubeControllerManager,
  requireRedis,
  requireRestic,
  ToolUnavailableError,
} from '@etcd-kloset/testing';

const { values } = parseArgs({
  options: { all: { type: 'boolean', default: false }, bench: { type: 'boolean', default: false } },
});
const log = (line: string): void => console.log(`setup: ${line}`);

log(`test programs are cached in ${getToolCacheFolder()}`);
try {
  const minors: readonly EtcdVersion[] = values.all ? ETCD_VERSIONS : ['3.5'];
  for (const minor of minors) {
    const { version } = await requireEtcd(minor, log);
    log(`etcd ${version} is ready`);
  }
  await requireRedis(log);
  log('redis-server is ready');
  if (values.all) {
    await requireKubeApiserver(log);
    await requireKubeControllerManager(log);
    log('kube-apiserver and kube-controller-manager are ready');
    await provideTool('helm', log);
    log('helm is ready');
  }
  if (values.bench) {
    await requireRestic(log);
    log('restic is ready');
  }
} catch (error) {
  if (!(error instanceof ToolUnavailableError)) throw error;
  console.error(`setup: ${error.message}`);
  process.exitCode = 1;
}
