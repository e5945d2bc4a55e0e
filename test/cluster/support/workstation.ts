import { copyFileSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import { provideTool, run } from '@etcd-kloset/testing';
import { inRepository, text } from '../../shipping/support/repository.ts';
import { installCondaPackage } from './conda.ts';
import { installGateway, resolveApiName } from './gateway.ts';
import { type Host, type Hosts } from './hosts.ts';
import { buildProductImage, buildRedisImage } from './images.ts';
import { S3_CREDENTIALS, S3_CREDENTIALS_FILE, startLockedBucket } from './minio.ts';
import { shareNode } from './share-node.ts';
import { type TestCluster } from './test-cluster.ts';

/** The only changes to the manual's commands: its placeholders become the servers on the workstation. */
const PLACEHOLDERS: readonly (readonly [string, string])[] = [
  ['?region=eu-central-1', '?region=us-east-1&endpoint=http://10.77.0.1:7070'],
  ['https://hooks.slack.com/services/YOUR/WEBHOOK/URL', 'http://10.77.0.1:8099/slack'],
  ['https://hc-ping.com/UUID', 'http://10.77.0.1:8099/ping'],
  ['format: slack,', 'format: slack, allowPrivate: true,'],
  ['format: heartbeat,', 'format: heartbeat, allowPrivate: true,'],
  ['redis.example.net', '10.77.0.1'],
  // The join key names the CA of the Gateway.
  ["~/join-key.json)'\n", "~/join-key.json)'\n        ca: $(jq -Rs . ~/gateway.crt)\n"],
];

export function fillPlaceholders(script: string): string {
  return PLACEHOLDERS.reduce((result, [from, to]) => result.replaceAll(from, to), script);
}

/** The shell blocks under a heading of a manual page, up to the next heading. */
export function readCommands(page: string, heading: string): string[] {
  const section = text(page).split(`# ${heading}\n`)[1]!.split(/^##+ /m)[0]!;
  return [...section.matchAll(/```sh\n([\s\S]*?)```/g)].map(([, block]) => fillPlaceholders(block!));
}

/** Runs commands as a reader of the manual would: in the repository, with S3 credentials in the environment. */
export function runInRepository(host: Host, script: string): Promise<string> {
  const variables = Object.entries(S3_CREDENTIALS).map((pair) => pair.join('='));
  return host.sh(`cd /share/repository; export PATH=/share/bin:$PATH ${variables.join(' ')}\n${script}`);
}

export async function copyDeploymentFiles(repository: string, newFolder: string): Promise<void> {
  mkdirSync(newFolder);
  await run('cp', ['-rL', 'charts', 'k8s', 'docker', 'docker-compose.yml', newFolder], { cwd: repository });
}

/** Gives the workstation the CLI, helm, and the deployment files of the repository. */
export async function prepareWorkstation(hosts: Hosts): Promise<void> {
  const { desk, share } = hosts;
  await copyDeploymentFiles(inRepository(), path.join(share, 'repository'));
  await run(process.execPath, ['apps/cli/bundle.ts', '--unpacked', '--output', share, process.arch], {
    cwd: inRepository(),
  });
  await shareNode(share);
  await run('install', ['-D', (await provideTool('helm')).programs['helm']!, path.join(share, 'bin/helm')]);

  await desk.writeFile('.aws/credentials', S3_CREDENTIALS_FILE);
  await desk.sh('ln -s /share/etcd-kloset-*-linux-*/etcd-kloset /usr/local/bin/');
}

/**
 * Prepares a cluster for "Install on Kubernetes": the images on every node, the workstation, a locked bucket, a Gateway, a team's
 * Redis, DNS for Services, and a Slack receiver that appends each message to /root/slack.jsonl on the workstation. Network
 * policies are not enforced.
 *
 * @returns the archives of the images, for nodes that are added later
 */
export async function prepareForChart({ hosts, controlPlanes, workers }: TestCluster): Promise<string[]> {
  await prepareWorkstation(hosts);
  await startLockedBucket(hosts, 'main');
  const archives = [await buildProductImage(hosts), await buildRedisImage(hosts)];
  await Promise.all([...controlPlanes, ...workers].map((node) => prepareNode(node, archives)));
  await startWorkstationServers(hosts);
  await installGateway(hosts);
  const redis = path.dirname(await installCondaPackage('redis-server=7'));
  await run('cp', ['-a', redis, path.join(hosts.share, 'redis')]);
  await hosts.desk.sh('systemd-run --unit team-redis /share/redis/bin/redis-server --requirepass PASSWORD');
  return archives;
}

/** Lets a node run the chart's pods or a join job. */
export async function prepareNode(node: Host, archives: readonly string[]): Promise<void> {
  for (const archive of archives) await node.importImage(archive);
  await resolveApiName(node);
}

/** Starts the DNS server for Services and the Slack receiver. */
export async function startWorkstationServers({ desk, share }: Hosts): Promise<void> {
  copyFileSync(path.join(import.meta.dirname, 'workstation-servers.mjs'), path.join(share, 'servers.mjs'));
  // The nodes route the DNS address to the workstation, because no Service claims it.
  await desk.sh(`ip address add 10.96.0.10/32 dev lo
    systemd-run --unit servers --setenv KUBECONFIG="$KUBECONFIG" --setenv HOME=/root /share/bin/node /share/servers.mjs`);
}
