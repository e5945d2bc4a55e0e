/* Everything that `setup` can ask of a host. The local host is called directly, and the others through their agents. */
import { chmod, mkdir, rename, rm, rmdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { existsOnHost, listHostFolder, CONFIG_FOLDER } from '@etcd-kloset/hosts';
import { createHostOperations, type HostContext, type ProgramResult, runOnHost } from '@etcd-kloset/recover';
import { SetupError } from './errors.ts';
import { inspectInstallation, inspectMember, readConfigFiles } from './inspect-host.ts';
import { installProgram, removeProgram } from './installed-program.ts';
import { listTasks, listUnitNames, serviceName, getStateFolderName, UNIT_FOLDER, UNITS } from './units.ts';

/** systemd keeps the folders of a `DynamicUser` unit in `private`, and links to them. */
const UNIT_DATA_FOLDERS = ['/var/cache', '/var/cache/private', '/var/lib', '/var/lib/private'];

export type SetupOperations = ReturnType<typeof createSetupOperations>;

export interface HostFiles {
  /** The content of the configuration folder. Files of an earlier installation that it lacks are removed. */
  readonly config: Readonly<Record<string, string>>;
  readonly launcher: string;
  readonly units: Readonly<Record<string, string>>;
}

export interface UnitState {
  readonly name: string;
  readonly isEnabled: boolean;
  readonly isActive: boolean;
  readonly hasFailed: boolean;
}

/** Each operation takes at most one argument. Arguments and results must be plain data. */
export function createSetupOperations(context: HostContext) {
  const recoveryOperations = createHostOperations(context);
  return {
    /** `setup` and `recover` share this lock, so they never change a host at the same time. */
    lock: (operator: string) => recoveryOperations.lock(operator),
    unlock: recoveryOperations.unlock,
    inspectInstallation: () => inspectInstallation(context),
    inspectMember: ({ selector }: { selector: string | undefined }) => inspectMember(context, selector),
    install: (files: HostFiles) => install(context, files),
    remove: () => remove(context),
    /** For a oneshot service, which a timer normally starts, this waits until the service has finished. */
    startUnit: (unit: string) => startUnit(context, unit),
    async enableUnits(units: readonly string[]): Promise<void> {
      await runSystemctl(context, ['enable', '--now', ...units]);
    },
    readUnitStates: (units: readonly string[]) =>
      Promise.all(units.map((unit) => readUnitState(context, unit))),
    runProgram: (request: { program: string; words: readonly string[] }) => runProgram(context, request),
  };
}

async function install(context: HostContext, { config, launcher, units }: HostFiles): Promise<void> {
  const configFolder = path.join(context.files.root, CONFIG_FOLDER);
  await installProgram(context, launcher);
  await mkdir(configFolder, { recursive: true, mode: 0o700 });
  for (const [name, text] of Object.entries(config))
    await replaceFileAtomically(path.join(configFolder, name), text, 0o600);
  for (const name of Object.keys(await readConfigFiles(context)))
    if (!(name in config)) await rm(path.join(configFolder, name));
  for (const [name, text] of Object.entries(units))
    await replaceFileAtomically(path.join(context.files.root, UNIT_FOLDER, name), text, 0o644);
  await runSystemctl(context, ['daemon-reload']);
  // Clear the units' failed state, because it stems from the previous configuration.
  for (const unit of Object.keys(units))
    if ((await readUnitState(context, unit)).hasFailed) await runSystemctl(context, ['reset-failed', unit]);
  // A running follower loads code on demand, so it must be restarted once the program files have been replaced.
  const followerUnitPatterns = [`${UNITS.follow}@*.service`, serviceName('follow')];
  if (serviceName('follow') in units) await runSystemctl(context, ['try-restart', ...followerUnitPatterns]);
}

/** Replaces a file atomically, so that it has either the old or the new content if a unit starts meanwhile or the power fails. */
async function replaceFileAtomically(file: string, text: string, mode: number): Promise<void> {
  const temporaryFile = path.join(path.dirname(file), `.${path.basename(file)}.new`);
  await writeFile(temporaryFile, text, { mode, flush: true });
  await chmod(temporaryFile, mode);
  await rename(temporaryFile, file);
}

async function remove(context: HostContext): Promise<void> {
  const { files: hostFileSystem } = context;
  const removePath = (...parts: string[]): Promise<void> =>
    rm(path.join(hostFileSystem.root, ...parts), { recursive: true, force: true });
  for (const unit of listUnitNames('member')) {
    const { isEnabled, isActive, hasFailed } = await readUnitState(context, unit);
    if (isEnabled) await runSystemctl(context, ['disable', unit]);
    if (isActive) await runSystemctl(context, ['stop', unit]);
    else if (hasFailed) await runSystemctl(context, ['reset-failed', unit]);
    await removePath(UNIT_FOLDER, unit);
  }
  await runSystemctl(context, ['daemon-reload']);
  for (const name of listTasks('member').map(getStateFolderName))
    for (const unitDataFolder of UNIT_DATA_FOLDERS) await removePath(unitDataFolder, name);
  for (const name of Object.keys(await readConfigFiles(context))) await removePath(CONFIG_FOLDER, name);
  // Keep the program if files remain in the configuration folder. They belong to other clusters or to the services,
  // which still need the program.
  if ((await listHostFolder(hostFileSystem, CONFIG_FOLDER)).length > 0) return;
  if (await existsOnHost(hostFileSystem, CONFIG_FOLDER))
    await rmdir(path.join(hostFileSystem.root, CONFIG_FOLDER));
  await removeProgram(context);
}

async function startUnit(context: HostContext, unit: string): Promise<void> {
  const sinceArgument = `@${Math.floor(Date.now() / 1000)}`;
  context.report.waitingFor(unit);
  const { ok, stderr } = await runOnHost('systemctl', ['start', unit], context.signal);
  if (ok) return;
  const journalctlArguments = [
    '--unit',
    unit,
    '--since',
    sinceArgument,
    '--lines',
    '12',
    '--output',
    'cat',
    '--quiet',
  ];
  const { stdout } = await runOnHost('journalctl', journalctlArguments, context.signal);
  throw new SetupError('setup.host-failed', `${unit} failed:\n${stdout.trim() || stderr}`, {
    advice: `See \`journalctl -u ${unit}\`.`,
  });
}

async function readUnitState(context: HostContext, name: string): Promise<UnitState> {
  const output = await runSystemctl(context, ['show', '--property=UnitFileState,ActiveState,SubState', name]);
  // A crash-looping follower is mostly in the `auto-restart` state, so that state counts as failed.
  const isRestarting = /^SubState=auto-restart/m.test(output);
  return {
    name,
    isEnabled: /^UnitFileState=enabled$/m.test(output),
    isActive: /^ActiveState=activ(e|ating)$/m.test(output),
    hasFailed: isRestarting || /^ActiveState=failed$/m.test(output),
  };
}

/** Runs the installed program with the host's configuration, and with none of the operator's variables. */
function runProgram(
  { files: { root }, signal }: HostContext,
  { program, words: programArguments }: { program: string; words: readonly string[] },
): Promise<ProgramResult> {
  const environmentAssignments = [
    `PATH=${process.env['PATH'] ?? ''}`,
    `HOME=${path.join(root, 'root')}`,
    `ETCD_KLOSET_HOST_CONFIG=${path.join(root, CONFIG_FOLDER)}`,
    ...(root === '/' ? [] : [`ETCD_KLOSET_ATTACH_ROOT=${root}`]),
  ];
  return runOnHost(
    'env',
    ['-i', ...environmentAssignments, path.join(root, program), ...programArguments],
    signal,
  );
}

async function runSystemctl({ signal }: HostContext, words: readonly string[]): Promise<string> {
  const { ok, stdout, stderr } = await runOnHost('systemctl', words, signal);
  if (ok) return stdout;
  throw new SetupError('setup.host-failed', `systemctl ${words.join(' ')} failed: ${stderr}`);
}
