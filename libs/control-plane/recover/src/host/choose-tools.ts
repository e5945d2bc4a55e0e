import { access, constants, copyFile, mkdir, mkdtemp, rm, statfs, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { formatBytes } from '@etcd-kloset/errors';
import { type EtcdTool, detectEtcdMember, findTools, HostError, type HostFiles } from '@etcd-kloset/hosts';
import { RecoverError } from '../errors.ts';
import { PROGRAM_FOLDERS, RESERVED_BYTES } from '../host-folders.ts';
import { hasImage, withMountedImage } from './containerd.ts';
import { type RecoverableMember } from './member-folders.ts';
import { runsOnHostItself } from './run-on-host.ts';

/**
 * Finds the best program on this host for restoring a snapshot: one of the snapshot's minor version, or else
 * the next newer one. On kubeadm hosts it is in etcd's container.
 *
 * Programs in other containers or in unused images are only suggested, never run. A recovery runs as root,
 * and anyone who can start a pod could have put them there.
 */
export async function findRestoreToolOnHost(
  hostFileSystem: HostFiles,
  version: string | undefined,
): Promise<RestoreTools> {
  const { member } = await detectEtcdMember(hostFileSystem).catch((error: unknown) => {
    // The host has several etcd members or none, so no container can be identified as etcd's and trusted.
    if (error instanceof HostError) return { member: undefined };
    throw error;
  });
  return selectRestoreTool(await findTools(hostFileSystem, member?.dataDir), version);
}

interface RestoreTools {
  readonly tool: EtcdTool | undefined;
  readonly inImage: EtcdTool | undefined;
}

function selectRestoreTool(allTools: readonly EtcdTool[], version: string | undefined): RestoreTools {
  const tools = allTools.filter(canRestore);
  return {
    tool: selectBestTool(tools.filter(isNotFromImage), version),
    inImage: selectBestTool(
      tools.filter((tool) => !isNotFromImage(tool)),
      version,
    ),
  };
}

interface HostTools {
  /** The best program of the host for restoring the snapshot. */
  readonly restore: string | undefined;
  readonly etcd: string | undefined;
  /** A program found in a container image on the host. It is only suggested to the operator, never run. */
  readonly inImage: EtcdTool | undefined;
  /** The image that etcd's manifest names, if the host needs its programs and containerd does not have it yet. */
  readonly imageToPull: string | undefined;
}

type ToolMember = Pick<RecoverableMember, 'dataDir' | 'version' | 'image'>;

/** @param snapshotEtcdVersion the etcd version of the snapshot */
export async function findHostTools(
  hostFileSystem: HostFiles,
  member: ToolMember,
  snapshotEtcdVersion: string | undefined,
): Promise<HostTools> {
  const version = snapshotEtcdVersion ?? member.version;
  const selectTools = (allTools: readonly EtcdTool[]) => ({
    ...selectRestoreTool(allTools, version),
    etcd: selectBestTool(
      allTools.filter((tool) => tool.program === 'etcd' && isNotFromImage(tool)),
      member.version,
    ),
  });
  const allTools = await findTools(hostFileSystem, member.dataDir);
  const bestToolsOnHost = selectTools(allTools);
  const isCompatible =
    isSameMinor(bestToolsOnHost.tool?.version, version) &&
    isSameMinor(bestToolsOnHost.etcd?.version, member.version);
  const image = isCompatible || !runsOnHostItself(hostFileSystem) ? undefined : member.image;
  const isImagePresent = image === undefined ? undefined : await hasImage(image);
  const { tool, etcd, inImage } =
    isImagePresent === true
      ? selectTools([...allTools, ...(await copyToolsFromImage(hostFileSystem, image!))])
      : bestToolsOnHost;
  return {
    restore: tool?.path,
    etcd: etcd?.path,
    inImage,
    imageToPull: isImagePresent === false ? image : undefined,
  };
}

/**
 * Copies the programs out of the image that etcd's manifest names, because a crashing etcd has no running
 * container. That image is as trustworthy as the container.
 */
async function copyToolsFromImage(hostFileSystem: HostFiles, image: string): Promise<EtcdTool[]> {
  const mountFolder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-image-'));
  let isMounted = false;
  return withMountedImage(image, mountFolder, async () => {
    isMounted = true;
    const copiedTools: EtcdTool[] = [];
    for (const tool of await findTools({ root: mountFolder }, undefined))
      copiedTools.push({ ...tool, from: 'container', path: await copyTool(hostFileSystem, tool.path) });
    return copiedTools;
  }).catch((error: unknown) => {
    // The programs can still come from another host, or from the workstation.
    if (isMounted) throw error;
    return [];
  });
}

/** Copies a program that is inside a container to the host, because it disappears when the container stops. */
export async function copyToolIfInContainer(hostFileSystem: HostFiles, program: string): Promise<string> {
  return /\/proc\/\d+\/root\//.test(program) ? copyTool(hostFileSystem, program) : program;
}

async function copyTool(hostFileSystem: HostFiles, program: string): Promise<string> {
  const copyPath = path.join(await makeToolFolder(hostFileSystem), path.basename(program));
  try {
    await copyFile(program, copyPath);
  } catch (error) {
    await rm(copyPath, { force: true });
    throw error;
  }
  return copyPath;
}

/** An upper bound for the file size of one etcd program. */
const TOOL_BYTES = 50_000_000;

/**
 * Returns a folder from which programs can be run, and which has space for one more.
 *
 * @throws RecoverError `recover.host-failed`
 */
export async function makeToolFolder({ root }: HostFiles): Promise<string> {
  for (const parent of PROGRAM_FOLDERS) {
    const folder = path.join(root, parent, 'bin');
    if (await isFolderUsableForTool(folder)) return folder;
  }
  throw new RecoverError(
    'recover.host-failed',
    `cannot copy etcd's programs to ${PROGRAM_FOLDERS.join(' or ')}`,
    {
      advice: `One of these folders needs ${formatBytes(TOOL_BYTES + RESERVED_BYTES)} of free space on a writable file system without noexec.`,
    },
  );
}

async function isFolderUsableForTool(folder: string): Promise<boolean> {
  const probeFile = path.join(folder, '.probe');
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await writeFile(probeFile, '', { mode: 0o700 });
    // The check for execute permission fails on a file system that is mounted with noexec.
    await access(probeFile, constants.X_OK);
    const { bavail, bsize } = await statfs(folder);
    return bavail * bsize >= TOOL_BYTES + RESERVED_BYTES;
  } catch {
    return false;
  } finally {
    await rm(probeFile, { force: true }).catch(() => undefined);
  }
}

