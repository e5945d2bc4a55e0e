/* Gives `setup` its hosts: this machine, or those of `--ssh`. The rest of the command treats both alike. */
import { hostname } from 'node:os';
import path from 'node:path';
import { parseEnvironmentFile, type Variables, CONFIG_FILES } from '@etcd-kloset/hosts';
import { describeOperator, runOnAll, unreachableError, withSshHosts } from '@etcd-kloset/recover';
import { SetupError } from './errors.ts';
import { createSetupOperations, type SetupOperations } from './host-operations.ts';
import { type HostSettings, parseHostSettings } from './host-settings.ts';
import { type ClusterMember, type Installation } from './inspect-host.ts';
import { type Session } from './session.ts';

const MIN_SYSTEMD_VERSION = 247;

export interface Host extends Installation {
  /** The ssh destination, or the name of this machine. */
  readonly name: string;
  readonly operations: SetupOperations;
  /** The variables of an earlier installation, by `setup` or by hand. */
  readonly variables: Variables;
  /** Undefined unless `setup` has run on the host. */
  readonly settings: HostSettings | undefined;
}

type UnreachableHosts = Parameters<typeof unreachableError>[0];

/**
 * Connects to the hosts, inspects them and runs `work`. Unless the run only reads, every host must be reachable.
 */
export async function withHosts<Result>(
  session: Session,
  work: (hosts: readonly Host[], unreachable: UnreachableHosts) => Promise<Result>,
): Promise<Result> {
  const { options, environment, report, signal, waits: waitNotices, ask } = session;
  const changesHosts = options.check !== true && options.writeJoinFile === undefined;
  const lockAndInspectHost = async ({
    name,
    operations,
  }: Pick<Host, 'name' | 'operations'>): Promise<Host> => {
    // Writing a join file needs the lock too, because a host has only one folder for tests.
    if (options.check !== true) await operations.lock(describeOperator(environment));
    const installation = await operations.inspectInstallation();
    const { files: configTextByFileName } = installation;
    return {
      ...installation,
      name,
      operations,
      variables: parseEnvironmentFile(configTextByFileName[CONFIG_FILES.variables] ?? ''),
      settings: parseHostSettings(configTextByFileName[CONFIG_FILES.settings]),
    };
  };
  const hostRoot = options.hostRoot ?? '/';
  if (options.ssh.length > 0) {
    const mayPrompt = ask !== undefined;
    return withSshHosts<SetupOperations, Result>(
      options.ssh,
      {
        agentCommand: 'setup-agent',
        programArchive: options.sshProgram,
        hostRoot,
        mayPrompt,
        report,
        signal,
        waits: waitNotices,
      },
      async ({ hosts, unreachable }) => {
        if (unreachable.length > 0 && changesHosts) throw unreachableError(unreachable);
        return work(await runOnAll(session, hosts, lockAndInspectHost), unreachable);
      },
    );
  }
  if (hostRoot === '/' && process.geteuid?.() !== 0) {
    throw new SetupError('setup.unsupported-host', 'only root can set up this host', {
      advice: 'Name the etcd hosts with --ssh, or run the command as root.',
    });
  }
  const localOperations = createSetupOperations({
    hostFileSystem: { root: path.resolve(hostRoot) },
    report: { note: report.note, warn: report.warn, waitingFor: () => undefined },
    signal,
    buildConnection: session.buildConnection,
  });
  try {
    return await work([await lockAndInspectHost({ name: hostname(), operations: localOperations })], []);
  } finally {
    await localOperations.unlock();
  }
}

/** Connects to etcd with the settings that the host has. */
export function inspectInstalledMember(
  { options }: Session,
  { operations, settings }: Host,
): Promise<ClusterMember> {
  const endpointVariables = settings?.isEndpointOnly && {};
  return operations.inspectMember({ selector: options.member, endpointVariables });
}

export function hasStoreConfigured({ variables }: Host): boolean {
  return Boolean(variables['ETCD_KLOSET_STORE']);
}

/** @throws SetupError `setup.conflict` if `setup` would replace or remove the unit of another program */
export function requireNoForeignUnits(hosts: readonly Host[]): void {
  const host = hosts.find(({ foreignUnits }) => foreignUnits.length > 0);
  if (host === undefined) return;
  throw new SetupError(
    'setup.conflict',
    `${host.name} has a unit ${host.foreignUnits[0]!} of another program`,
    {
      advice: 'Nothing was changed. Rename that unit and its timer in /etc/systemd/system, or remove them.',
    },
  );
}

/** A host that `setup` has installed before gets only a warning, so that its credentials can still be replaced. */
export async function requireSupportedSystemd(session: Session, hosts: readonly Host[]): Promise<void> {
  await runOnAll(session, hosts, async ({ name, operations, settings }) => {
    const version = await operations.readSystemdVersion();
    if (version !== undefined && version >= MIN_SYSTEMD_VERSION) return;
    const message = `${name} has systemd ${version ?? 'of an unknown version'}, but the units need ${MIN_SYSTEMD_VERSION} or later`;
    if (settings !== undefined) {
      session.report.warn(message);
      return;
    }
    throw new SetupError('setup.unsupported-host', message, {
      advice:
        'Nothing was changed. Upgrade the host, or schedule backups with cron, as docs/backup.md describes.',
    });
  });
}
