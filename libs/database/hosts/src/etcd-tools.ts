import { spawn } from 'node:child_process';
import { constants, existsSync, readdirSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import path from 'node:path';
import { DISTRIBUTIONS } from './distributions/table.ts';
import { text } from 'node:stream/consumers';
import { type HostFiles, resolveHostPath, listHostFolder } from './host-files.ts';
import { hasAnyFileOpen, readFileIdentity, readProcessName, listProcesses } from './processes.ts';

export interface EtcdTool {
  /** The path at which this process can run it. */
  readonly path: string;
  readonly program: 'etcdutl' | 'etcdctl' | 'etcd';
  /** Such as 3.5.16. Undefined if the program does not run on this machine. */
  readonly version: string | undefined;
  /** Where it was found: installed on the host, in the member's container, or in any unpacked image. */
  readonly from: 'host' | 'container' | 'image';
}

const PROGRAMS = ['etcdutl', 'etcdctl', 'etcd'] as const;

/**
 * The folders in which container images keep the etcd programs. The etcd and Kubernetes images use /usr/local/bin, and
 * Red Hat's use /usr/bin.
 */
const IMAGE_FOLDERS = ['/usr/local/bin', '/usr/bin', '/bin'];

/**
 * Additional folders to search for etcd programs on a host. kubespray on Flatcar uses /opt/bin, and OpenShift's backup
 * script uses the folder under /etc/kubernetes.
 */
const HOST_FOLDERS = ['/usr/sbin', '/sbin', '/opt/bin', '/etc/kubernetes/static-pod-resources/bin'];

/**
 * Finds the etcd programs that are installed on a host, in the member's container, or in an unpacked image.
 * They are statically linked, so they run outside their container. The result lists `etcdutl` first, and
 * newer versions before older ones.
 *
 * @param dataDir the member's data directory, if the host has a member
 */
export async function findTools(files: HostFiles, dataDir: string | undefined): Promise<EtcdTool[]> {
  const toolsByPath = new Map<string, EtcdTool>();
  const collectToolsFromFolders = async (
    root: string,
    folders: readonly string[],
    from: EtcdTool['from'],
  ): Promise<void> => {
    for (const folder of folders) {
      for (const tool of await findToolsInFolder(root, folder, from)) {
        if (!toolsByPath.has(tool.path)) toolsByPath.set(tool.path, tool);
      }
    }
  };
  await collectToolsFromFolders(
    files.root,
    [...listEnvPathFolders(files), ...IMAGE_FOLDERS, ...HOST_FOLDERS],
    'host',
  );
  const containerRoots = dataDir === undefined ? [] : await findMemberContainerRoots(files, dataDir);
  for (const root of containerRoots) await collectToolsFromFolders(root, IMAGE_FOLDERS, 'container');
  for (const root of await listImageLayers(files))
    await collectToolsFromFolders(root, IMAGE_FOLDERS, 'image');
  return [...toolsByPath.values()].sort(
    (a, b) =>
      PROGRAMS.indexOf(a.program) - PROGRAMS.indexOf(b.program) ||
      (b.version ?? '').localeCompare(a.version ?? '', 'en', { numeric: true }),
  );
}

/** Returns the folders of this process's PATH, which apply only if the process runs on the host itself. */
function listEnvPathFolders({ root }: HostFiles): string[] {
  return root === '/'
    ? (process.env['PATH'] ?? '').split(':').filter((folder) => folder.startsWith('/'))
    : [];
}

/**
 * The folders in which container engines unpack image layers, and the subfolder that is each layer's root.
 */
const LAYERS = [
  ...[
    '/var/lib/containerd',
    ...Object.values(DISTRIBUTIONS).flatMap(({ detection }) =>
      detection?.runsAs === 'embedded' ? detection.containerdRoot : [],
    ),
  ].map((root) => [`${root}/io.containerd.snapshotter.v1.overlayfs/snapshots`, 'fs'] as const),
  ['/var/lib/containers/storage/overlay', 'diff'],
  ['/var/lib/docker/overlay2', 'diff'],
] as const;

/** Lists the roots of all unpacked image layers, as paths of this process. */
async function listImageLayers(files: HostFiles): Promise<string[]> {
  const roots: string[] = [];
  for (const [folder, layerRootSubfolder] of LAYERS) {
    const layerFolderNames = await listHostFolder(files, folder).catch(() => []);
    roots.push(
      ...layerFolderNames.map((name) =>
        path.join(resolveHostPath(files, folder).here, name, layerRootSubfolder),
      ),
    );
  }
  return roots;
}

/**
 * Returns the root of the container in which the member runs, if it runs in one. The member is identified by
 * its open database file and not by its name: anyone who can start a pod can choose a process name, and these
 * programs are run as root.
 */
async function findMemberContainerRoots(files: HostFiles, dataDir: string): Promise<string[]> {
  const databaseFileIdentity = await readFileIdentity(
    resolveHostPath(files, path.posix.join(dataDir, 'member/snap/db')).here,
  );
  if (databaseFileIdentity === undefined) return [];
  const seenRootIdentities = new Set([await readFileIdentity(files.root), await readFileIdentity('/')]);
  const roots: string[] = [];
  for (const hostProcess of await listProcesses(files)) {
    if (
      (await readProcessName(hostProcess)) !== 'etcd' ||
      !(await hasAnyFileOpen(hostProcess, new Set([databaseFileIdentity])))
    )
      continue;
    const root = path.join(hostProcess.folder, 'root');
    const rootIdentity = await readFileIdentity(root);
    if (!seenRootIdentities.has(rootIdentity)) roots.push(root);
    seenRootIdentities.add(rootIdentity);
  }
  return roots;
}

async function findToolsInFolder(root: string, folder: string, from: EtcdTool['from']): Promise<EtcdTool[]> {
  const names = listFolderSync({ root }, folder);
  const tools: EtcdTool[] = [];
  for (const program of PROGRAMS) {
    if (!names.includes(program)) continue;
    const foundProgram = await readProgramPathAndVersion({ root }, path.posix.join(folder, program), program);
    if (foundProgram !== undefined) tools.push({ ...foundProgram, program, from });
  }
  return tools;
}

/** Synchronous, because thousands of calls through the thread pool would be much slower. */
function listFolderSync(files: HostFiles, folder: string): string[] {
  try {
    const { here: localPath } = resolveHostPath(files, folder);
    return existsSync(localPath) ? readdirSync(localPath) : [];
  } catch {
    return [];
  }
}

/** Where systemd searches for a program that is named without a path. */
const FOLDERS = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];

