import path from 'node:path';
import { isKubernetesSnapshot, type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  type DataDirPlan,
  buildEtcdutlCommands,
  formatInitialCluster,
  KUBERNETES_BUMP,
  newClusterToken,
  buildEtcdutlRestoreArguments,
  resolveRestoreOptions,
  type RestoredTo,
  type StoredAlarm,
} from '@etcd-kloset/restore';
import { type RestorePlan } from '@etcd-kloset/restore-plan';
import { type Invocation } from '../commands/command.ts';
import { type restoreOptions } from '../commands/restore.ts';
import { type OptionValues } from '../options/option.ts';
import { formatCount } from '../output/format.ts';
import { formatShellCommand } from '../output/shell-command.ts';
import { buildOwnerKeyArguments, buildStoreArguments } from '../store/open-keys-from-options.ts';
import { PROGRAM } from '../version.ts';

/** The options of `restore`, plus its PREFIX argument as `below`. */
type RestoreOptions = OptionValues<typeof restoreOptions> & {
  readonly below?: string | undefined;
  readonly highestRevision?: number | undefined;
};

/** Returns the `--revision` arguments with which a suggested command selects the same restore point. */
export function buildRevisionArguments({
  summary,
  baseSnapshot,
}: Pick<OpenedSnapshot, 'summary' | 'baseSnapshot'>): string[] {
  return baseSnapshot === undefined ? [] : ['--revision', String(summary.revision)];
}

function buildPrefixArguments({ below: prefixArgument, prefix: isPlainPrefix }: RestoreOptions): string[] {
  if (prefixArgument === undefined) return [];
  return isPlainPrefix === true ? [prefixArgument, '--prefix'] : [prefixArgument];
}

/**
 * Returns the restore command for each other member. It names the snapshot by id, because `latest` could
 * change in between.
 */
export function buildOtherMemberCommands(
  snapshot: Pick<OpenedSnapshot, 'summary' | 'cluster' | 'baseSnapshot'>,
  plan: Omit<DataDirPlan, 'tool' | 'peerUrls' | 'warnings' | 'notes'>,
  options: RestoreOptions,
): { name: string; command: string }[] {
  const { summary } = snapshot;
  const { initialCluster } = plan;
  const otherMemberNames = [...initialCluster.keys()].filter((name) => name !== plan.name);
  return otherMemberNames.map((name) => ({
    name,
    command: formatShellCommand([
      PROGRAM,
      'restore',
      summary.id,
      ...buildPrefixArguments(options),
      ...buildOwnerKeyArguments(options),
      ...buildLocationArguments(snapshot, options),
      ...buildRevisionArguments(snapshot),
      ...['--data-dir', plan.dataDir.path],
      ...(plan.walDir === undefined ? [] : ['--wal-dir', plan.walDir.path]),
      ...['--name', name],
      ...['--initial-cluster', formatInitialCluster(initialCluster)],
      ...['--initial-cluster-token', plan.initialClusterToken],
      ...['--bump-revision', String(plan.bumpRevision)],
      ...(options.keepLeases === true ? ['--keep-leases'] : []),
    ]),
  }));
}

/**
 * Returns the arguments that locate the snapshot. They include the store id, so that a host that has never
 * seen the store rejects a different one.
 */
function buildLocationArguments(
  { summary, cluster }: Pick<OpenedSnapshot, 'summary' | 'cluster'>,
  { store, asOf }: Pick<RestoreOptions, 'store' | 'asOf'>,
): string[] {
  return [...buildStoreArguments(store, asOf), '--store-id', cluster.store.id, '--cluster', summary.cluster];
}

