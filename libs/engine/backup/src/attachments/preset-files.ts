import { type Stats } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import {
  HostError,
  type HostFiles,
  resolveHostPath,
  type AttachPreset,
  type PresetPaths,
  DISTRIBUTIONS,
  isAtOrBelow,
} from '@etcd-kloset/hosts';
import {
  type AttachmentFile,
  badAttachmentError,
  requireNoAgeIdentity,
  requireNotDataDirOrStore,
  requireWithinSizeLimit,
  findControlPlaneVersion,
} from '@etcd-kloset/snapshot-io';
import {
  describeLeftOutPaths,
  findSiblingLinkTarget,
  readConfigurationFolders,
} from './configuration-folders.ts';

/** The files found on a host for a preset. */
interface PresetFiles {
  readonly files: AttachmentFile[];
  /** Paths that such a host usually has but this one lacks. */
  readonly missing: string[];
  /** They name what was left out, and each configuration file that could not be parsed. */
  readonly warnings: string[];
}

interface FoundFile {
  readonly name: string;
  readonly file: string;
  readonly mode: number;
  readonly size: number;
  readonly linkTo: string | undefined;
}

/**
 * Reads the host files that a restore of this distribution needs in addition to etcd's data. Each file is
 * named by its absolute path without the leading slash, so that a recovery knows where it belongs.
 * Symlinks to files and folders are followed, and the content is stored under the name of the link. A link to
 * a file in the same folder is also recorded as a link, because the kubelet and K3s rely on such links.
 * @param root `/`, or where the host's root file system is mounted
 * @throws SnapshotOperationError `backup.bad-attachment` for a host of another distribution, an unreadable file, or
 * too much data
 */
export async function readPresetFiles(preset: AttachPreset, root = '/'): Promise<PresetFiles> {
  const host: HostFiles = { root };
  const parseErrors: HostError[] = [];
  const {
    identifyingPaths,
    expectedPaths,
    optionalPaths,
    apiServerFiles: apiServerFilePaths,
    configurationPaths = [],
    dataPaths = [],
  } = await resolvePresetPaths(preset, host, parseErrors);
  const filesByName = new Map<string, FoundFile>();
  const missingFiles: string[] = [];
  const namedPaths = new Set([
    ...identifyingPaths,
    ...expectedPaths,
    ...apiServerFilePaths,
    ...optionalPaths,
  ]);
  for (const name of namedPaths) {
    const files = await listFiles(host, name, []);
    for (const file of files) filesByName.set(file.name, file);
    if (files.length === 0 && !optionalPaths.includes(name)) missingFiles.push(name);
  }
  const warnings = parseErrors.map(
    ({ message }) => `${message}. Files that it names may be missing from this backup`,
  );
  if (identifyingPaths.every((name) => missingFiles.includes(name))) {
    if (parseErrors.length === 0) throw wrongDistributionError(preset, root, identifyingPaths);
    warnings.push(`this backup lacks /${identifyingPaths.join(', /')}, which a restore needs`);
  }
  const missingApiServerFile = apiServerFilePaths.find((name) => missingFiles.includes(name));
  if (missingApiServerFile !== undefined) throw missingApiServerFileError(root, missingApiServerFile);
  const namedFiles = [...filesByName.values()];
  requireWithinSizeLimit(namedFiles);
  const configuration = await readConfigurationFolders(
    host,
    configurationPaths,
    new Set([...namedPaths, ...filesByName.keys()]),
  );
  const files = [...(await Promise.all(namedFiles.map(readFoundFile))), ...configuration.files];
  const leftOutData = dataPaths
    .filter((folder) => !files.some(({ name }) => isAtOrBelow(name, folder)))
    .map((name) => ({ name, reason: 'a static pod can write to it, so it is taken for data' }));
  warnings.push(...describeLeftOutPaths([...configuration.leftOut, ...leftOutData]));
  return {
    files: files.sort((a, b) => (a.name < b.name ? -1 : 1)),
    missing: missingFiles.map((name) => `/${name}`),
    warnings,
  };
}