/** Whether a program fits the required version. Any program fits if that version is unknown. */
export function isSameMinor(version: string | undefined, required: string | undefined): boolean {
  return version !== undefined && (required === undefined || parseMinor(version) === parseMinor(required));
}

function isNotFromImage({ from: toolOrigin }: EtcdTool): boolean {
  return toolOrigin !== 'image';
}

/** Whether the program can restore snapshots. etcdctl can do so only up to version 3.5. */
function canRestore({ program, version }: EtcdTool): boolean {
  if (program === 'etcd') return false;
  return program === 'etcdutl' || parseMinor(version) <= 5;
}

/**
 * Whether the program is installed on the host and can bump revisions. Such a program is preferred to one in
 * a container.
 */
function isHostToolWithBumpSupport({ from: toolOrigin, version }: EtcdTool): boolean {
  const [minor, patch] = [parseMinor(version), parsePatch(version)];
  return toolOrigin === 'host' && (minor > 5 || patch >= (minor === 5 ? 10 : 27));
}

export function selectBestTool(
  tools: readonly EtcdTool[],
  version: string | undefined,
): EtcdTool | undefined {
  const requiredMinor = parseMinor(version);
  // Order: the nearest minor version, with older ones last; the host's own program; etcdutl before etcdctl;
  // the newest patch.
  const computeVersionDistance = (tool: EtcdTool): number => {
    const minorDifference = parseMinor(tool.version) - requiredMinor;
    return minorDifference < 0 ? 1000 - minorDifference : minorDifference;
  };
  return [...tools].sort(
    (a, b) =>
      computeVersionDistance(a) - computeVersionDistance(b) ||
      Number(isHostToolWithBumpSupport(b)) - Number(isHostToolWithBumpSupport(a)) ||
      Number(b.program === 'etcdutl') - Number(a.program === 'etcdutl') ||
      parsePatch(b.version) - parsePatch(a.version),
  )[0];
}

/** Returns the x of 3.x. An unknown version counts as 3.4, the oldest supported one. */
export function parseMinor(version: string | undefined): number {
  return Number(/^3\.(\d+)/.exec(version ?? '')?.[1] ?? 4);
}

function parsePatch(version: string | undefined): number {
  return Number(/^3\.\d+\.(\d+)/.exec(version ?? '')?.[1] ?? 0);
}
