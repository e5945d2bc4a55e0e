import { mkdir, readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  findProcessesStartedFrom,
  HELD_MANIFESTS_FOLDER,
  type HostFiles,
  resolveHostPath,
  describeProcessesStartedFrom,
  describeProcessesWithFilesOpen,
} from '@etcd-kloset/hosts';
import { OWN_PREFIX } from '@etcd-kloset/restore';
import { pollUntil } from '@etcd-kloset/timing';
import { RecoverError } from '../errors.ts';
import { type HostReport } from '../host-context.ts';
import { recordDependentUnits } from './dependent-units.ts';
import { isFolder, type RecoverableMember } from './member-folders.ts';
import { runsOnHostItself, runOnHost } from './run-on-host.ts';

/**
 * How long to wait for etcd and the control plane to stop. The kubelet scans its manifest folder every 20 seconds, and
 * gives a pod another 30 seconds to stop.
 */
const STOP_MS = 180_000;
const POLL_MS = 250;
/**
 * How long etcd gets to stop before it is killed with SIGKILL. The period is short, because a leader would spend many
 * seconds on transferring leadership to members that are stopping too. etcd's write-ahead log makes a kill safe.
 */
const ETCD_GRACE_MS = 2000;

/** A member, or only the control plane of a host whose etcd runs elsewhere. */
type Programs = Pick<RecoverableMember, 'manifests' | 'manifestFolder'> &
  Partial<Pick<RecoverableMember, 'unit' | 'dataDir'>>;

interface MemberContext<Member = RecoverableMember> {
  readonly hostFileSystem: HostFiles;
  readonly member: Member;
  readonly report?: Pick<HostReport, 'waitingFor'>;
  readonly signal: AbortSignal;
}

/** Whether static pods on this host use its etcd. The last manifest is that of etcd, unless a unit runs it. */
export function hasControlPlanePods({ manifests, unit }: RecoverableMember): boolean {
  return manifests.length > (unit === undefined ? 1 : 0);
}

/**
 * Stops the control plane and etcd, and keeps them stopped across a reboot. It is idempotent.
 *
 * The API server must stop before etcd's data is replaced, because its caches hold the old data.
 *
 * @throws RecoverError `recover.still-runs`, `recover.host-failed`
 */
export async function stopEtcdAndControlPlane({
  hostFileSystem,
  member,
  report,
  signal,
}: MemberContext<Programs>): Promise<void> {
  for (const manifestPath of member.manifests) await disableStaticPod(hostFileSystem, member, manifestPath);
  if (member.unit !== undefined) await stopUnitAndBlockRestart(hostFileSystem, member.unit, signal);
  const disabledManifestPaths = member.manifests.map((manifestPath) =>
    getDisabledManifestPath(hostFileSystem, member, manifestPath),
  );
  const startedAtMs = Date.now();
  let runningProcessDescriptions: string[] = [];
  const terminateAndCheckStopped = async (): Promise<boolean> => {
    // The first poll only lists the processes and signals none. The pause after it lets the kubelet notice that the
    // manifests are gone.
    if (runningProcessDescriptions.length > 0)
      await terminateStaticPodProcesses(
        hostFileSystem,
        disabledManifestPaths,
        Date.now() > startedAtMs + ETCD_GRACE_MS,
      );
    const processesWithDatabaseOpen = await describeProcessesWithFilesOpen(
      hostFileSystem,
      await listDatabaseFiles(hostFileSystem, member),
    );
    runningProcessDescriptions = [
      ...new Set([
        ...processesWithDatabaseOpen,
        ...(await describeProcessesStartedFrom(hostFileSystem, disabledManifestPaths)),
      ]),
    ];
    if (runningProcessDescriptions.length > 0)
      report?.waitingFor(`${runningProcessDescriptions.join(', ')} must stop`);
    return runningProcessDescriptions.length === 0;
  };
  await pollUntil(terminateAndCheckStopped, {
    intervalMs: POLL_MS,
    timeoutMs: STOP_MS,
    onTimeout: () => {
      throw new RecoverError('recover.still-runs', `${runningProcessDescriptions.join(', ')} did not stop`, {
        advice: 'Stop it.',
      });
    },
    signal,
  });
}

/** The control-plane processes that can be killed at once. The kernel truncates process names to 15 characters. */
const STATELESS_PROCESS_NAMES = ['kube-apiserver', 'kube-controller', 'kube-scheduler'];

/**
 * Terminates the processes of the static pods whose manifests were moved away, without waiting for the kubelet. The
 * kubelet gives an API server whose etcd is gone 30 s to end. And a kubelet that has not reached an API server since it
 * started, as after a reboot without a quorum, stops no pod at all.
 */
