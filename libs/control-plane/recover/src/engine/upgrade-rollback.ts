/*
 * A restore point from before a Kubernetes upgrade should run with the control-plane version from before the upgrade.
 * This file detects a version difference, and plans `--restore-manifests`. etcd's own manifest is never replaced: a
 * newer etcd reads an older snapshot, while an older one could not read the data that `--undo` must be able to restore.
 */
import path from 'node:path';
import { formatNameList, formatTime } from '@etcd-kloset/errors';
import { compareVersions, findControlPlaneVersion, type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type AttachedFile } from '@etcd-kloset/restore';
import { RecoverError } from '../errors.ts';
import { parseMinor } from '../host/choose-tools.ts';
import { type Journal } from '../host/journal.ts';
import { type RecoverableMember } from '../host/member-folders.ts';
import { parsePeerAddress } from '../host/probe-peer-ports.ts';
import { KUBELET_CONFIG } from '../host/replace-files.ts';
import { adaptFilesToNewHost } from '../host/set-up-new-kubeadm-host.ts';
import { type AttachedFiles, type HostFileSet } from './attached-files.ts';
import { isManifestCopy } from '../host/attached-pods.ts';
import { listReplacementFiles } from './blank-hosts.ts';
import { type MemberHost } from './inspect-members.ts';
import { type Session } from './session.ts';

/**
 * Matches the control-plane manifests. `kubeadm upgrade` rewrites them, as well as etcd's manifest and the kubelet's
 * configuration. The certificates that it renews remain valid.
 */
const MANIFEST = /\/manifests\/kube-(apiserver|controller-manager|scheduler)\.yaml$/;

export interface VersionFindings {
  readonly warnings: readonly string[];
  /** The lines for the plan. */
  readonly lines: readonly string[];
  /** What the operator must do after the recovery. */
  readonly next: readonly string[];
}

const NO_FINDINGS: VersionFindings = { warnings: [], lines: [], next: [] };

/**
 * Compares the hosts' Kubernetes version with that of the restore point.
 *
 * @param versionInSnapshotData without it, the attached manifests give the version
 * @param rollbackCommand the command that adds `--restore-manifests`
 * @throws RecoverError `recover.no-manifests`
 */
export async function compareKubernetesVersions(
  session: Session,
  hosts: readonly MemberHost[],
  snapshot: OpenedSnapshot,
  versionInSnapshotData: string | undefined,
  attachedFiles: AttachedFiles,
  rollbackCommand: string,
): Promise<VersionFindings> {
  const isRollback = session.options.restoreManifests === true;
  const isAnyHostVersionKnown = hosts.some(
    ({ kubernetes }) => (kubernetes.controlPlaneVersion ?? kubernetes.kubeletVersion) !== undefined,
  );
  if (!isAnyHostVersionKnown && !isRollback) return NO_FINDINGS;
  const listHostsWithOtherVersion = (version: string | undefined): MemberHost[] =>
    hosts.filter(({ kubernetes }) => ![undefined, version].includes(kubernetes.controlPlaneVersion));
  const needsAttachedHostFiles =
    isRollback ||
    versionInSnapshotData === undefined ||
    listHostsWithOtherVersion(versionInSnapshotData).length > 0;
  const hostFileSet = needsAttachedHostFiles ? await attachedFiles.readHostFiles('earlier') : undefined;
  const versionInManifests = findVersionInManifests(hostFileSet);
  const restorePointVersion = versionInSnapshotData ?? versionInManifests;
  const manifestRestoreBlocker = findManifestRestoreBlocker(
    hosts,
    hostFileSet,
    restorePointVersion,
    versionInManifests,
  );
  if (isRollback && manifestRestoreBlocker !== undefined) {
    throw new RecoverError(
      'recover.no-manifests',
      `cannot restore the manifests: ${manifestRestoreBlocker}`,
      {
        advice:
          'Nothing was changed. Choose a restore point from before the upgrade, or recover only the data. kubeadm keeps the manifests from before an upgrade in /etc/kubernetes/tmp.',
      },
    );
  }
  if (restorePointVersion === undefined) return NO_FINDINGS;
  const differingHosts = listHostsWithOtherVersion(restorePointVersion);
  const versionMismatchText = `the restore point is from Kubernetes ${restorePointVersion}, but ${describeVersions(differingHosts, 'controlPlaneVersion')}`;
  const kubeletSteps = listKubeletDowngradeSteps(hosts, restorePointVersion);
  if (!isRollback) {
    if (differingHosts.length === 0) return { warnings: [], lines: kubeletSteps, next: kubeletSteps };
    const remedy =
      manifestRestoreBlocker === undefined
        ? `To roll the control plane back as well, run: ${rollbackCommand}`
        : `The manifests cannot be restored with it, because ${manifestRestoreBlocker}`;
    return {
      ...NO_FINDINGS,
      warnings: [`${versionMismatchText}. This recovery puts the data under the hosts' version. ${remedy}`],
    };
  }
  return {
    warnings:
      differingHosts.length > 0
        ? []
        : [
            `the hosts already have the restore point's Kubernetes version, ${restorePointVersion}. To roll an upgrade back, choose a restore point from before it`,
          ],
    lines: [
      ...(differingHosts.length === 0
        ? []
        : [
            `This rolls the control plane back: ${versionMismatchText}. The hosts first pull the images of ${restorePointVersion} that they lack.`,
          ]),
      `The hosts get these files of snapshot ${hostFileSet!.summary.id}, which came from ${hostFileSet!.origin!.name}: ${selectManifestsAndKubeletConfig(
        hostFileSet!.files,
      )
        .map(({ name }) => `/${name}`)
        .join(', ')}`,
      ...describeNewerEtcd(hosts, snapshot.summary.etcd.version),
      ...kubeletSteps,
    ],
    next: [
      ...kubeletSteps,
      `Look for other nodes whose kubelet is newer than ${restorePointVersion} with \`kubectl get nodes\`. Install kubelet and kubeadm ${restorePointVersion} there, and restart the kubelet.`,
    ],
  };
}