/** Returns the steps that remain after the data directory has been restored. */
export function listNextStepsForDataDir(
  { summary, keySubset }: Pick<OpenedSnapshot, 'summary' | 'keySubset'>,
  plan: DataDirPlan,
  alarms: readonly StoredAlarm[],
): string[] {
  const isKubernetes = isKubernetesSnapshot(summary);
  const { name, initialCluster } = plan;
  const isWalOutsideDataDir = plan.walDir !== undefined && plan.walDir.within === undefined;
  const dataAndWalFolders = [plan.dataDir, ...(isWalOutsideDataDir ? [plan.walDir] : [])];
  const hasOtherMembers = initialCluster.size > 1;
  // The files get the owner of their folder, so only root-owned folders may need a chown.
  const rootOwnedFolders = dataAndWalFolders.filter(({ owner }) => (owner?.uid ?? process.getuid?.()) === 0);
  return [
    ...(rootOwnedFolders.length > 0
      ? [
          `If etcd does not run as root, change the owner of the files: ${formatShellCommand(['chown', '-R', 'etcd:', ...rootOwnedFolders.map(({ path: folder }) => folder)])}`,
        ]
      : []),
    ...(hasOtherMembers
      ? ['Run the commands above on the other members, then start all of them at about the same time.']
      : []),
    `Start etcd: ${formatShellCommand(['etcd', '--name', name, '--data-dir', plan.dataDir.path, ...(plan.walDir === undefined ? [] : ['--wal-dir', plan.walDir.path]), '--initial-advertise-peer-urls', plan.peerUrls.join(',')])} … with its listen URLs, client URLs and certificates` +
      (isKubernetes ? ' (a static pod starts when its manifest is back in /etc/kubernetes/manifests).' : '.'),
    ...(alarms.length > 0
      ? ['Review the restored alarms: etcdctl alarm list; then etcdctl alarm disarm.']
      : []),
    ...(isKubernetes
      ? [
          (summary.kubernetes?.encrypted.length ?? 0) > 0
            ? 'Start the API servers with the EncryptionConfiguration from the time of the snapshot.'
            : 'Start the API servers.',
          ...(keySubset === undefined
            ? []
            : ['On the API servers, set --etcd-servers to the new etcd, and leave --etcd-prefix unchanged.']),
          plan.bumpRevision > 0
            ? 'Check that controllers and kubelets relist their objects; restart those that do not.'
            : 'Restart all clients of the API server, because their caches are newer than the restored data.',
        ]
      : []),
    keySubset === undefined
      ? 'Take a new backup of the restored cluster.'
      : 'Back up the new cluster under its own name.',
  ];
}

/**
 * Returns commands for a host that has a container runtime but no etcdutl: restore a snapshot file, then run
 * the tool from the etcd image. Up to 3.5, the Kubernetes etcd image may lack etcdutl, but its etcdctl can
 * restore. From 3.6 on, etcdctl cannot restore, and the image has etcdutl.
 */
export function buildContainerRestoreCommands(
  snapshot: Pick<OpenedSnapshot, 'summary' | 'cluster' | 'baseSnapshot'>,
  options: RestoreOptions,
): string[] {
  const { summary } = snapshot;
  const dataDir = path.resolve(options.dataDir ?? 'etcd');
  const dataDirParent = path.dirname(dataDir);
  const snapshotFilePath = path.join(dataDirParent, `${summary.id}.db`);
  const isEtcd35OrOlder = /^3\.[0-5]\./.test(summary.etcd.version ?? summary.etcd.storageVersion ?? '');
  const tool = isEtcd35OrOlder ? 'etcdctl' : 'etcdutl';
  // An etcd whose `--wal-dir` is empty would start a new WAL, so the WAL must be restored there too.
  const walDir = options.walDir === undefined ? undefined : path.resolve(options.walDir);
  const containerCommand = [
    tool,
    ...buildEtcdutlRestoreArguments(
      resolveRestoreOptions({ summary }, options),
      `/restore/${path.basename(snapshotFilePath)}`,
      `/restore/${path.basename(dataDir)}`,
      walDir && `/log/${path.basename(walDir)}`,
    ),
  ];
  const restoreToFileCommand = [
    PROGRAM,
    'restore',
    summary.id,
    ...buildPrefixArguments(options),
    ...buildLocationArguments(snapshot, options),
    ...buildRevisionArguments(snapshot),
    ...buildOwnerKeyArguments(options),
    ...['--output', snapshotFilePath],
  ];
  const buildBindMountArguments = (folder: string, containerPath: string): string[] => [
    '--mount',
    `type=bind,src=${folder},dst=${containerPath},options=rbind:rw`,
  ];
  const bindMountArguments = [
    ...buildBindMountArguments(dataDirParent, '/restore'),
    ...(walDir ? buildBindMountArguments(path.dirname(walDir), '/log') : []),
  ];
  return [
    `Or run ${tool} from the etcd image on a control-plane host (see: crictl images | grep etcd)${
      isEtcd35OrOlder
        ? '; it must be 3.5.10 or later'
        : "; if the image lacks it, use etcd's own release image"
    }:`,
    `  ${formatShellCommand(restoreToFileCommand)}`,
    "  IMAGE=$(ctr --namespace k8s.io images list --quiet | grep -m1 '/etcd:')",
    `  ctr --namespace k8s.io run --rm --env ETCDCTL_API=3 ${formatShellCommand(bindMountArguments)} "$IMAGE" restore ${formatShellCommand(containerCommand)}`,
    `  rm ${formatShellCommand([snapshotFilePath])}`,
    ...((containerCommand.find((word) => word.startsWith('--initial-cluster=')) ?? '').includes(',')
      ? [
          'Repeat this on the other members, with their own --name and --initial-advertise-peer-urls and the same token.',
        ]
      : []),
  ];
}

type BumpOptions = Pick<OptionValues<typeof restoreOptions>, 'bumpRevision' | 'markCompacted'>;
type BumpInvocation = Pick<Invocation<typeof restoreOptions>, 'sourceOf'> & { readonly options: BumpOptions };

