/* Runs in the sandbox: starts the backup's API server on the restored etcd, and reads from it as the administrator. */
import { formatCountWithNoun, formatNameList } from '@etcd-kloset/errors';
import { type EtcdClient } from '@etcd-kloset/etcd';
import { resolveHostPath } from '@etcd-kloset/hosts';
import { hasFailed } from '../../check-result.ts';
import { type HostContext } from '../../host-context.ts';
import { type ApiAnswer, createHostProbes } from '../host-probes.ts';
import { checkSecrets } from './check-secrets.ts';
import { API_SERVER_PORT, type ApiServerPlan, type RehearsalCheck, type RehearsalJob } from './job.ts';
import { runOrThrow, startServer } from './programs.ts';
import { getRootFolder, USER_AND_GROUP } from './root-folder.ts';

type Get = (path: string) => Promise<ApiAnswer>;

export async function checkKubernetes(
  context: HostContext,
  job: RehearsalJob,
  plan: ApiServerPlan,
  client: EtcdClient,
): Promise<RehearsalCheck[]> {
  const skipped: RehearsalCheck = { name: 'api-server', status: 'skipped', detail: 'it was not started' };
  if (plan.missingFiles.length > 0) {
    const detail = `the backup lacks ${formatNameList(plan.missingFiles)}`;
    return [
      {
        name: 'files',
        status: 'failed',
        detail,
        remedy: 'Check these files on the control-plane hosts, and take a new backup.',
      },
      skipped,
    ];
  }
  const secrets = await checkSecrets(client, plan);
  return [
    secrets,
    hasFailed(secrets) ? skipped : await checkApiServer(context, job, plan, secrets.status === 'passed'),
  ];
}

async function checkApiServer(
  context: HostContext,
  { folder, timeoutMs }: RehearsalJob,
  plan: ApiServerPlan,
  canReadSecrets: boolean,
): Promise<RehearsalCheck> {
  const { report, signal } = context;
  const name = 'api-server';
  report.note('starting the API server');
  report.waitingFor('the API server is not ready yet');
  const files = { root: getRootFolder(folder) };
  await runOrThrow('mount', ['-t', 'proc', 'proc', resolveHostPath(files, '/proc').here], signal);
  const probes = createHostProbes({ ...context, hostFileSystem: files });
  const get: Get = (resource) =>
    probes.getFromApiServer({ server: `https://127.0.0.1:${API_SERVER_PORT}`, path: resource });
  const startProblem = await startServer(
    'chroot',
    [`--userspec=${USER_AND_GROUP}`, files.root, ...plan.command],
    {
      variables: plan.variables,
      async findProblem() {
        // Without its KMS, the API server cannot fill its cache of Secrets, and is therefore never completely ready.
        const { ok, text } = await get(
          canReadSecrets ? '/readyz?exclude=kms-providers' : '/api/v1/namespaces?limit=1',
        );
        return ok ? undefined : text;
      },
      timeoutMs,
      signal,
    },
  );
  // The missing KMS may be the cause of any problem, which then says nothing about the backup.
  const status = canReadSecrets ? 'failed' : 'warning';
  if (startProblem !== undefined)
    return { name, status, detail: `the API server did not become ready\n${startProblem}` };
  const counts: string[] = [];
  for (const noun of ['namespace', 'node', 'pod', ...(canReadSecrets ? ['Secret'] : [])]) {
    const count = await countObjects(get, `${noun.toLowerCase()}s`);
    if (typeof count === 'string')
      return { name, status, detail: `the API server does not list the ${noun}s\n${count}` };
    counts.push(formatCountWithNoun(count, noun));
  }
  return { name, status: 'passed', detail: `it serves ${formatNameList(counts)}` };
}

/** @returns the number of objects, or why they cannot be listed */
async function countObjects(get: Get, resource: string): Promise<number | string> {
  let count = 0;
  let token = '';
  do {
    const { ok, text } = await get(`/api/v1/${resource}?limit=100&continue=${encodeURIComponent(token)}`);
    if (!ok) return text;
    const { items, metadata } = JSON.parse(text) as { items: unknown[]; metadata: { continue?: string } };
    count += items.length;
    token = metadata.continue ?? '';
  } while (token !== '');
  return count;
}
