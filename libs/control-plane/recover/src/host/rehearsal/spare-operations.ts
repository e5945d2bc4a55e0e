/* What a rehearsal asks of the spare host, in addition to the operations of a recovery. */
import { listHostFolder, listProcesses, readInstalledVersion, readProcessName } from '@etcd-kloset/hosts';
import { type HostContext } from '../../host-context.ts';
import { requireDiskSpaceForRestore } from '../preconditions.ts';
import { runsOnHostItself } from '../run-on-host.ts';
import { type RehearsalCheck, type RehearsalJob } from './job.ts';
import { requireNoHostFault } from './programs.ts';
import { createRootFolder } from './root-folder.ts';
import { requireSandboxSupport, runInSandbox } from './sandbox.ts';
import { createWorkspace, type Workspace } from './workspace.ts';

/** The kubelet is not among them, because it keeps restarting on a blank host. */
const CLUSTER_PROCESS = /^(etcd|kube-apiserver|kube-proxy|kubelite|k0s|k3s.*|rke2)$/;

export interface SpareOperations {
  /** Returns a sign of a cluster that the host's configuration files may not show. */
  findClusterActivity(): Promise<string | undefined>;
  /** @returns the rehearsal's folder, which is removed at the latest when this process ends */
  beginRehearsal(databaseBytes: number): Promise<string>;
  readEtcdVersion(program: string): Promise<string | undefined>;
  runRehearsal(job: RehearsalJob): Promise<RehearsalCheck[]>;
  endRehearsal(): Promise<void>;
}

export function createSpareOperations(context: HostContext): SpareOperations {
  const { hostFileSystem, signal } = context;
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
    readEtcdVersion: (program) => readInstalledVersion({ root: '/' }, program),
    async runRehearsal(job) {
      if (job.apiServer !== undefined) await createRootFolder(job.folder, job.apiServer, signal);
      const checks = await runInSandbox(context, job, workspace!);
      for (const { status, detail } of checks) if (status !== 'passed') requireNoHostFault(detail);
      return checks;
    },
    async endRehearsal() {
      await workspace?.remove();
    },
  };
}
