/* The surroundings of the manual's pages for one cluster: a downloaded release, an empty bucket and a heartbeat service. */
import { run } from '@etcd-kloset/testing';
import { inRepository } from '../../shipping/support/repository.ts';
import { runInTerminal } from './chart-installation.ts';
import { type Host, type ShellResult } from './hosts.ts';
import { S3_CREDENTIALS, startLockedBucket } from './minio.ts';
import { shareNode } from './share-node.ts';
import { type TestCluster } from './test-cluster.ts';
import { readCommands, startWorkstationServers } from './workstation.ts';

export type ReleaseFile = 'archive' | 'Debian package';

const ANSWERS = { ') [1]: ': '', 'Type yes: ': 'yes', '(empty for none): ': '' };
const SIGN_IN = `export PATH=$PATH:/opt/etcd-kloset ${Object.entries(S3_CREDENTIALS)
  .map((pair) => pair.join('='))
  .join(' ')}`;

/**
 * Builds the release into /share, starts the servers, and saves the hosts' access key as hosts.json. The heartbeat service
 * appends each ping to /root/slack.jsonl.
 */
export async function prepareRelease(
  { hosts }: Pick<TestCluster, 'hosts'>,
  ...bundleOptions: string[]
): Promise<void> {
  await run(
    process.execPath,
    ['apps/cli/bundle.ts', ...bundleOptions, '--output', hosts.share, process.arch],
    {
      cwd: inRepository(),
    },
  );
  await shareNode(hosts.share);
  await startLockedBucket(hosts, 'prod');
  await startWorkstationServers(hosts);
}

export async function installRelease(host: Host, file: ReleaseFile): Promise<void> {
  const [packages, archive] = readCommands('docs/install.md', 'Package or archive');
  await host.sh(`cd /share\n${file === 'archive' ? archive! : packages!.split('\n')[0]!}`);
}

/** Runs a script in a terminal, with the bucket's credentials. It takes the default of each choice, and confirms each plan. */
export async function tryInTerminal(host: Host, script: string): Promise<ShellResult> {
  const filled = script.replace(
    /(AWS_\w+)=…/g,
    (_, name: keyof typeof S3_CREDENTIALS) => `${name}=${S3_CREDENTIALS[name]}`,
  );
  const result = await runInTerminal(host, `${SIGN_IN}\n${filled}`, ANSWERS);
  process.stderr.write(`$ ${script}\n${result.stdout}\n`);
  return result;
}

/** Like {@link tryInTerminal}, for a script that must succeed. @returns its transcript */
export async function runAsOperator(host: Host, script: string): Promise<string> {
  const { code, stdout } = await tryInTerminal(host, script);
  expect({ code, stdout }).toMatchObject({ code: 0 });
  return stdout;
}

/** Runs a script on the workstation without a terminal, with the bucket's credentials. */
export function tryOnWorkstation(
  { desk }: Pick<TestCluster, 'desk'>,
  script: string,
): ReturnType<Host['trySh']> {
  return desk.trySh(`${SIGN_IN}\n${script}`);
}