async function terminateStaticPodProcesses(
  hostFileSystem: HostFiles,
  manifests: readonly string[],
  isEtcdGracePeriodOver: boolean,
): Promise<void> {
  if (!runsOnHostItself(hostFileSystem)) return;
  for (const { pid, name } of await findProcessesStartedFrom(hostFileSystem, manifests)) {
    try {
      if (STATELESS_PROCESS_NAMES.includes(name)) process.kill(pid, 'SIGKILL');
      else if (name === 'etcd') process.kill(pid, isEtcdGracePeriodOver ? 'SIGKILL' : 'SIGTERM');
    } catch {
      // Ignore the failure: either the process has already exited, or the kubelet will terminate it.
    }
  }
}

/**
 * Lists the member's database file and those that were moved aside. An etcd that started just before the move
 * keeps its file open.
 */
async function listDatabaseFiles(hostFileSystem: HostFiles, { dataDir }: Programs): Promise<string[]> {
  if (dataDir === undefined) return [];
  const { here: localDataDir } = resolveHostPath(hostFileSystem, dataDir);
  const recoveryFolderNames = (await readdir(localDataDir).catch(() => [])).filter((name) =>
    name.startsWith(OWN_PREFIX),
  );
  return ['', ...recoveryFolderNames].map((folder) =>
    path.join(localDataDir, folder, 'member', 'snap', 'db'),
  );
}

/**
 * Starts etcd, but not the control plane. It is idempotent.
 *
 * @throws RecoverError `recover.host-failed`, also if there is no data, because etcd would then start an empty
 * cluster
 */
export async function startEtcd({ hostFileSystem, member, signal }: MemberContext): Promise<void> {
  if (!(await hasMemberFolder(hostFileSystem, member))) {
    throw new RecoverError('recover.host-failed', `there is no etcd data in ${member.dataDir}`, {
      advice: 'Check that its disk is mounted.',
    });
  }
  if (member.manifests.length > 0) await restartKubelet(hostFileSystem, signal);
  // etcd's own manifest is the last in the list.
  const etcdManifest = member.unit === undefined ? member.manifests.at(-1) : undefined;
  if (etcdManifest !== undefined) await enableStaticPod(hostFileSystem, member, etcdManifest);
  if (member.unit !== undefined) await unblockAndStartUnit(hostFileSystem, member.unit, signal);
}

/**
 * The kubelet remembers crashes of the old pods, and would delay their start by up to five minutes. Call this before
 * the manifests return: if the kubelet ends while it creates a pod, containerd can refuse that pod for a minute.
 */
export async function restartKubelet(hostFileSystem: HostFiles, signal: AbortSignal): Promise<void> {
  if (!runsOnHostItself(hostFileSystem)) return;
  // The recovery may have restored the kubelet's unit.
  await runOnHost('systemctl', ['daemon-reload'], signal);
  await runOnHost('systemctl', ['restart', 'kubelet'], signal);
}

/**
 * Starts the static pods that use etcd.
 *
 * @param waitForApiServer delays the controller manager. A controller manager that becomes the leader while its API
 * server is still unhealthy exits after 10 s, and no controller runs until its lease has expired.
 */
export async function startControlPlanePods(
  { hostFileSystem, member }: Pick<MemberContext<Programs>, 'hostFileSystem' | 'member'>,
  waitForApiServer?: () => Promise<void>,
): Promise<void> {
  const { first: manifestsToEnableFirst = [], last: controllerManagerManifests = [] } = Object.groupBy(
    member.manifests,
    (manifestPath) => (path.basename(manifestPath).includes('controller-manager') ? 'last' : 'first'),
  );
  for (const manifestPath of manifestsToEnableFirst)
    await enableStaticPod(hostFileSystem, member, manifestPath);
  if (controllerManagerManifests.length > 0) await waitForApiServer?.();
  for (const manifestPath of controllerManagerManifests)
    await enableStaticPod(hostFileSystem, member, manifestPath);
}

export async function hasMemberFolder(
  hostFileSystem: HostFiles,
  { dataDir }: RecoverableMember,
): Promise<boolean> {
  return isFolder(resolveHostPath(hostFileSystem, path.join(dataDir, 'member')).here);
}

/** Stops a static pod by moving its manifest out of the kubelet's folder. */
export async function disableStaticPod(
  hostFileSystem: HostFiles,
  member: Programs,
  manifestPath: string,
): Promise<void> {
  const {
    active: activePath,
    detected: detectedPath,
    disabled: disabledPath,
  } = resolveManifestPaths(hostFileSystem, member, manifestPath);
  // A manifest that the operator had already moved away also goes to `HELD_MANIFESTS_FOLDER`, and its pod is later
  // started with the others.
  const sourcePath = (await pathExists(activePath)) ? activePath : detectedPath;
  if (sourcePath === disabledPath || !(await pathExists(sourcePath))) return;
  await withManifestMoveError(manifestPath, async () => {
    await mkdir(path.dirname(disabledPath), { recursive: true, mode: 0o700 });
    // An earlier recovery may have left a manifest here, because a new manifest had taken its place. Keep the old one
    // under another name.
    if (await pathExists(disabledPath))
      await rename(disabledPath, `${disabledPath}.${new Date().toISOString()}`);
    await rename(sourcePath, disabledPath);
  });
}

