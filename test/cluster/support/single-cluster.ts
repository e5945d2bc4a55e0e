/* The surroundings of the manual's pages for one cluster: a downloaded release, an empty bucket and a heartbeat service. */
import { hash } from 'node:crypto';
import path from 'node:path';
import { run } from '@etcd-kloset/testing';
import { buildS3Policy } from '@etcd-kloset/storage/s3-access';
import { inRepository } from '../../shipping/support/repository.ts';
import { runInTerminal } from './chart-installation.ts';
import { type Host, type ShellResult } from './hosts.ts';
import { addMinioUser, S3_CREDENTIALS, startMinio } from './minio.ts';
import { type TestCluster } from './test-cluster.ts';
import { fillPlaceholders, readCommands, startWorkstationServers } from './workstation.ts';

export type ReleaseFile = 'archive' | 'Debian package';

export const BUCKET = 'http://10.77.0.1:7070/etcd-backups';
const ANSWERS = { ') [1]: ': '', 'Type yes: ': 'yes', '(empty for none): ': '' };
const SIGN_IN = `export PATH=$PATH:/opt/etcd-kloset ${Object.entries(S3_CREDENTIALS)
  .map((pair) => pair.join('='))
  .join(' ')}`;

/** Defines the shell function `s3`, which sends a request without a body. curl signs at most one parameter correctly. */
export function defineS3Function(user: string): string {
  return `s3() { curl -sS --aws-sigv4 aws:amz:us-east-1:s3 --user "${user}" -H 'x-amz-content-sha256: ${hash('sha256', '')}' "$@"; }`;
}

/**
 * Builds the release into /share, starts the servers, and saves the hosts' access key as hosts.json. The heartbeat service
 * appends each ping to /root/slack.jsonl.
 */
export async function prepareRelease(
  { hosts, desk }: Pick<TestCluster, 'hosts' | 'desk'>,
  ...bundleOptions: string[]
): Promise<void> {
  await run(
    process.execPath,
    ['apps/cli/bundle.ts', ...bundleOptions, '--output', hosts.share, process.arch],
    {
      cwd: inRepository(),
    },
  );
  await run('install', ['-D', process.execPath, path.join(hosts.share, 'bin/node')]);
  await startMinio(hosts, 'unused');
  await startWorkstationServers(hosts);
  await desk.sh(`${defineS3Function(Object.values(S3_CREDENTIALS).join(':'))}
    s3 -f -X PUT -H 'x-amz-bucket-object-lock-enabled: true' ${BUCKET}`);
  const policy = buildS3Policy(fillPlaceholders('s3://etcd-backups/prod?region=eu-central-1'), {
    locks: true,
    deletes: true,
  });
  const [accessKey, secretKey] = (await addMinioUser(hosts, 'etcd-hosts', JSON.stringify(policy))).map(
    (each) => each.split('=')[1],
  );
  await desk.sh('umask 077; cat >hosts.json', JSON.stringify({ accessKey, secretKey }));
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
