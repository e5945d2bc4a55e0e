/* What a rehearsal asks of the spare host, in addition to the operations of a recovery. */
import { listHostFolder, listProcesses, readInstalledVersion, readProcessName } from '@etcd-kloset/hosts';
import { type HostContext } from '../../host-context.ts';
import { requireDiskSpaceForRestore } from '../preconditions.ts';
import { runOnHost, runsOnHostItself } from '../run-on-host.ts';
import { type RehearsalCheck, type RehearsalJob } from './job.ts';
import { CTR_IMAGES, runOrThrow } from './programs.ts';
import { requireSandboxSupport, runInSandbox } from './sandbox.ts';
import { createWorkspace, type Workspace } from './workspace.ts';

/** The kubelet is not among them, because it keeps restarting on a blank host. */
const CLUSTER_PROCESS = /^(etcd|kube-apiserver|kube-proxy|kubelite|k0s|k3s.*|rke2)$/;

export interface SpareOperations {
  /** Returns a sign of a cluster that the host's configuration files may not show. */
  findClusterActivity(): Promise<string | undefined>;
  /** @returns the rehearsal's folder, which is removed at the latest when this process ends */
  beginRehearsal(databaseBytes: number): Promise<string>;
  /** Pulls an image unless containerd has it. @returns why that failed */
  pullImage(image: string): Promise<string | undefined>;
  readEtcdVersion(program: string): Promise<string | undefined>;
  runRehearsal(job: RehearsalJob): Promise<RehearsalCheck[]>;
  endRehearsal(): Promise<void>;
}

export function createSpareOperations(context: HostContext): SpareOperations {
  const { hostFileSystem, report, signal } = context;
  let workspace: Workspace | undefined;
  return {
    async findClusterActivity() {
      if ((await listHostFolder(hostFileSystem, '/var/lib/kubelet/pods')).length > 0)
        return 'its kubelet has pods';
      const processes = runsOnHostItself(hostFileSystem) ? await listProcesses(hostFileSystem) : [];
      const name = (await Promise.all(processes.map(readProcessName))).find((each) =>
        CLUSTER_PROCESS.test(each),
      );
      return name && `it runs ${name}`;
    },
    async beginRehearsal(databaseBytes) {
      workspace = await createWorkspace(hostFileSystem);
      await requireSandboxSupport(signal);
      await requireDiskSpaceForRestore(workspace.folder, databaseBytes);
      return workspace.folder;
    },
    async pullImage(image) {
      const images = await runOrThrow('ctr', [...CTR_IMAGES, 'list', '--quiet'], signal);
      if (images.split('\n').includes(image)) return undefined;
      report.note(`pulling ${image}`);
      // Only crictl uses the mirrors and credentials in containerd's configuration.
      if ((await runOnHost('crictl', ['pull', image], signal)).ok) return undefined;
      // The progress display of ctr would overflow the output buffer.
      const { ok, stderr } = await runOnHost(
        'sh',
        ['-c', 'exec ctr "$@" >/dev/null', 'ctr', ...CTR_IMAGES, 'pull', image],
        signal,
      );
      return ok ? undefined : stderr.split('\n').at(-1)!;
    },
    readEtcdVersion: (program) => readInstalledVersion({ root: '/' }, program),
    runRehearsal: (job) => runInSandbox(context, job, workspace!),
    async endRehearsal() {
      await workspace?.remove();
    },
  };
}
