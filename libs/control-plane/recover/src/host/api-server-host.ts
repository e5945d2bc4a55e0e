/* The operations on a control-plane host whose etcd runs on other hosts. Each can be repeated. */
import { readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  CONFIG_FILES,
  CONFIG_FOLDER,
  type ControlPlanePods,
  findControlPlanePods,
  HELD_MANIFESTS_FOLDER,
  readOptionalFile,
  updateEnvironmentFile,
} from '@etcd-kloset/hosts';
import { type AttachedFile } from '@etcd-kloset/restore';
import { type HostContext } from '../host-context.ts';
import { STATE_FOLDER } from '../host-folders.ts';
import {
  getDisabledManifestPath,
  restartKubelet,
  startControlPlanePods,
  stopEtcdAndControlPlane,
} from './host-control.ts';
import { createHostProbes } from './host-probes.ts';
import { writeStateFile } from './journal.ts';
import { removeRestoredFiles, restoreAttachedFiles } from './restore-attachments.ts';
import { runOnHost, runsOnHostItself } from './run-on-host.ts';
import {
  finalizeNewControlPlaneNode,
  issueHostCertificates,
  type NewHostSetup,
  removeIssuedFiles,
  startOtherPods,
} from './set-up-new-kubeadm-host.ts';
import { waitForApiServer } from './wait-for-api-server.ts';

const STATE_FILE = 'api-server.json';

/** What a recovery changes on this host, stored so that it can be resumed or undone. It is a stored format. */
export interface ApiServerState {
  /** The id of the recovery. */
  readonly recovery: string;
  readonly newHost?: NewHostSetup | undefined;
  /** Set if the API server must use other etcd hosts. */
  readonly etcdServers?: Readonly<Record<'before' | 'after', readonly string[]>> | undefined;
}

export function createApiServerOperations(context: HostContext) {
  const { hostFileSystem, signal } = context;
  const stateFile = path.join(hostFileSystem.root, STATE_FOLDER, STATE_FILE);
  const findPods = (): Promise<ControlPlanePods | undefined> =>
    findControlPlanePods(hostFileSystem, HELD_MANIFESTS_FOLDER);
  const startPods = async (
    etcdServers: readonly string[] | undefined,
    wait?: () => Promise<void>,
  ): Promise<void> => {
    const pods = (await findPods())!;
    if (etcdServers !== undefined) {
      await rewriteHeldManifests(context, pods, etcdServers);
      await redirectBackups(context, etcdServers);
    }
    await restartKubelet(hostFileSystem, signal);
    await startControlPlanePods({ hostFileSystem, member: pods }, wait);
  };
  return {
    async inspectApiServer() {
      const text = await readOptionalFile(stateFile);
      return {
        pods: await findPods(),
        state: text === undefined ? undefined : (JSON.parse(text) as ApiServerState),
      };
    },
    async prepareApiServer({ state, missing }: { state: ApiServerState; missing: readonly AttachedFile[] }) {
      await writeStateFile(hostFileSystem, STATE_FILE, `${JSON.stringify(state, undefined, 2)}\n`);
      await restoreAttachedFiles(context, missing, state.recovery);
      if (state.newHost !== undefined) await issueHostCertificates(context, state.newHost);
    },
    async stopApiServer(): Promise<void> {
      const pods = await findPods();
      if (pods !== undefined) await stopEtcdAndControlPlane({ ...context, member: pods });
    },
    async startApiServer({ newHost, etcdServers }: ApiServerState): Promise<void> {
      await startOtherPods(context, newHost);
      await startPods(etcdServers?.after, async () => {
        if (runsOnHostItself(hostFileSystem)) await waitForApiServer(createHostProbes(context), context);
      });
      if (newHost !== undefined) await finalizeNewControlPlaneNode(context, newHost);
    },
    /** Returns the host to its state before the recovery. */
    async undoApiServer({ recovery, newHost, etcdServers }: ApiServerState): Promise<void> {
      if (newHost !== undefined) await removeIssuedFiles(context, newHost);
      await removeRestoredFiles(context, recovery);
      if (newHost === undefined) await startPods(etcdServers?.before);
      await rm(stateFile, { force: true });
    },
  };
}

async function rewriteHeldManifests(
  { hostFileSystem }: HostContext,
  pods: ControlPlanePods,
  etcdServers: readonly string[],
): Promise<void> {
  for (const manifest of pods.manifests.filter((each) => each.includes(HELD_MANIFESTS_FOLDER))) {
    const file = getDisabledManifestPath(hostFileSystem, pods, manifest);
    await replaceFile(file, replaceEtcdServers(await readFile(file), etcdServers));
  }
}

/** The backups of this host use the same endpoints as its API server. */
async function redirectBackups(
  { hostFileSystem, signal }: HostContext,
  etcdServers: readonly string[],
): Promise<void> {
  const file = path.join(hostFileSystem.root, CONFIG_FOLDER, CONFIG_FILES.variables);
  const text = await readOptionalFile(file);
  if (text === undefined) return;
  await replaceFile(file, updateEnvironmentFile(text, { ETCDCTL_ENDPOINTS: etcdServers.join(',') }));
  if (runsOnHostItself(hostFileSystem))
    await runOnHost('systemctl', ['try-restart', '--no-block', 'etcd-follow.service'], signal);
}

async function replaceFile(file: string, content: string | Uint8Array): Promise<void> {
  await writeFile(`${file}.new`, content, { mode: (await stat(file)).mode, flush: true });
  await rename(`${file}.new`, file);
}

export function replaceEtcdServers(manifest: Uint8Array, etcdServers: readonly string[]): Buffer {
  const text = Buffer.from(manifest).toString();
  return Buffer.from(text.replaceAll(/(?<=--etcd-servers=)[^\s"']+/g, () => etcdServers.join(',')));
}
