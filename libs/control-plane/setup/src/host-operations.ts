/* Everything that `setup` can ask of a host. The local host is called directly, and the others through their agents. */
import { rm, rmdir } from 'node:fs/promises';
import path from 'node:path';
import { existsOnHost, listHostFolder, CONFIG_FOLDER, type Variables } from '@etcd-kloset/hosts';
import { createHostOperations, type HostContext, removeUploadedPrograms } from '@etcd-kloset/recover';
import { LEFTOVER_NAME } from './file-changes.ts';
import { announceRemoval } from './announce-removal.ts';
import {
  inspectInstallation,
  inspectMember,
  listForeignVariables,
  type MemberRequest,
  readConfigFiles,
} from './inspect-host.ts';
import { removeProgram } from './installed-program.ts';
import { type HostFiles, PendingInstallation } from './pending-installation.ts';
import { removeTrialFolder, runInstalledProgram, runTrial, type TrialRequest } from './run-program.ts';
import {
  readSystemdVersion,
  readUnitState,
  runSystemctl,
  startUnit,
  stopAndDisableUnit,
} from './systemctl.ts';
import { getStateFolderName, listTasks, listUnitNames, UNIT_FOLDER } from './units.ts';

/** systemd keeps the folders of a `DynamicUser` unit in `private`, and links to them. */
const UNIT_DATA_FOLDERS = ['/var/cache', '/var/cache/private', '/var/lib', '/var/lib/private'];

export type SetupOperations = ReturnType<typeof createSetupOperations>;

/** Each operation takes at most one argument. Arguments and results must be plain data. */
export function createSetupOperations(context: HostContext) {
  const recoveryOperations = createHostOperations(context);
  const installation = new PendingInstallation(context);
  let isLocked = false;
  return {
    /** `setup` and `recover` share this lock, so they never change a host at the same time. */
    async lock(operator: string): Promise<void> {
      await recoveryOperations.lock(operator);
      isLocked = true;
    },
    /** Ends a run. An installation that was not committed is rolled back. */
    async unlock(): Promise<void> {
      if (isLocked) await removeTrialFolder(context);
      await installation.rollBack().finally(recoveryOperations.unlock);
    },
    readSystemdVersion: () => readSystemdVersion(context),
    inspectInstallation: () => inspectInstallation(context),
    inspectMember: (request: MemberRequest) => inspectMember(context, request),
    listForeignVariables: (variables: Variables) => listForeignVariables(context, variables),
    runTrial: (request: TrialRequest) => runTrial(context, request),
    install: (files: HostFiles) => installation.install(files),
    commit: () => installation.commit(),
    /** This must be the last operation of a run, because the agent may run from the uploaded program. */
    removeUploadedPrograms: () => removeUploadedPrograms(context.hostFileSystem.root),
    rollBack: () => installation.rollBack(),
    remove: () => remove(context),
    /** For a oneshot service, which a timer normally starts, this waits until the service has finished. */
    startUnit: (unit: string) => startUnit(context, unit),
    enableUnits: (units: readonly string[]) => installation.enableUnits(units),
    readUnitStates: (units: readonly string[]) =>
      Promise.all(units.map((unit) => readUnitState(context, unit))),
    runProgram: (request: { program: string; words: readonly string[] }) =>
      runInstalledProgram(context, request),
  };
}

async function remove(context: HostContext): Promise<void> {
  const { hostFileSystem } = context;
  const removePath = (...parts: string[]): Promise<void> =>
    rm(path.join(hostFileSystem.root, ...parts), { recursive: true, force: true });
  for (const unit of listUnitNames('member')) {
    await stopAndDisableUnit(context, unit);
    await removePath(UNIT_FOLDER, unit);
  }
  await runSystemctl(context, ['daemon-reload']);
  await announceRemoval(context, await readConfigFiles(context));
  for (const name of listTasks('member').map(getStateFolderName))
    for (const unitDataFolder of UNIT_DATA_FOLDERS) await removePath(unitDataFolder, name);
  for (const name of Object.keys(await readConfigFiles(context))) await removePath(CONFIG_FOLDER, name);
  for (const name of await listHostFolder(hostFileSystem, CONFIG_FOLDER))
    if (LEFTOVER_NAME.test(name)) await removePath(CONFIG_FOLDER, name);
  // Keep the program if files remain in the configuration folder. They belong to other clusters or to the services,
  // which still need the program.
  if ((await listHostFolder(hostFileSystem, CONFIG_FOLDER)).length > 0) return;
  if (await existsOnHost(hostFileSystem, CONFIG_FOLDER))
    await rmdir(path.join(hostFileSystem.root, CONFIG_FOLDER));
  await removeProgram(context);
}