/** Returns the host's part of a journal for `--restore-manifests`. A manifest that the host has lost is added to its member. */
export async function planReplacedFiles(
  member: RecoverableMember,
  attachedFiles: AttachedFiles,
): Promise<Pick<Journal, 'host' | 'replacedFiles'>> {
  const manifestFolder = member.manifestFolder ?? path.posix.dirname(member.manifests.at(-1)!);
  const manifestPaths = [...member.manifests];
  const replacedFiles = selectManifestsAndKubeletConfig(
    (await attachedFiles.readHostFiles('earlier'))!.files,
  ).map(({ name }) => {
    if (name === KUBELET_CONFIG) return `/${name}`;
    const fileName = path.posix.basename(name);
    const manifest = manifestPaths.find((manifest) => path.posix.basename(manifest) === fileName);
    if (manifest !== undefined) return manifest;
    manifestPaths.unshift(path.posix.join(manifestFolder, fileName));
    return manifestPaths[0]!;
  });
  return { host: { ...member, manifests: manifestPaths }, replacedFiles };
}

/** Returns the content of a journal's `replacedFiles`, adapted to the name and address of its host. */
export async function readReplacementFileContents(
  journal: Journal,
  attachedFiles: AttachedFiles,
): Promise<Uint8Array[]> {
  const { host, newHost, replacedFiles } = journal;
  if (replacedFiles === undefined) return [];
  if (newHost !== undefined) {
    const newFiles = listReplacementFiles((await attachedFiles.readMemberFiles())!, newHost, journal);
    return replacedFiles.map((file) => newFiles.find(({ name }) => `/${name}` === file)!.bytes);
  }
  const { files, origin: originHostIdentity } = (await attachedFiles.readHostFiles('earlier'))!;
  const targetHostIdentity = { name: host.name, address: parsePeerAddress(host.peerUrls) };
  const adaptedFiles = adaptFilesToNewHost(
    selectManifestsAndKubeletConfig(files),
    originHostIdentity!,
    targetHostIdentity,
  ).files;
  return replacedFiles.map(
    (file) => adaptedFiles.find(({ name }) => path.posix.basename(name) === path.posix.basename(file))!.bytes,
  );
}

export function selectManifestsAndKubeletConfig(files: readonly AttachedFile[]): AttachedFile[] {
  return files.filter(
    ({ name }) => (MANIFEST.test(name) && !isManifestCopy(name)) || name === KUBELET_CONFIG,
  );
}

