/* The configuration of a host that takes backups. The systemd units and the commands that name no store read the same files. */
import { existsSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { decodeText, UsageError } from '@etcd-kloset/errors';
import { parseEnvironmentFile, type Variables } from './environment-file.ts';

export const CONFIG_FOLDER = '/etc/etcd-kloset';

export const CONFIG_FILES = {
  variables: 'backup.env',
  writerKey: 'writer.key',
  maintenanceKey: 'keeper.key',
  s3Credentials: 'aws',
  settings: 'setup.json',
} as const;

/** Environment variables that default to the path of a file in the configuration folder, unless that file is missing or empty. */
const FILE_VARIABLES = {
  ETCD_KLOSET_WRITER_KEY_FILE: CONFIG_FILES.writerKey,
  ETCD_KLOSET_HOST_MAINTENANCE_KEY: CONFIG_FILES.maintenanceKey,
  AWS_SHARED_CREDENTIALS_FILE: CONFIG_FILES.s3Credentials,
} as const;

/** The default of `--warn-drill` on a host of `setup`, for a cluster that has no stored policy. */
export const DRILL_REMINDER_MS = 90 * 86_400_000;

export function findConfigFolder(environment: Partial<Variables>): string {
  return environment['ETCD_KLOSET_HOST_CONFIG'] || CONFIG_FOLDER;
}

export function isHostOfSetup(environment: Partial<Variables>): boolean {
  return existsSync(path.join(findConfigFolder(environment), CONFIG_FILES.settings));
}

/**
 * Returns the host's variables that the environment does not set. A host without a configuration has none.
 *
 * @throws UsageError if the configuration cannot be read
 */
export async function readHostVariables(environment: Partial<Variables>): Promise<Variables> {
  const folder = findConfigFolder(environment);
  const environmentFile = path.join(folder, CONFIG_FILES.variables);
  const text = await readOptionalFile(environmentFile).catch((error: unknown) => {
    throw new UsageError(
      `--store is missing, and ${environmentFile} cannot be read (${(error as NodeJS.ErrnoException).code!}).`,
      "To use this host's configuration, run the command as root. Otherwise give --store STORE.",
    );
  });
  if (text === undefined) return {};
  const defaultFilePathVariables: Record<string, string> = {};
  for (const [variableName, name] of Object.entries(FILE_VARIABLES)) {
    const stats = await stat(path.join(folder, name)).catch(() => undefined);
    if (stats !== undefined && stats.size > 0)
      defaultFilePathVariables[variableName] = path.join(folder, name);
  }
  // A configuration of `setup` that is read in another folder, as for its test before the installation, uses its own files.
  const redirectedText = isHostOfSetup(environment)
    ? text.replace(new RegExp(`${CONFIG_FOLDER}/([\\w.-]+)`, 'g'), (file, name: string) =>
        existsSync(path.join(folder, name)) ? path.resolve(folder, name) : file,
      )
    : text;
  return Object.fromEntries(
    Object.entries({ ...defaultFilePathVariables, ...parseEnvironmentFile(redirectedText) }).filter(
      ([name]) => !environment[name],
    ),
  );
}

/** @returns undefined if there is no such file */
export function readOptionalFile(file: string): Promise<string | undefined> {
  return readFile(file).then(decodeText, (error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  });
}
