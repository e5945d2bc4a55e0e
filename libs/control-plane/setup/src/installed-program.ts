/* Installs the running program on its own host, laid out like the release archive. */
import {
  chmod,
  cp,
  mkdir,
  readdir,
  readFile,
  readlink,
  rename,
  rm,
  stat,
  statfs,
  symlink,
  writeFile,
} from 'node:fs/promises';
import path from 'node:path';
import { describeError, formatBytes, PROGRAM_ON_HOSTS } from '@etcd-kloset/errors';
import { existsOnHost } from '@etcd-kloset/hosts';
import {
  type HostContext,
  INSTALLED_PROGRAM_FOLDERS,
  listOwnProgramFiles,
  PROGRAM_BYTES,
  RESERVED_BYTES,
} from '@etcd-kloset/recover';
import { SetupError } from './errors.ts';
import { type FileChanges, lstatIfExists } from './file-changes.ts';

const FOLDER = INSTALLED_PROGRAM_FOLDERS.setup;
const LINK = '/usr/local/bin/etcd-kloset';
const PACKAGE = { folder: `${INSTALLED_PROGRAM_FOLDERS.package}/lib`, program: '/usr/bin/etcd-kloset' };

export type ProgramState = 'missing' | 'different' | 'current';

/** A program from a package is used where it is, so that the package manager upgrades it. */
export function findProgramPath(): string {
  return import.meta.dirname === PACKAGE.folder ? PACKAGE.program : PROGRAM_ON_HOSTS;
}

/** Compares the installed program with the running one. */
export async function compareInstalledWithRunning({ hostFileSystem }: HostContext): Promise<ProgramState> {
  if (findProgramPath() !== PROGRAM_ON_HOSTS) return 'current';
  if (!(await existsOnHost(hostFileSystem, PROGRAM_ON_HOSTS))) return 'missing';
  for (const [name, sourcePath] of await listOwnProgramFiles()) {
    const [runningFingerprint, installedFingerprint] = await Promise.all(
      [sourcePath, path.join(hostFileSystem.root, FOLDER, 'lib', name)].map((file) =>
        readFileFingerprint(file).catch(() => ''),
      ),
    );
    if (runningFingerprint !== installedFingerprint) return 'different';
  }
  return 'current';
}

/** Scripts are compared by their content, and Node by its size. */
async function readFileFingerprint(file: string): Promise<string> {
  if (file.endsWith('.js')) return readFile(file, 'utf8');
  const stats = await stat(file);
  return stats.isDirectory() ? 'folder' : String(stats.size);
}

/** Afterwards, `PROGRAM_ON_HOSTS` runs the program. @throws SetupError `setup.host-failed` */
export async function installProgram(
  context: HostContext,
  launcher: string,
  changes: FileChanges,
  programPath = findProgramPath(),
): Promise<void> {
  const { hostFileSystem, report } = context;
  const linkPath = path.join(hostFileSystem.root, LINK);
  if (programPath !== PROGRAM_ON_HOSTS) {
    if (await isSymlinkToInstalledProgram(context)) await changes.clear(linkPath);
    if (!(await isUnpackedArchive(context)))
      await linkToPackage(path.join(hostFileSystem.root, FOLDER), changes);
    return;
  }
  if ((await compareInstalledWithRunning(context)) !== 'current')
    await copyProgram(path.join(hostFileSystem.root, FOLDER), launcher, changes);
  if ((await lstatIfExists(linkPath)) === undefined) await changes.clear(linkPath);
  await symlink(PROGRAM_ON_HOSTS, linkPath).catch(async (error: unknown) => {
    // The link is only a convenience, so a read-only /usr needs no warning. Another program of that name does.
    if ((await lstatIfExists(linkPath)) !== undefined && !(await isSymlinkToInstalledProgram(context)))
      report.warn(`${LINK} does not lead to ${PROGRAM_ON_HOSTS}: ${describeError(error)}`);
  });
}

async function linkToPackage(folder: string, changes: FileChanges): Promise<void> {
  await changes.clear(folder);
  await mkdir(folder, { recursive: true });
  await chmod(folder, 0o755);
  await symlink(PACKAGE.program, path.join(folder, path.basename(PROGRAM_ON_HOSTS)));
}

async function copyProgram(folder: string, launcher: string, changes: FileChanges): Promise<void> {
  await mkdir(path.dirname(folder), { recursive: true });
  const { bavail, bsize } = await statfs(path.dirname(folder));
  if (bavail * bsize < PROGRAM_BYTES + RESERVED_BYTES) {
    throw new SetupError('setup.host-failed', `${FOLDER} has only ${formatBytes(bavail * bsize)} free`, {
      advice: `The program needs ${formatBytes(PROGRAM_BYTES + RESERVED_BYTES)} there, including a reserve for etcd.`,
    });
  }
  // If the folder is a symlink, remove the link, so that the files it points to stay untouched.
  if ((await lstatIfExists(folder))?.isDirectory() !== true) await changes.clear(folder);
  const [libFolder, newLibFolder] = [path.join(folder, 'lib'), path.join(folder, 'lib.new')];
  await changes.clear(newLibFolder);
  await mkdir(newLibFolder, { recursive: true });
  await writeFile(path.join(newLibFolder, 'package.json'), '{ "type": "module" }\n');
  for (const [name, sourcePath] of await listOwnProgramFiles())
    await cp(sourcePath, path.join(newLibFolder, name), { recursive: true, dereference: true });
  // Make the files world-readable: the units run with `DynamicUser`, and the files were copied from the agent's private
  // copy of the program.
  for (const entry of await readdir(newLibFolder, { recursive: true, withFileTypes: true }))
    await chmod(
      path.join(entry.parentPath, entry.name),
      entry.isDirectory() || entry.name === 'node' ? 0o755 : 0o644,
    );
  for (const each of [folder, newLibFolder]) await chmod(each, 0o755);
  await changes.clear(libFolder);
  await rename(newLibFolder, libFolder);
  await changes.write(path.join(folder, path.basename(PROGRAM_ON_HOSTS)), launcher, 0o755);
}

/** A release archive that the administrator has unpacked has a README.md, and is never removed. */
function isUnpackedArchive({ hostFileSystem }: HostContext): Promise<boolean> {
  return existsOnHost(hostFileSystem, `${FOLDER}/README.md`);
}

export async function removeProgram(context: HostContext): Promise<void> {
  const { hostFileSystem } = context;
  if (await isUnpackedArchive(context)) return;
  if (await isSymlinkToInstalledProgram(context)) await rm(path.join(hostFileSystem.root, LINK));
  await rm(path.join(hostFileSystem.root, FOLDER), { recursive: true, force: true });
}

async function isSymlinkToInstalledProgram({ hostFileSystem }: HostContext): Promise<boolean> {
  return (await readlink(path.join(hostFileSystem.root, LINK)).catch(() => undefined)) === PROGRAM_ON_HOSTS;
}