/** Returns the version of an installed etcd. A wrapper script is never run. */
export async function readInstalledVersion(files: HostFiles, program: string): Promise<string | undefined> {
  const candidatePaths = program.startsWith('/')
    ? [program]
    : FOLDERS.map((folder) => path.posix.join(folder, program));
  for (const candidatePath of candidatePaths) {
    const foundProgram = await readProgramPathAndVersion(files, candidatePath, 'etcd');
    if (foundProgram !== undefined) return foundProgram.version;
  }
  return undefined;
}

/** Returns the path and version of a program, or undefined if it is missing or not safe to run. */
async function readProgramPathAndVersion(
  files: HostFiles,
  file: string,
  program: EtcdTool['program'],
): Promise<Pick<EtcdTool, 'path' | 'version'> | undefined> {
  // Without O_NONBLOCK, opening a named pipe would block.
  const openFlags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  let localPath: string;
  let handle: FileHandle;
  try {
    // Links are resolved inside the given root, as they would be in the container.
    localPath = resolveHostPath(files, file).here;
    handle = await open(localPath, openFlags);
  } catch {
    return undefined;
  }
  try {
    if (!(await isSafeBinary(handle))) return undefined;
    // `spawn` throws if root may not change its user, as in the units that write to a folder store.
    const version = await readProgramVersion(handle, program).catch(() => undefined);
    return { path: localPath, version };
  } finally {
    await handle.close();
  }
}

const ELF = Buffer.from('\u007fELF', 'latin1');

/**
 * Whether a file is an executable binary. Scripts are rejected, because they could start anything. When this
 * process is root, the file must also belong to root and be writable only by root.
 */
async function isSafeBinary(handle: FileHandle): Promise<boolean> {
  const { mode, uid } = await handle.stat();
  if ((mode & constants.S_IFMT) !== constants.S_IFREG || (mode & 0o111) === 0) return false;
  if (process.getuid!() === 0 && (uid !== 0 || (mode & 0o022) !== 0)) return false;
  const { buffer: magicBytes } = await handle.read(Buffer.alloc(ELF.length), 0, ELF.length, 0);
  return magicBytes.equals(ELF);
}

/** The uid and gid of `nobody`. */
const UNPRIVILEGED_ID = 65_534;

/**
 * Runs a program to get its version, or returns undefined if it cannot run. The program may come from any image on the
 * host, so it runs as `nobody` and is executed through the file descriptor that passed the safety check.
 */
async function readProgramVersion(
  handle: FileHandle,
  program: EtcdTool['program'],
): Promise<string | undefined> {
  const child = spawn('/proc/self/fd/3', [program === 'etcd' ? '--version' : 'version'], {
    argv0: program,
    stdio: ['ignore', 'pipe', 'ignore', handle.fd],
    // An empty environment keeps `ETCD_*` variables and secrets away from the program.
    env: {},
    cwd: '/',
    timeout: 10_000,
    killSignal: 'SIGKILL',
    ...(process.getuid!() === 0 ? { uid: UNPRIVILEGED_ID, gid: UNPRIVILEGED_ID } : {}),
  });
  const emptyOutputOnSpawnError = new Promise<string>((resolve) => {
    child.once('error', () => {
      resolve('');
    });
  });
  return parseVersionOutput(await Promise.race([text(child.stdout!), emptyOutputOnSpawnError]));
}

/** Parses output such as `etcd Version: 3.5.16` or `etcdutl version: 3.6.0`. */
export function parseVersionOutput(output: string): string | undefined {
  return /^etcd(?:ctl|utl)? version: v?(\d+\.\d+\.\d+\S*)/im.exec(output)?.[1];
}
