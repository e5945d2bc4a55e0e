/*
 * `--restore-manifests` replaces files of a host with those of the backup. The backup's files and the host's own are
 * both kept in the state folder, so that resuming and undoing need no store.
 */
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type HostFiles, resolveHostPath } from '@etcd-kloset/hosts';
import { removeTree, syncFolder } from '@etcd-kloset/restore';
import { STATE_FOLDER } from '../host-folders.ts';
import { getDisabledManifestPath } from './host-control.ts';
import { type Journal } from './journal.ts';
import { isFolder } from './member-folders.ts';

/** The content of the files in a journal's `replacedFiles`, in the same order. A file that does not exist is undefined. */
type Contents = readonly (Uint8Array | undefined)[];
type Version = 'backup' | 'original';

export const KUBELET_CONFIG = 'var/lib/kubelet/config.yaml';
const RUNTIME_ENDPOINT = /^containerRuntimeEndpoint:.*\n/m;

/** Stores the backup's files on the host. They take effect with {@link replaceHostFilesFromBackup}. */
export async function stageReplacements(
  hostFileSystem: HostFiles,
  journal: Journal,
  contents: Contents,
): Promise<void> {
  const kubeletConfigIndex = journal.replacedFiles!.indexOf(`/${KUBELET_CONFIG}`);
  const adaptedContents =
    kubeletConfigIndex === -1
      ? contents
      : contents.with(
          kubeletConfigIndex,
          await withCurrentRuntimeEndpoint(hostFileSystem, contents[kubeletConfigIndex]!),
        );
  await saveFileSetInStateFolder(hostFileSystem, journal, 'backup', adaptedContents);
}

/**
 * Copies the host's current container runtime endpoint into the kubelet configuration from the backup. kubeadm 1.34
 * moves this setting from the kubelet's flags into its configuration. The flags are not restored, so an older
 * configuration needs the setting added.
 */
async function withCurrentRuntimeEndpoint(
  hostFileSystem: HostFiles,
  config: Uint8Array,
): Promise<Uint8Array> {
  const currentConfig = await readIfExists(resolveHostPath(hostFileSystem, `/${KUBELET_CONFIG}`).here);
  const [runtimeEndpointLine] = RUNTIME_ENDPOINT.exec(currentConfig?.toString() ?? '') ?? [];
  if (runtimeEndpointLine === undefined) return config;
  const backupKubeletConfigText = Buffer.from(config).toString();
  return Buffer.from(
    RUNTIME_ENDPOINT.test(backupKubeletConfigText)
      ? backupKubeletConfigText.replace(RUNTIME_ENDPOINT, () => runtimeEndpointLine)
      : `${backupKubeletConfigText.trimEnd()}\n${runtimeEndpointLine}`,
  );
}

/**
 * Saves the host's files and installs the backup's. The manifests must already have been moved out of the kubelet's
 * folder. It is idempotent.
 */
export async function replaceHostFilesFromBackup(hostFileSystem: HostFiles, journal: Journal): Promise<void> {
  if (journal.replacedFiles === undefined) return;
  if (!(await isFolder(getSavedFileSetFolder(hostFileSystem, journal, 'original')))) {
    const originalFileContents = await Promise.all(
      listPathsToReplace(hostFileSystem, journal).map(readIfExists),
    );
    await saveFileSetInStateFolder(hostFileSystem, journal, 'original', originalFileContents);
  }
  await installSavedFileSet(hostFileSystem, journal, 'backup');
}

/**
 * Undoes {@link replaceHostFilesFromBackup}, even if that was interrupted. The manifests must already have been moved out of the
 * kubelet's folder.
 */
export async function restoreReplacedFiles(hostFileSystem: HostFiles, journal: Journal): Promise<void> {
  if (await isFolder(getSavedFileSetFolder(hostFileSystem, journal, 'original')))
    await installSavedFileSet(hostFileSystem, journal, 'original');
}

function getSavedFileSetFolder({ root }: HostFiles, { id }: Journal, version: Version): string {
  return path.join(root, STATE_FOLDER, `manifests-${id}`, version);
}

function listPathsToReplace(hostFileSystem: HostFiles, { host, replacedFiles = [] }: Journal): string[] {
  return replacedFiles.map((file) =>
    host.manifests.includes(file)
      ? getDisabledManifestPath(hostFileSystem, host, file)
      : resolveHostPath(hostFileSystem, file).here,
  );
}

/**
 * Saves the backup's or the host's original files in the state folder. Their folder is renamed into place, so it is
 * never incomplete.
 */
async function saveFileSetInStateFolder(
  hostFileSystem: HostFiles,
  journal: Journal,
  version: Version,
  contents: Contents,
): Promise<void> {
  const folder = getSavedFileSetFolder(hostFileSystem, journal, version);
  const temporaryFolder = `${folder}.new`;
  for (const staleFolder of [temporaryFolder, folder]) await removeTree(staleFolder);
  await mkdir(temporaryFolder, { recursive: true, mode: 0o700 });
  for (const [index, file] of journal.replacedFiles!.entries())
    await writeOrRemove(path.join(temporaryFolder, path.basename(file)), contents[index]);
  await rename(temporaryFolder, folder);
  await syncFolder(path.dirname(folder));
}

async function installSavedFileSet(
  hostFileSystem: HostFiles,
  journal: Journal,
  version: Version,
): Promise<void> {
  const folder = getSavedFileSetFolder(hostFileSystem, journal, version);
  for (const target of listPathsToReplace(hostFileSystem, journal)) {
    const content = await readIfExists(path.join(folder, path.basename(target)));
    if (content === undefined && version === 'backup')
      throw new Error(`${folder} lacks ${path.basename(target)}`);
    await writeOrRemove(target, content);
  }
}

async function writeOrRemove(file: string, content: Uint8Array | undefined): Promise<void> {
  if (content === undefined) return rm(file, { force: true });
  await mkdir(path.dirname(file), { recursive: true, mode: 0o700 });
  await writeFile(`${file}.new`, content, { mode: 0o600, flush: true });
  await rename(`${file}.new`, file);
  await syncFolder(path.dirname(file));
}

function readIfExists(file: string): Promise<Buffer | undefined> {
  return readFile(file).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return undefined;
  });
}
