/* Runs etcd-kloset on this host with the host's configuration, and with none of the operator's variables. */
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { CONFIG_FILES, CONFIG_FOLDER, readOptionalFile } from '@etcd-kloset/hosts';
import { type HostContext, listOwnProgramFiles, type ProgramResult, runOnHost } from '@etcd-kloset/recover';
import { type HostFiles } from './pending-installation.ts';

/** The folder is in memory, so keys that fail their test never reach the disk. */
const TRIAL_FOLDER = '/run/etcd-kloset-trial';

export interface TrialRequest extends Pick<HostFiles, 'config'> {
  readonly words: readonly string[];
  /** The state folders of units that have been stopped. */
  readonly stateFolders?: readonly string[];
}

export function runInstalledProgram(
  context: HostContext,
  { program, words }: { program: string; words: readonly string[] },
): Promise<ProgramResult> {
  return runWithConfiguration(context, CONFIG_FOLDER, [
    path.join(context.hostFileSystem.root, program),
    ...words,
  ]);
}

/** Runs the new program with a new configuration, without installing either. */
export async function runTrial(
  context: HostContext,
  { config, words, stateFolders }: TrialRequest,
): Promise<ProgramResult> {
  const folder = path.join(context.hostFileSystem.root, TRIAL_FOLDER);
  const programFiles = await listOwnProgramFiles();
  await removeTrialFolder(context);
  await mkdir(folder, { mode: 0o700 });
  try {
    for (const [name, text] of Object.entries(config))
      await writeFile(path.join(folder, name), text, { mode: 0o600 });
    const libraryPath = `LD_LIBRARY_PATH=${path.dirname(programFiles.get('libatomic.so.1')!)}`;
    const command = [libraryPath, programFiles.get('node')!, programFiles.get('etcd-kloset.js')!, ...words];
    if (stateFolders !== undefined) command.unshift(`STATE_DIRECTORY=${stateFolders.join(':')}`);
    return await runWithConfiguration(context, TRIAL_FOLDER, command);
  } finally {
    await removeTrialFolder(context);
  }
}

export function removeTrialFolder({ hostFileSystem }: HostContext): Promise<void> {
  return rm(path.join(hostFileSystem.root, TRIAL_FOLDER), { recursive: true, force: true });
}

async function runWithConfiguration(
  { hostFileSystem: { root }, signal }: HostContext,
  configFolder: string,
  command: readonly string[],
): Promise<ProgramResult> {
  const variablesText = await readOptionalFile(path.join(root, configFolder, CONFIG_FILES.variables));
  const assignments = [
    `PATH=${process.env['PATH'] ?? ''}`,
    `HOME=${path.join(root, 'root')}`,
    `ETCD_KLOSET_HOST_CONFIG=${path.join(root, configFolder)}`,
    // A host below another root is not this machine, so it must not use this machine's instance role.
    ...(root === '/' ? [] : ['AWS_EC2_METADATA_DISABLED=true']),
    ...(root !== '/' && variablesText?.includes('ATTACH_PRESET') ? [`ETCD_KLOSET_ATTACH_ROOT=${root}`] : []),
  ];
  // The program's messages begin with the cause, so they are not shortened.
  return runOnHost('env', ['-i', ...assignments, ...command], signal, Infinity);
}