/** Returns why the backup's manifests cannot be restored, if they cannot. */
function findManifestRestoreBlocker(
  hosts: readonly MemberHost[],
  hostFileSet: HostFileSet | undefined,
  version: string | undefined,
  versionInManifests: string | undefined,
): string | undefined {
  const nonKubeadmHost = hosts.find(({ member }) => member.kind !== 'kubeadm');
  if (nonKubeadmHost !== undefined)
    return `${nonKubeadmHost.name} does not run etcd as a static pod of kubeadm`;
  if (hostFileSet?.origin === undefined || versionInManifests === undefined)
    return 'no snapshot up to the restore point has the manifests of a kubeadm host attached';
  return versionInManifests === version
    ? undefined
    : `the restore point is from Kubernetes ${version!}, and the manifests of snapshot ${hostFileSet.summary.id} are from ${versionInManifests}`;
}

/** The host files that blank hosts get, if they are from another Kubernetes version than the data. */
export interface OutdatedHostFiles {
  readonly dataVersion: string;
  readonly filesVersion: string;
  readonly snapshot: string;
  readonly time: string;
}

export async function findOutdatedHostFiles(
  attachedFiles: AttachedFiles,
  dataVersion: string | undefined,
): Promise<OutdatedHostFiles | undefined> {
  const hostFileSet = dataVersion === undefined ? undefined : await attachedFiles.readHostFiles('newest');
  const filesVersion = findVersionInManifests(hostFileSet);
  if (dataVersion === undefined || filesVersion === undefined || filesVersion === dataVersion)
    return undefined;
  return { dataVersion, filesVersion, snapshot: hostFileSet!.summary.id, time: hostFileSet!.summary.time };
}

export function describeOutdatedHostFiles({ dataVersion, filesVersion, time }: OutdatedHostFiles): string {
  return `Warning: the restore point is from Kubernetes ${dataVersion}, but the host files of ${formatTime(time)} are from ${filesVersion}. The blank hosts start the control plane of ${filesVersion} on that data. Right after the recovery, run \`kubeadm upgrade node\` with kubeadm ${dataVersion} on each of them.`;
}

function findVersionInManifests(hostFileSet: HostFileSet | undefined): string | undefined {
  return findControlPlaneVersion(
    selectManifestsAndKubeletConfig(hostFileSet?.files ?? []).map(({ bytes }) => bytes),
  );
}

function describeVersions(
  hosts: readonly MemberHost[],
  part: 'controlPlaneVersion' | 'kubeletVersion',
): string {
  const hostsByVersion = Map.groupBy(hosts, ({ kubernetes }) => kubernetes[part]);
  const sentences = Array.from(
    hostsByVersion,
    ([version, group]) =>
      `${formatNameList(group.map(({ name }) => name))} ${group.length === 1 ? 'has' : 'have'} ${version!}`,
  );
  return sentences.join(', and ');
}

function listKubeletDowngradeSteps(hosts: readonly MemberHost[], version: string): string[] {
  const stripPatchVersion = (text: string): string => text.replace(/\.\d+$/, '');
  const hostsWithNewerKubelet = hosts.filter(
    ({ kubernetes: { kubeletVersion } }) =>
      compareVersions(stripPatchVersion(kubeletVersion ?? version), stripPatchVersion(version)) > 0,
  );
  if (hostsWithNewerKubelet.length === 0) return [];
  return [
    `A kubelet must not be newer than the API server, but ${describeVersions(hostsWithNewerKubelet, 'kubeletVersion')}. Install kubelet and kubeadm ${version} there, then run \`systemctl restart kubelet\`.`,
  ];
}

function describeNewerEtcd(hosts: readonly MemberHost[], backupVersion: string | undefined): string[] {
  const newerHosts = hosts.filter(({ member }) => parseMinor(member.version) > parseMinor(backupVersion));
  if (backupVersion === undefined || newerHosts.length === 0) return [];
  return [
    `etcd stays at ${newerHosts[0]!.member.version!} on ${formatNameList(newerHosts.map(({ name }) => name))}. It reads the backup of etcd ${backupVersion}, so you need not change it. ` +
      'If that etcd does not start, cancel, and first put the old image into its manifest. --undo cannot start the newer data under that image.',
  ];
}