/**
 * Returns the bump options that apply to a snapshot file: only those on the command line. The environment
 * variables are meant for data directories, and must not change the file.
 */
export function pickCommandLineBumpOptions({ options, sourceOf }: BumpInvocation): BumpOptions {
  const readIfOnCommandLine = <Name extends 'bumpRevision' | 'markCompacted'>(
    name: Name,
  ): BumpOptions[Name] | undefined => (sourceOf(name) === 'command line' ? options[name] : undefined);
  return {
    bumpRevision: readIfOnCommandLine('bumpRevision'),
    markCompacted: readIfOnCommandLine('markCompacted'),
  };
}

/**
 * Returns the bump options of a snapshot file. The revision bump is written into the file only if the command line asks
 * for it. Otherwise it appears only in the suggested etcdutl commands.
 */
export function chooseSnapshotFileBumpOptions(
  invocation: BumpInvocation,
): BumpOptions & { readonly isInFile: boolean } {
  const { bumpRevision, markCompacted } = pickCommandLineBumpOptions(invocation);
  if (bumpRevision !== undefined || markCompacted === true)
    return { bumpRevision, markCompacted, isInFile: bumpRevision !== 0 };
  return { bumpRevision: invocation.options.bumpRevision, markCompacted: undefined, isInFile: false };
}

/** Formats the revision at which etcd starts from the restored file. */
export function formatRestoredRevision(
  { summary }: Pick<OpenedSnapshot, 'summary'>,
  { revision, bumpRevision }: Pick<RestoredTo, 'revision' | 'bumpRevision'>,
): string {
  if (bumpRevision === 0) return formatCount(revision);
  return (
    `${formatCount(revision)} (the snapshot's ${formatCount(summary.revision)}, bumped by ` +
    `${formatCount(bumpRevision)} and marked compacted)`
  );
}

/** Returns the next steps for a restored snapshot file, as text and as a list of ready-to-run commands. */
export function listNextStepsForFile(
  { snapshot, bumpRevision: plannedBump }: Pick<RestorePlan, 'snapshot' | 'bumpRevision'>,
  { file, bumpRevision: bumpInFile }: Pick<RestoredTo, 'file' | 'bumpRevision'>,
  options: BumpOptions,
): { readonly steps: string[]; readonly text: string } {
  const remainingRevisionBump = plannedBump - bumpInFile;
  const etcdutlCommands = buildEtcdutlCommands(snapshot, {
    file,
    token: newClusterToken(snapshot.summary.id),
    bumpRevision: remainingRevisionBump,
  });
  const sharedSettingsPhrase = remainingRevisionBump > 0 ? 'token and the same bump' : 'token';
  const bumpNote = bumpInFile > 0 ? ` The file already includes the bump by ${formatCount(bumpInFile)}.` : '';
  const opaqueNote =
    snapshot.summary.encoding === 'opaque' && options.bumpRevision === undefined
      ? ` If this is a Kubernetes cluster (the snapshot could not be inspected), add --bump-revision=${KUBERNETES_BUMP} --mark-compacted.`
      : '';
  const instruction =
    'Restore every member of the new cluster from this same file, with the same ' +
    `${sharedSettingsPhrase}, but with its own name and peer URLs.${bumpNote}${opaqueNote}`;
  return {
    steps: [instruction, ...etcdutlCommands.map(({ command }) => command)],
    text: [
      'Next:',
      `  ${instruction}`,
      ...etcdutlCommands.map(({ name, command }) => `\n  # ${name ?? 'each member'}\n  ${command}`),
    ].join('\n'),
  };
}

/** Returns the steps that a Kubernetes cluster needs before etcd starts on the restored data directory. */
export function listStepsBeforeStart(
  { summary, keySubset }: Pick<OpenedSnapshot, 'summary' | 'keySubset'>,
  { dataDir: { path: dataDir } }: Pick<DataDirPlan, 'dataDir'>,
): string[] {
  if (!isKubernetesSnapshot(summary)) return [];
  if (keySubset !== undefined)
    return [
      'Stop the API servers that use these keys, if they still run. The shared etcd keeps serving the other tenants.',
    ];
  const mountNote =
    dataDir === KUBEADM_DATA_DIR
      ? ''
      : ` kubeadm's manifest mounts ${KUBEADM_DATA_DIR}: before you move the manifest back, replace that folder with ${dataDir}, ` +
        'or change hostPath in the manifest.';
  return [
    'Stop every API server, and etcd on every member, if they still run: static pods stop when their manifests are moved ' +
      `out of /etc/kubernetes/manifests.${mountNote}`,
  ];
}

const KUBEADM_DATA_DIR = '/var/lib/etcd';