async function readFoundFile({ name, file, mode, linkTo }: FoundFile): Promise<AttachmentFile> {
  const bytes = await withAttachmentErrorMapping(file, () => readFile(file));
  requireNoAgeIdentity(file, bytes);
  const kubernetesVersion = name.endsWith('/manifests/kube-apiserver.yaml')
    ? findControlPlaneVersion([bytes])
    : undefined;
  return { name, mode, bytes, wholePath: true, linkTo, kubernetesVersion };
}

async function resolvePresetPaths(
  preset: AttachPreset,
  host: HostFiles,
  parseErrors: HostError[],
): Promise<PresetPaths> {
  try {
    return await DISTRIBUTIONS[preset].preset.listPaths(host, parseErrors);
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    const { context: errorContext, cause } = error;
    if (isPermissionError(cause))
      throw permissionError(path.join(host.root, String(errorContext['path'])), cause);
    throw badAttachmentError(
      error.message,
      'Check this file: it lists other files that a restore needs.',
      error,
    );
  }
}

/** @param ancestorPaths the real paths of the enclosing folders, to detect symlink loops */
async function listFiles(
  host: HostFiles,
  name: string,
  ancestorPaths: readonly string[],
): Promise<FoundFile[]> {
  const resolvedLocalPath = await withAttachmentErrorMapping(
    path.join(host.root, name),
    () => resolveHostPath(host, name).here,
  );
  const stats = await statIfExists(resolvedLocalPath);
  if (stats?.isFile() === true) {
    const { mode, size } = stats;
    return [
      {
        name,
        file: resolvedLocalPath,
        mode: mode & 0o777,
        size,
        linkTo: findSiblingLinkTarget(host, name, resolvedLocalPath),
      },
    ];
  }
  // Sockets and pipes are skipped, because the programs that use them create them.
  if (stats?.isDirectory() !== true || ancestorPaths.includes(resolvedLocalPath)) return [];
  const entries = await withAttachmentErrorMapping(resolvedLocalPath, () => readdir(resolvedLocalPath));
  requireNotDataDirOrStore(resolvedLocalPath, entries);
  const files: FoundFile[] = [];
  for (const entry of entries.sort()) {
    files.push(...(await listFiles(host, `${name}/${entry}`, [...ancestorPaths, resolvedLocalPath])));
  }
  return files;
}

async function statIfExists(file: string): Promise<Stats | undefined> {
  return withAttachmentErrorMapping(file, async () => {
    try {
      return await stat(file);
    } catch (error) {
      if (['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
      throw error;
    }
  });
}

/** Runs a file operation. Any failure fails the backup, which would be useless without the requested keys. */
async function withAttachmentErrorMapping<T>(file: string, read: () => T | Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (cause) {
    if (isPermissionError(cause)) throw permissionError(file, cause);
    const { code = 'unknown error' } = cause as NodeJS.ErrnoException;
    throw badAttachmentError(`${file} cannot be read (${code})`, 'Check this file on the host.', cause);
  }
}

function isPermissionError(cause: unknown): boolean {
  return cause instanceof Error && 'code' in cause && (cause.code === 'EACCES' || cause.code === 'EPERM');
}

function permissionError(file: string, cause: unknown): Error {
  return badAttachmentError(
    `${file} may not be read by this user (uid ${process.geteuid?.() ?? 'unknown'}), but --attach-preset needs this file`,
    'Run the backup as root, or let it read all files (under systemd: AmbientCapabilities=CAP_DAC_READ_SEARCH).',
    cause,
  );
}

function wrongDistributionError(
  preset: AttachPreset,
  root: string,
  essentialFiles: readonly string[],
): Error {
  const essentialPathsText = essentialFiles.map((name) => path.join(root, name)).join(', ');
  return badAttachmentError(
    `this is not a control-plane host of ${preset}: there is no ${essentialPathsText}`,
    'Pass the distribution that this host runs, or use --attach-root for the folder where its root file system is mounted.',
  );
}

function missingApiServerFileError(root: string, name: string): Error {
  return badAttachmentError(
    `the API server of this host reads ${path.join(root, name)}, which does not exist`,
    'Without this file, the API server may fail to start or to decrypt data after a restore. In a container, also mount the folder of that file.',
  );
}
