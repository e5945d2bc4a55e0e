/* A join file has the configuration of an installed host, from which a new host installs itself. It is a stored format. */
import { existsSync } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';
import { describeError, isKlosetError, UsageError } from '@etcd-kloset/errors';
import { CONFIG_FILES, parseEnvironmentFile } from '@etcd-kloset/hosts';
import { readSecretFile } from '@etcd-kloset/kloset';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import * as z from 'zod';
import { findOwnAddress } from './choose-store.ts';
import { findCopiedCredentials } from './copied-credentials.ts';
import { SetupError } from './errors.ts';
import { parseHostSettings } from './host-settings.ts';
import { type Host, inspectInstalledMember } from './hosts.ts';
import { isManagedFileName } from './inspect-host.ts';
import { type Session } from './session.ts';
import { runTestTask } from './trial.ts';
import { type JoinTest } from './unit-tasks/test-join.ts';

const FORMAT = 'etcd-kloset-join/1';

const joinFileSchema = z.object({
  format: z.literal(FORMAT),
  etcdClusterId: z.string(),
  files: z.record(z.string().refine(isManagedFileName), z.string()).refine(isCompleteConfiguration),
});

export type JoinFile = z.output<typeof joinFileSchema>;

function isCompleteConfiguration(files: Record<string, string>): boolean {
  const variables = parseEnvironmentFile(files[CONFIG_FILES.variables] ?? '');
  return (
    parseHostSettings(files[CONFIG_FILES.settings])?.role === 'member' &&
    'ETCD_KLOSET_STORE' in variables &&
    Boolean(files[CONFIG_FILES.writerKey] || variables['ETCD_KLOSET_KEY_COMMAND'])
  );
}

/** In the middle of a replacement, some of the hosts have an installation, but no etcd any more. */
async function findWorkingHost(
  session: Session,
  hosts: readonly Host[],
): Promise<{ host: Host; clusterId: string }> {
  const { report, signal } = session;
  for (const host of hosts.filter(({ settings }) => settings?.role === 'member'))
    try {
      const { clusterId } = await inspectInstalledMember(session, host);
      return { host, clusterId };
    } catch (error) {
      if (!isKlosetError(error) || signal.aborted) throw error;
      report.warn(error.message);
    }
  throw new SetupError('setup.not-installed', 'none of these hosts backs up a cluster', {
    advice: 'Name an installed host whose etcd is running with --ssh, or run `etcd-kloset setup` first.',
  });
}

/** Saves the configuration of the first host that has an installation and reaches etcd. */
export async function writeJoinFile(session: Session, hosts: readonly Host[], file: string): Promise<0> {
  const { report } = session;
  const { host, clusterId } = await findWorkingHost(session, hosts);
  if (detectStorageKind(host.variables['ETCD_KLOSET_STORE'] ?? '') === 'local')
    report.warn('the store is a folder, so a new host must mount it at the same path');
  const copyReason = await findCopiedCredentials(
    session,
    await findOwnAddress(session, host.variables['ETCD_KLOSET_STORE']!),
    [host],
  );
  if (copyReason !== undefined)
    throw new SetupError('setup.no-credentials', copyReason, {
      advice:
        'Run `etcd-kloset setup` for all hosts, which asks for their credentials. Then write the join file.',
    });
  // The host's key may have been retired, or its credentials revoked.
  const { keyWarning, outage } = JSON.parse(await runTestTask(host, host.files, 'test-join')) as JoinTest;
  if (keyWarning !== undefined) report.warn(keyWarning);
  if (outage !== undefined) report.warn(`the keys and credentials were not tested: ${outage}`);
  const content: JoinFile = { format: FORMAT, etcdClusterId: clusterId, files: host.files };
  // Only an earlier join file is replaced, so that a wrong name cannot destroy the owner key.
  if (existsSync(file))
    await readJoinFile(file, () => undefined).catch(() => {
      throw new UsageError(`${file} exists, and is not a join file.`, 'Choose another name.');
    });
  const temporaryFile = `${file}.${process.pid}.new`;
  try {
    await writeFile(temporaryFile, `${JSON.stringify(content, undefined, 2)}\n`, { mode: 0o600, flag: 'wx' });
    await rename(temporaryFile, file);
  } catch (error) {
    await rm(temporaryFile, { force: true });
    throw new UsageError(`${file} cannot be written: ${describeError(error)}`, 'Choose another folder.');
  }
  // --json: with --write-join-file
  report.done(
    { joinFile: file, host: host.name },
    () =>
      `wrote ${file} from the installation of ${host.name}. It has the hosts' keys and credentials, so keep it secret.`,
  );
  return 0;
}

/** @throws UsageError, whose message never quotes the file */
export async function readJoinFile(file: string, warn: (sentence: string) => void): Promise<JoinFile> {
  const { text, warnings } = await readSecretFile(file, 'join file');
  warnings.forEach((warning) => warn(warning));
  try {
    return joinFileSchema.parse(JSON.parse(text));
  } catch {
    throw new UsageError(
      `${file} is not a complete join file.`,
      'Create one with `etcd-kloset setup --write-join-file FILE`, and copy it unchanged.',
    );
  }
}
