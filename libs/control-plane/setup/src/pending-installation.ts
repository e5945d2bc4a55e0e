/*
 * Installs the files and units on this host, and keeps the earlier ones until `commit`. The host rolls back by itself
 * when its signal is aborted, so a lost connection needs no action from the operator's machine.
 */
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { CONFIG_FILES, CONFIG_FOLDER } from '@etcd-kloset/hosts';
import { type HostContext } from '@etcd-kloset/recover';
import { announceRemoval } from './announce-removal.ts';
import { FileChanges, lstatIfExists } from './file-changes.ts';
import { readConfigFiles } from './inspect-host.ts';
import { installProgram } from './installed-program.ts';
import { readUnitState, runSystemctl, type UnitState } from './systemctl.ts';
import { serviceName, UNIT_FOLDER, UNITS } from './units.ts';

export interface HostFiles {
  /** The content of the configuration folder. Files of an earlier installation that it lacks are removed. */
  readonly config: Readonly<Record<string, string>>;
  readonly launcher: string;
  readonly units: Readonly<Record<string, string>>;
}

export class PendingInstallation {
  readonly #context: HostContext;
  #earlier: { readonly changes: FileChanges; readonly units: readonly UnitState[] } | undefined;
  /** The new configuration, if the host had none of `setup` before. */
  #firstConfig: HostFiles['config'] | undefined;
  #lastStep: Promise<void> = Promise.resolve();
  #rollback: Promise<void> | undefined;

  constructor(context: HostContext) {
    this.#context = context;
    // The rollback begins at once, because the process has only seconds left. A later `rollBack` reports its failure.
    context.signal.addEventListener('abort', () => void this.rollBack().catch(() => undefined));
  }

  install(files: HostFiles): Promise<void> {
    return this.#runStep(async () => {
      const unitNames = Object.keys(files.units);
      const units = await Promise.all(unitNames.map((unit) => readUnitState(this.#context, unit)));
      this.#earlier = { changes: new FileChanges(), units };
      if (!(CONFIG_FILES.settings in (await readConfigFiles(this.#context))))
        this.#firstConfig = files.config;
      await writeFiles(this.#context, files, this.#earlier.changes);
      await reloadUnits(this.#context, unitNames);
    });
  }

  enableUnits(units: readonly string[]): Promise<void> {
    return this.#runStep(async () => {
      await runSystemctl(this.#context, ['enable', '--now', ...units]);
    });
  }

  commit(): Promise<void> {
    return this.#runStep(async () => {
      const changes = this.#earlier?.changes;
      this.#earlier = undefined;
      await changes?.commit();
    });
  }

  /** Restores the earlier files and the states of the units. It does nothing before `install` or after `commit`. */
  rollBack(): Promise<void> {
    return (this.#rollback ??= this.#lastStep.then(async () => {
      if (this.#earlier === undefined) return;
      const { changes, units } = this.#earlier;
      const context = { ...this.#context, signal: new AbortController().signal };
      try {
        for (const unit of units) await restoreUnitState(context, unit);
      } finally {
        await changes.undo();
      }
      await reloadUnits(
        context,
        units.map(({ name }) => name),
      );
      if (this.#firstConfig !== undefined) await announceRemoval(context, this.#firstConfig);
    }));
  }

  #runStep(work: () => Promise<void>): Promise<void> {
    const step = this.#lastStep.then(() => {
      this.#context.signal.throwIfAborted();
      return work();
    });
    this.#lastStep = step.catch(() => undefined);
    return step;
  }
}

async function writeFiles(
  context: HostContext,
  { config, launcher, units }: HostFiles,
  changes: FileChanges,
): Promise<void> {
  const configFolder = path.join(context.hostFileSystem.root, CONFIG_FOLDER);
  await installProgram(context, launcher, changes);
  if ((await lstatIfExists(configFolder)) === undefined) await changes.clear(configFolder);
  await mkdir(configFolder, { recursive: true, mode: 0o700 });
  for (const [name, text] of Object.entries(config))
    await changes.write(path.join(configFolder, name), text, 0o600);
  for (const name of Object.keys(await readConfigFiles(context)))
    if (!(name in config)) await changes.clear(path.join(configFolder, name));
  for (const [name, text] of Object.entries(units))
    await changes.write(path.join(context.hostFileSystem.root, UNIT_FOLDER, name), text, 0o644);
}

/** An installation only enables and starts units, so this only disables and stops them. */
async function restoreUnitState(context: HostContext, earlier: UnitState): Promise<void> {
  const { name, isEnabled, isActive } = await readUnitState(context, earlier.name);
  if (isEnabled && !earlier.isEnabled) await runSystemctl(context, ['disable', name]);
  // Stopping the slice would also stop the services that ran before the installation.
  if (isActive && !earlier.isActive && !name.endsWith('.slice'))
    await runSystemctl(context, ['stop', '--no-block', name]);
}

async function reloadUnits(context: HostContext, units: readonly string[]): Promise<void> {
  await runSystemctl(context, ['daemon-reload']);
  // Clear the units' failed state, because it stems from the previous configuration.
  for (const unit of units)
    if ((await readUnitState(context, unit)).hasFailed) await runSystemctl(context, ['reset-failed', unit]);
  if (!units.includes(serviceName('follow'))) return;
  // A running follower loads code on demand, so it must be restarted once the program files have been replaced.
  const { isActive } = await readUnitState(context, serviceName('follow'));
  await runSystemctl(context, [
    'try-restart',
    `${UNITS.follow}@*.service`,
    ...(isActive ? [serviceName('follow')] : []),
  ]);
}
