import path from 'node:path';
import { type ApiServer, findApiServerPod } from './kube-apiserver-settings.ts';
import { buildHostMember } from './describe-member.ts';
import { runAndCollectHostError, HostError } from './errors.ts';
import { findEtcdPods, findMovedEtcdPods, listControlPlaneManifestPaths } from './etcd-pods.ts';
import { findEtcdServices } from './etcd-services.ts';
import { type EtcdStart } from './etcd-settings.ts';
import { type HostFiles, existsOnHost } from './host-files.ts';
import { type FoundHost, type HostMember } from './host-member.ts';
import { DISTRIBUTIONS, type HostKind, UNSUPPORTED_DISTRIBUTIONS } from './distributions/table.ts';
import { DEFAULT_MANIFEST_FOLDER, findStaticPodFolder } from './kubelet-settings.ts';
import { readManifest, readManifestFolder } from './static-pods.ts';
import { UNIT_FOLDERS } from './systemd.ts';

export interface GivenHost {
  readonly kind?: HostKind;
  /** Selects one of several members, by its unit or the path of its manifest. */
  readonly member?: string;
}

/**
 * Detects the etcd member of this host and how it is started. It changes nothing.
 *
 * @throws HostError `host.several` if there are several members, and `host.no-such-member` if the selected
 * one is not among them. If there is no member: `host.no-etcd`, `host.unsupported`, or the first file that could not be read or
 * parsed
 */
export async function detectEtcdMember(files: HostFiles, givenHost: GivenHost = {}): Promise<FoundHost> {
  const {
    used: usedLaunchConfigs,
    unused: unusedLaunchConfigs,
    apiServer,
    kubeletFolder: staticPodFolder,
    controlPlaneManifests,
    problems: hostErrors,
    ...remainingScanFields
  } = await scanHost(files);
  const searchedPaths = [...remainingScanFields.searchedPaths];
  const warnings: string[] = [];
  const matchesRequestedKind = ({ kind }: EtcdStart): boolean =>
    givenHost.kind === undefined || givenHost.kind === kind;

  let launchConfigs = usedLaunchConfigs.filter(matchesRequestedKind);
  if (launchConfigs.length === 0) {
    launchConfigs = (await findMovedEtcdPods(files, staticPodFolder, searchedPaths))
      .filter(matchesRequestedKind)
      .map((moved) => addActiveManifests(moved, controlPlaneManifests));
    const movedManifestPath = launchConfigs[0]?.configuredIn;
    if (movedManifestPath !== undefined) {
      warnings.push(
        `etcd's manifest is at ${movedManifestPath}, outside the kubelet's folder ${staticPodFolder}.`,
      );
    }
  }
  if (launchConfigs.length === 0 && givenHost.member === undefined) {
    for (const distribution of Object.values(UNSUPPORTED_DISTRIBUTIONS)) {
      const refusal = await runAndCollectHostError([], () => distribution.recognise(files));
      if (refusal !== undefined) throw refusal;
    }
  }
  if (launchConfigs.length === 0) launchConfigs = unusedLaunchConfigs.filter(matchesRequestedKind);

  const launchConfig = selectSingleMember(launchConfigs, givenHost.member);
  if (launchConfig === undefined) {
    // An unreadable file could be etcd's, so it would be wrong to report that there is no member.
    if (hostErrors.length > 0) throw hostErrors[0]!;
    const etcdServersText = apiServer?.etcdServers.join(', ') ?? '';
    if (etcdServersText !== '')
      warnings.push(`The API server on this host uses the etcd at ${etcdServersText}.`);
    return { member: undefined, looked: searchedPaths, missing: [], warnings };
  }
  // The manifest of the API server may have been moved away together with etcd's.
  const findApiServerInMemberManifests = async (): Promise<ApiServer | undefined> => {
    const manifests = await Promise.all(
      launchConfig.manifests.map((file) => runAndCollectHostError([], () => readManifest(files, file))),
    );
    return findApiServerPod(
      files,
      manifests.filter((manifest) => manifest !== undefined),
      [],
    );
  };
  const memberWithWarnings = await buildHostMember(
    files,
    launchConfig,
    launchConfig.apiServer ?? apiServer ?? (await findApiServerInMemberManifests()),
  );
  return {
    ...memberWithWarnings,
    member: { ...memberWithWarnings.member, manifestFolder: staticPodFolder },
    looked: searchedPaths,
    warnings: [...warnings, ...hostErrors.map(({ message }) => message), ...memberWithWarnings.warnings],
  };
}

/**
 * Adds the control-plane manifests that are still in the kubelet's folder to a member whose own manifest was moved away,
 * so that a recovery stops those pods too. A moved file with the same name as one of them is left out.
 */
function addActiveManifests(moved: EtcdStart, activeManifests: readonly string[]): EtcdStart {
  const activeNames = activeManifests.map((file) => path.basename(file));
  const movedManifests = moved.manifests.filter((file) => !activeNames.includes(path.basename(file)));
  return { ...moved, manifests: [...activeManifests, ...movedManifests] };
}