/** Starts a static pod by moving its manifest back into the kubelet's folder. */
async function enableStaticPod(
  hostFileSystem: HostFiles,
  member: Programs,
  manifestPath: string,
): Promise<void> {
  const { active: activePath, disabled: disabledPath } = resolveManifestPaths(
    hostFileSystem,
    member,
    manifestPath,
  );
  // Never overwrite a manifest that the operator has put there in the meantime.
  if (!(await pathExists(disabledPath)) || (await pathExists(activePath))) return;
  await withManifestMoveError(manifestPath, async () => {
    await mkdir(path.dirname(activePath), { recursive: true });
    await rename(disabledPath, activePath);
  });
}

/** Returns the path of a manifest while its pod is stopped. */
export function getDisabledManifestPath(
  hostFileSystem: HostFiles,
  member: Programs,
  manifestPath: string,
): string {
  return resolveManifestPaths(hostFileSystem, member, manifestPath).disabled;
}

/**
 * Returns a manifest's path in the kubelet's folder (`active`), where it was detected (`detected`), and while it is
 * stopped (`disabled`).
 */
function resolveManifestPaths(
  hostFileSystem: HostFiles,
  { manifestFolder }: Programs,
  manifestPath: string,
): Record<'active' | 'detected' | 'disabled', string> {
  const folder = resolveHostPath(hostFileSystem, manifestFolder ?? path.dirname(manifestPath)).here;
  const name = path.basename(manifestPath);
  return {
    active: path.join(folder, name),
    detected: resolveHostPath(hostFileSystem, manifestPath).here,
    disabled: path.join(path.dirname(folder), HELD_MANIFESTS_FOLDER, name),
  };
}

async function withManifestMoveError(manifestPath: string, move: () => Promise<void>): Promise<void> {
  try {
    await move();
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    throw new RecoverError('recover.host-failed', `the manifest ${manifestPath} cannot be moved (${code})`, {
      advice:
        code === 'EXDEV'
          ? 'Its folder is a separate file system. Move the manifests out of it by hand, then run this command again.'
          : 'Run the recovery as root on the host.',
      cause,
    });
  }
}

async function pathExists(file: string): Promise<boolean> {
  return (await stat(file).catch(() => undefined)) !== undefined;
}

/**
 * A systemd drop-in that keeps the unit from starting; `/` always exists, so its condition never holds.
 * Without it, a reboot or a configuration manager could start etcd while its data directory is empty, and
 * etcd would create a new cluster.
 */
const HOLD_DROP_IN = `# A recovery of etcd is under way. \`etcd-kloset recover\`, or \`recover --undo\`, takes this file away.
[Unit]
ConditionPathExists=!/
`;

function getSystemdDropInPath({ root }: HostFiles, unit: string): string {
  return path.join(root, 'etc/systemd/system', `${unit}.d`, 'etcd-kloset-recovery.conf');
}

/** Stops a unit, and keeps it stopped. */
async function stopUnitAndBlockRestart(
  hostFileSystem: HostFiles,
  unit: string,
  signal: AbortSignal,
): Promise<void> {
  const dependentUnits = await recordDependentUnits({ hostFileSystem, signal }, unit);
  const dropInPath = getSystemdDropInPath(hostFileSystem, unit);
  await mkdir(path.dirname(dropInPath), { recursive: true });
  await writeFile(dropInPath, HOLD_DROP_IN);
  await runSystemctl(['daemon-reload'], signal);
  // systemctl waits only for the units that it is given. One that has vanished since it was recorded is no failure.
  if (dependentUnits.length > 0) await runOnHost('systemctl', ['stop', ...dependentUnits], signal);
  await runSystemctl(['stop', unit], signal);
}

async function unblockAndStartUnit(
  hostFileSystem: HostFiles,
  unit: string,
  signal: AbortSignal,
): Promise<void> {
  await rm(getSystemdDropInPath(hostFileSystem, unit), { force: true });
  await runSystemctl(['daemon-reload'], signal);
  // Without `--no-block`, systemctl would wait until etcd serves, which needs the other members.
  await runSystemctl(['start', '--no-block', unit], signal);
}

export async function runSystemctl(args: readonly string[], signal: AbortSignal): Promise<void> {
  const { ok, stderr } = await runOnHost('systemctl', args, signal);
  if (ok) return;
  const unit = args.at(-1)!;
  throw new RecoverError('recover.host-failed', `systemctl ${args.join(' ')} failed: ${stderr}`, {
    advice: `See \`systemctl status ${unit}\` and \`journalctl -u ${unit}\`.`,
  });
}
