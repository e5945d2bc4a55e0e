import path from 'node:path';
import { type ApiServer, parseApiServerSettings } from './kube-apiserver-settings.ts';
import { parseContainerRun } from './parse-docker-run.ts';
import { runAndCollectHostError, type HostError } from './errors.ts';
import { parseImageVersion } from './etcd-pods.ts';
import { readEffectiveSettings, getTlsPathsFromEtcdctlEnv, type EtcdStart } from './etcd-settings.ts';
import { readInstalledVersion } from './etcd-tools.ts';
import { type HostFiles } from './host-files.ts';
import { parseGoFlags, findCommand, findEtcdCommand } from './find-etcd-command.ts';
import { resolveCommandLine } from './static-pods.ts';
import { lookUpUidAndGid, readService, type Service, type UnitFile, findUnits } from './systemd.ts';

interface EtcdService {
  readonly start: EtcdStart;
  /** Whether the unit starts at boot. A package may have installed a unit that is not used. */
  readonly isEnabled: boolean;
  readonly environmentFiles: readonly string[];
}

interface EtcdServices {
  readonly services: readonly EtcdService[];
  readonly apiServer: ApiServer | undefined;
}

/** Finds the systemd services that run etcd, and the API server if it is a service too. */
export async function findEtcdServices(files: HostFiles, problems: HostError[]): Promise<EtcdServices> {
  const services: EtcdService[] = [];
  let apiServer: ApiServer | undefined;
  const units = await runAndCollectHostError(problems, () => findUnits(files, /etcd/));
  for (const unit of units ?? []) {
    await runAndCollectHostError(problems, async () => {
      const service = await readService(files, unit);
      const launchConfig = await parseEtcdService(files, unit, service);
      if (launchConfig !== undefined)
        services.push({
          start: launchConfig,
          isEnabled: unit.isEnabled,
          environmentFiles: service.environmentFiles,
        });
      for (const commandWords of service.commands) {
        const apiServerCommand = findCommand(/^kube-apiserver$/, commandWords, service.variables);
        if (apiServerCommand !== undefined)
          apiServer = parseApiServerSettings([...parseGoFlags(apiServerCommand.args)], (file) => file);
      }
    });
  }
  return { services, apiServer };
}

async function parseEtcdService(
  files: HostFiles,
  unit: UnitFile,
  service: Service,
): Promise<EtcdStart | undefined> {
  const command = service.commands
    .map((commandWords) => findEtcdCommand(commandWords, service.variables))
    .find((foundCommand) => foundCommand !== undefined);
  if (command === undefined) return findContainerizedEtcd(files, unit, service);
  const toHostPath = (file: string): string => path.posix.resolve(service.folder, file);
  return {
    kind: 'systemd',
    configuredIn: unit.file,
    settings: await readEffectiveSettings(files, command, toHostPath),
    toHostPath,
    runAs: await lookUpUidAndGid(files, service.user, service.group),
    version: (await readInstalledVersion(files, command.program)) ?? readImageTagVersion(service),
    manifests: [],
    unit: unit.name,
    clientTls: getTlsPathsFromEtcdctlEnv(service.variables, toHostPath),
  };
}

/** A unit may run etcd in the foreground with `docker run`. */
async function findContainerizedEtcd(
  files: HostFiles,
  unit: UnitFile,
  service: Service,
): Promise<EtcdStart | undefined> {
  for (const commandWords of service.commands) {
    const container = await parseContainerRun(files, commandWords, service.variables);
    if (container === undefined) continue;
    const containerCommandLine = resolveCommandLine(container, 'etcd');
    // Skip a command line that still starts with a flag, because it is passed to the entry point of an image that is not etcd.
    const etcdCommand =
      containerCommandLine[0]?.startsWith('-') === true
        ? undefined
        : findEtcdCommand(containerCommandLine, container.variables);
    if (etcdCommand === undefined) continue;
    const { toHostPath, runAs, image, variables } = container;
    return {
      kind: 'systemd',
      configuredIn: unit.file,
      settings: await readEffectiveSettings(files, etcdCommand, toHostPath),
      toHostPath,
      runAs,
      version: parseImageVersion(image),
      manifests: [],
      unit: unit.name,
      clientTls: getTlsPathsFromEtcdctlEnv(variables, toHostPath),
    };
  }
  return undefined;
}

/** Flatcar gives the image's version in `ETCD_IMAGE_TAG`. */
function readImageTagVersion({ variables }: Service): string | undefined {
  return parseImageVersion(`etcd:${variables.get('ETCD_IMAGE_TAG') ?? ''}`);
}
