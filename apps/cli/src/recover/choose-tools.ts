import { copyFile, mkdir, mkdtemp, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type EtcdTool, detectEtcdMember, findTools, HostError, type HostFiles } from '@etcd-kloset/hosts';
import { findRestoreTool } from '@etcd-kloset/restore';
import { CliError } from '../cli-error.ts';
import { runsOnHostItself, runOnHost } from './run-on-host.ts';
import { type ChosenTools, type RecoveryContext, STATE_FOLDER } from './journal.ts';
import { type RecoverableMember } from './member-folders.ts';

/**
 * Finds the best program on this host for restoring a snapshot: one of the snapshot's minor version, or else
 * the next newer one. On kubeadm hosts it is in etcd's container.
 *
 * Programs in other containers or in unused images are only suggested, never run. A recovery runs as root,
 * and anyone who can start a pod could have put them there.
 */
export async function findRestoreToolOnHost(
  files: HostFiles,
  version: string | undefined,
): Promise<RestoreTools> {
  const { member } = await detectEtcdMember(files).catch((error: unknown) => {
    // The host has several members or none, so no container is trusted.
    if (error instanceof HostError) return { member: undefined };
    throw error;
  });
  return selectRestoreTool(await findTools(files, member?.dataDir), version);
}

interface RestoreTools {
  readonly tool: EtcdTool | undefined;
  readonly inImage: EtcdTool | undefined;
}

function selectRestoreTool(all: readonly EtcdTool[], version: string | undefined): RestoreTools {
  const tools = all.filter(canRestore);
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
  /** A program in some image on the host. It is only suggested. */
  readonly inImage: EtcdTool | undefined;
}

type HostContext = Pick<RecoveryContext, 'files'>;
type ToolMember = Pick<RecoverableMember, 'dataDir' | 'version' | 'image'>;

/** @param snapshot the etcd version of the snapshot */
export async function findHostTools(
  { files }: HostContext,
  member: ToolMember,
  snapshot: string | undefined,
): Promise<HostTools> {
  const version = snapshot ?? member.version;
  const choose = (all: readonly EtcdTool[]) => ({
    ...selectRestoreTool(all, version),
    etcd: selectBestTool(
      all.filter((tool) => tool.program === 'etcd' && isNotFromImage(tool)),
      member.version,
    ),
  });
  const all = await findTools(files, member.dataDir);
  const first = choose(all);
  const fits = isSameMinor(first.tool?.version, version) && isSameMinor(first.etcd?.version, member.version);
  const { tool, etcd, inImage } = fits
    ? first
    : choose([...all, ...(await copyToolsOfImage(files, member.image))]);
  return { restore: tool?.path, etcd: etcd?.path, inImage };
}

/**
 * Copies the programs out of the image that etcd's manifest names, because a crashing etcd has no running
 * container. That image is as trustworthy as the container.
 */
async function copyToolsOfImage(files: HostFiles, image: string | undefined): Promise<EtcdTool[]> {
  if (image === undefined || !runsOnHostItself(files)) return [];
  const mount = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-image-'));
  const ctr = (...words: string[]) => runOnHost('ctr', ['--namespace', 'k8s.io', 'images', ...words]);
  try {
    if (!(await ctr('mount', image, mount)).ok) return [];
    const copies: EtcdTool[] = [];
    for (const tool of await findTools({ root: mount }, undefined)) {
      copies.push({ ...tool, from: 'container', path: await copyTool(files, tool.path) });
    }
    return copies;
  } finally {
    await ctr('unmount', '--rm', mount);
    await rmdir(mount).catch(() => undefined);
  }
}

/**
 * @param snapshot the etcd version of the snapshot
 * @throws CliError `recover.no-tool`
 */
export async function chooseTools(
  context: HostContext,
  given: string | undefined,
  member: ToolMember,
  snapshot: string | undefined,
): Promise<ChosenTools> {
  const { restore, etcd, inImage } = await findHostTools(context, member, snapshot);
  // A program that the operator brought along can be anywhere on PATH.
  const chosen = given ?? restore ?? (await findRestoreTool(undefined).catch(() => undefined))?.path;
  if (chosen !== undefined) return { restore: chosen, etcd };
  throw new CliError('recover.no-tool', 'there is no etcdutl on this host, and none on PATH', {
    advice:
      inImage === undefined
        ? "Copy the etcdutl of the cluster's etcd version to this host, and give its path with --etcdutl."
        : `An image on this host contains ${inImage.program} ${inImage.version ?? ''}. If you trust that image, add --etcdutl ${inImage.path}`,
  });
}

/**
 * Copies programs that are inside a container to the state folder, because they disappear when the container
 * stops.
 */
export async function copyToolsOutOfContainer(
  files: HostFiles,
  { restore, etcd }: ChosenTools,
): Promise<ChosenTools> {
  return {
    restore: await copyToolIfInContainer(files, restore),
    etcd: etcd && (await copyToolIfInContainer(files, etcd)),
  };
}

export async function copyToolIfInContainer(files: HostFiles, program: string): Promise<string> {
  return /\/proc\/\d+\/root\//.test(program) ? copyTool(files, program) : program;
}

async function copyTool(files: HostFiles, program: string): Promise<string> {
  const copy = path.join(await makeToolFolder(files), path.basename(program));
  await copyFile(program, copy);
  return copy;
}

export async function makeToolFolder({ root }: HostFiles): Promise<string> {
  const folder = path.join(root, STATE_FOLDER, 'bin');
  await mkdir(folder, { recursive: true, mode: 0o700 });
  return folder;
}

/** Whether a program fits the wanted version. Any program fits if that version is unknown. */
export function isSameMinor(version: string | undefined, wanted: string | undefined): boolean {
  return version !== undefined && (wanted === undefined || parseMinor(version) === parseMinor(wanted));
}

function isNotFromImage({ from }: EtcdTool): boolean {
  return from !== 'image';
}

/** etcdctl can restore snapshots up to version 3.5. */
function canRestore({ program, version }: EtcdTool): boolean {
  if (program === 'etcd') return false;
  return program === 'etcdutl' || parseMinor(version) <= 5;
}

/**
 * Whether the program is installed on the host and can bump revisions. Such a program is preferred to one in
 * a container.
 */
function isCapableHostTool({ from, version }: EtcdTool): boolean {
  const [minor, patch] = [parseMinor(version), parsePatch(version)];
  return from === 'host' && (minor > 5 || patch >= (minor === 5 ? 10 : 27));
}

export function selectBestTool(
  tools: readonly EtcdTool[],
  version: string | undefined,
): EtcdTool | undefined {
  const wanted = parseMinor(version);
  // Order: the nearest minor version, with older ones last; the host's own program; etcdutl before etcdctl;
  // the newest patch.
  const versionDistance = (tool: EtcdTool): number => {
    const by = parseMinor(tool.version) - wanted;
    return by < 0 ? 1000 - by : by;
  };
  return [...tools].sort(
    (a, b) =>
      versionDistance(a) - versionDistance(b) ||
      Number(isCapableHostTool(b)) - Number(isCapableHostTool(a)) ||
      Number(b.program === 'etcdutl') - Number(a.program === 'etcdutl') ||
      parsePatch(b.version) - parsePatch(a.version),
  )[0];
}

/** Returns the x of 3.x. An unknown version counts as 3.4, the oldest supported one. */
function parseMinor(version: string | undefined): number {
  return Number(/^3\.(\d+)/.exec(version ?? '')?.[1] ?? 4);
}

function parsePatch(version: string | undefined): number {
  return Number(/^3\.\d+\.(\d+)/.exec(version ?? '')?.[1] ?? 0);
}