/** Lists the units or manifests of the members that this host runs besides `member`. */
export async function listOtherEtcdMembers(files: HostFiles, member: HostMember): Promise<string[]> {
  return (await scanHost(files)).used
    .map(formatUnitOrSourceFile)
    .filter((name) => name !== (member.unit ?? member.configuredIn));
}

/** Finds the API server that this host runs as a static pod or a systemd unit. */
export async function findApiServer(files: HostFiles): Promise<ApiServer | undefined> {
  return (await scanHost(files)).apiServer;
}

interface HostScan {
  /** Members that this host runs, or would if they were not stopped. */
  readonly used: readonly EtcdStart[];
  /** etcd units that are disabled and have no data, such as the one that a package installs. */
  readonly unused: readonly EtcdStart[];
  readonly apiServer: ApiServer | undefined;
  /** The kubelet's folder of static pod manifests. */
  readonly kubeletFolder: string;
  /** The manifests of the API server, the controller manager and the scheduler in `kubeletFolder`. */
  readonly controlPlaneManifests: readonly string[];
  readonly searchedPaths: readonly string[];
  /** Errors of files that could not be read or parsed. */
  readonly problems: readonly HostError[];
}

/** Finds all members that have a unit, or a manifest in the kubelet's folder. */
async function scanHost(files: HostFiles): Promise<HostScan> {
  const hostErrors: HostError[] = [];
  const staticPodFolder =
    (await runAndCollectHostError(hostErrors, () => findStaticPodFolder(files))) ?? DEFAULT_MANIFEST_FOLDER;
  const manifests = await readManifestFolder(files, staticPodFolder, hostErrors);
  const controlPlaneManifests = listControlPlaneManifestPaths(manifests);
  const usedLaunchConfigs = [
    ...((await runAndCollectHostError(hostErrors, () => findEtcdPods(files, manifests))) ?? []),
  ];
  const unusedLaunchConfigs: EtcdStart[] = [];
  const searchedPaths = [staticPodFolder];

  for (const { detection } of Object.values(DISTRIBUTIONS)) {
    if (detection?.runsAs !== 'embedded') continue;
    const launchConfig = await runAndCollectHostError(hostErrors, () =>
      detection.findEtcd(files, searchedPaths, hostErrors),
    );
    if (launchConfig !== undefined) usedLaunchConfigs.push(launchConfig);
  }

  const { services: etcdSystemdServices, apiServer } = await findEtcdServices(files, hostErrors);
  searchedPaths.push(...UNIT_FOLDERS);
  for (const { start: launchConfig, isEnabled } of etcdSystemdServices) {
    const isEnabledOrHasData = isEnabled || (await hasMemberDataFolder(files, launchConfig));
    (isEnabledOrHasData ? usedLaunchConfigs : unusedLaunchConfigs).push({
      ...launchConfig,
      manifests: controlPlaneManifests,
    });
  }
  return {
    used: usedLaunchConfigs,
    unused: unusedLaunchConfigs,
    apiServer: (await findApiServerPod(files, manifests, hostErrors)) ?? apiServer,
    kubeletFolder: staticPodFolder,
    controlPlaneManifests,
    searchedPaths,
    problems: hostErrors,
  };
}

async function hasMemberDataFolder(files: HostFiles, { settings, toHostPath }: EtcdStart): Promise<boolean> {
  const dataDir = toHostPath(settings.get('data-dir') ?? '');
  return dataDir !== undefined && (await existsOnHost(files, `${dataDir}/member`));
}

/**
 * Selects the member to use. It never guesses between several, because restoring the wrong one would lose its
 * data.
 */
function selectSingleMember(
  launchConfigs: readonly EtcdStart[],
  requestedName: string | undefined,
): EtcdStart | undefined {
  const matchingLaunchConfigs =
    requestedName === undefined
      ? launchConfigs
      : launchConfigs.filter(({ configuredIn: configFilePath, unit }) =>
          [configFilePath, unit, unit?.replace(/\.service$/, '')].includes(requestedName),
        );
  if (matchingLaunchConfigs.length === 0 && launchConfigs.length > 0) {
    throw new HostError(
      'host.no-such-member',
      `No etcd member on this host has the unit or manifest ${requestedName!}.`,
      {
        advice: `This host has ${launchConfigs.map(formatUnitOrSourceFile).join(', ')}.`,
      },
    );
  }
  if (matchingLaunchConfigs.length <= 1) return matchingLaunchConfigs[0];
  const unitOrFileNames = matchingLaunchConfigs.map(formatUnitOrSourceFile);
  throw new HostError(
    'host.several',
    `Several etcd members run on this host: ${unitOrFileNames.join(', ')}.`,
    {
      advice: `Select one, for example with --member ${unitOrFileNames[0]!}.`,
      context: { members: unitOrFileNames.join(' ') },
    },
  );
}

function formatUnitOrSourceFile({ configuredIn: configFilePath, unit }: EtcdStart): string {
  return unit ?? configFilePath;
}
