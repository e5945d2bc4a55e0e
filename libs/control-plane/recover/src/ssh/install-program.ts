import { rm, rmdir } from 'node:fs/promises';
import path from 'node:path';
import { formatBytes, formatShellCommand } from '@etcd-kloset/errors';
import { RecoverError } from '../errors.ts';
import {
  INSTALLED_PROGRAM_FOLDERS,
  PROGRAM_BYTES,
  PROGRAM_FOLDERS,
  RESERVED_BYTES,
} from '../host-folders.ts';
import { MARKER } from './message-frames.ts';
import { type ProgramArchive } from './program-archive.ts';

/** A root shell on a host. The shell reads ahead, so nothing may be sent before it has answered the previous line. */
export interface RootShell {
  readonly name: string;
  /**
   * Sends a line or bytes, and returns the next answer that has the marker. @param advice the advice in the error if
   * the session ends without an answer
   */
  readonly send: (input: string | Uint8Array, advice: string) => Promise<string>;
  readonly note: (sentence: string) => void;
}

/**
 * Copies the program to a host, unless the host has this build already. It checks the free space first, and a failed
 * copy leaves nothing behind.
 *
 * @returns the program's folder on the host
 * @throws RecoverError `recover.host-failed`
 */
export async function installProgram(
  shell: RootShell,
  program: ProgramArchive,
  hostRoot: string,
): Promise<string> {
  for (const folder of Object.values(INSTALLED_PROGRAM_FOLDERS).map((each) =>
    path.posix.join(hostRoot, each),
  ))
    if (
      (await shell.send(buildScriptDigestScript(folder), 'Make sure that sh is installed.')) ===
      program.scriptDigest
    )
      return folder;
  const neededBytes = PROGRAM_BYTES + RESERVED_BYTES;
  const folderProblems: string[] = [];
  for (const parent of PROGRAM_FOLDERS.map((folder) => path.posix.join(hostRoot, folder))) {
    const folder = path.posix.join(parent, 'program', program.digest);
    const folderProbeOutput = await shell.send(
      buildFolderProbeScript(parent, folder),
      'Make sure that sh, df and awk are installed.',
    );
    if (folderProbeOutput === 'installed') return folder;
    const freeBytes = Number(folderProbeOutput) * 1024;
    if (freeBytes >= neededBytes) {
      await copyProgram(shell, program, folder);
      return folder;
    }
    folderProblems.push(
      `${parent} ${Number.isNaN(freeBytes) ? folderProbeOutput : `has only ${formatBytes(freeBytes)} free`}`,
    );
  }
  throw new RecoverError(
    'recover.host-failed',
    `${shell.name}: cannot copy the program: ${folderProblems.join(', and ')}`,
    {
      advice: `One of these folders needs ${formatBytes(neededBytes)} of free space on a writable file system without noexec. Do not delete etcd's data to make space.`,
    },
  );
}

/** Removes the copies that `installProgram` has made on this host. */
export async function removeUploadedPrograms(hostRoot: string): Promise<void> {
  for (const parent of PROGRAM_FOLDERS.map((folder) => path.join(hostRoot, folder))) {
    await rm(path.join(parent, 'program'), { recursive: true, force: true });
    // The folder stays if it has other files, such as the journal of a recovery.
    await rmdir(parent).catch(() => undefined);
  }
}

/** Returns a shell script that replaces the shell with the Node in `libFolder`, which finds the libatomic beside it. */
export function buildNodeScript(libFolder: string, args: readonly string[]): string {
  const libraryPath = `${formatShellCommand([libFolder])}"\${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"`;
  return `export LD_LIBRARY_PATH=${libraryPath}; exec ${formatShellCommand([`${libFolder}/node`, ...args])}`;
}

/** Returns a shell script that prints the digest of an installed program's scripts, if its Node and its native module work. */
function buildScriptDigestScript(folder: string): string {
  const enterFolder = formatShellCommand(['cd', `${folder}/lib`]);
  const printDigest = `ls | grep '[.]js$' | LC_ALL=C sort | xargs cat | sha256sum | cut -c1-16`;
  const loadNativeModule = buildNodeScript('.', ['-e', 'require("@node-rs/crc32")']);
  return `answer=$( (${enterFolder} && (${loadNativeModule}) && ${printDigest}) </dev/null 2>/dev/null); echo "${MARKER}$answer"`;
}

/** Returns a shell script that prints `installed`, the free space in kB, or why the folder cannot be used. */
function buildFolderProbeScript(parentPath: string, folderPath: string): string {
  const [quotedParentFolder, quotedProgramFolder] = [
    formatShellCommand([parentPath]),
    formatShellCommand([folderPath]),
  ];
  const probeFile = `${quotedParentFolder}/probe-$$`;
  return [
    `if ! { mkdir -p -m 700 ${quotedParentFolder} && touch ${probeFile} && chmod 700 ${probeFile}; } 2>/dev/null; then answer='is not writable'`,
    `elif ! ${probeFile} 2>/dev/null; then answer='is mounted with noexec'`,
    `elif ${buildIsInstalledShellTest(quotedProgramFolder)}; then answer=installed`,
    `else answer=$(df -Pk ${quotedParentFolder} | awk 'NR == 2 { print $4 }'); fi`,
    `rm -f ${probeFile}; rmdir ${quotedParentFolder} 2>/dev/null; echo "${MARKER}$answer"`,
  ].join('; ');
}

function buildIsInstalledShellTest(folder: string): string {
  return `{ [ -x ${folder}/lib/node ] && [ -f ${folder}/lib/etcd-kloset.js ]; }`;
}

/**
 * Uploads and unpacks the program. Each shell uses its own temporary folder, because the host is locked only once the
 * program runs, so two operators can upload at once.
 */
async function copyProgram(
  { name, send, note }: RootShell,
  program: ProgramArchive,
  folderPath: string,
): Promise<void> {
  const programsPath = path.posix.dirname(folderPath);
  const [quotedProgramsFolder, quotedInstallFolder] = [
    formatShellCommand([programsPath]),
    formatShellCommand([folderPath]),
  ];
  const temporaryFolder = `${quotedProgramsFolder}/new-$$`;
  const advice = 'Make sure that tar and gzip are installed.';
  note(`${name}: copying the program to ${programsPath}`);
  const archiveContent = await program.read();
  const unpackCommand = `head -c ${archiveContent.length} | tar -xzf - -C ${temporaryFolder} --no-same-owner --strip-components=1`;
  const removeUnusedCommand = `for each in ${quotedProgramsFolder}/*; do case $each in ${quotedProgramsFolder}/new-*) kill -0 "\${each##*-}" 2>/dev/null ;; ${quotedInstallFolder}) ${buildIsInstalledShellTest(quotedInstallFolder)} ;; *) false ;; esac || rm -rf "$each"; done`;
  const moveIntoPlaceCommand = `{ [ -d ${quotedInstallFolder} ] || mv ${temporaryFolder} ${quotedInstallFolder}; } && rm -rf ${temporaryFolder}`;
  const installCommand = `${removeUnusedCommand} && mkdir -p ${temporaryFolder} && echo ${MARKER}send && ${unpackCommand} && sync -f ${temporaryFolder} && ${moveIntoPlaceCommand}`;
  const cleanupCommand = `rm -rf ${temporaryFolder}; rmdir ${quotedProgramsFolder} 2>/dev/null`;
  await send(
    `mask=$(umask); umask 077; ${installCommand} && umask $mask && echo ${MARKER}done || { ${cleanupCommand}; exit 1; }`,
    advice,
  );
  await send(archiveContent, advice);
}
