import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describeError, formatNameList } from '@etcd-kloset/errors';
import { CONFIG_FOLDER, findReachableAddress } from '@etcd-kloset/hosts';
import { type Cluster, findNewestSnapshot, type SnapshotSummary } from '@etcd-kloset/kloset';
import {
  describeStore,
  formatInitialCluster,
  formatRecoverySheet,
  type SheetFacts,
} from '@etcd-kloset/restore';
import { isKubernetesSnapshot } from '@etcd-kloset/snapshot-io';
import {
  findParameter,
  listParameters,
  toPortableAddress,
  toSavedAddress,
  withExplicitEndpoint,
} from '@etcd-kloset/storage';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { toEndpointOptions } from './endpoint-options.ts';
import { listApiServerNames, listMembersNotAmongHosts, type Plan } from './plan.ts';
import { type Session } from './session.ts';
import { toFolderPath } from './store-address.ts';

/**
 * Writes the recovery sheet into the current folder, and makes this machine remember the same facts. They name all members, including those that this run leaves out.
 *
 * @returns the path of the file
 */
export async function writeRecoverySheet(
  { options, report, rememberCluster }: Session,
  { hosts, cluster, survey, protection, address, secondStore }: Plan,
  clusterInStore: Cluster,
): Promise<string> {
  const members = hosts.map(({ member }) => member!);
  const latest = await findNewestSnapshot(clusterInStore, () => true);
  // A member's name need not be a host name: kubespray uses etcd1, and k3s adds a suffix.
  const findDestination = (memberName: string): string =>
    hosts.find(({ member }) => member!.name === memberName)?.name ??
    findReachableAddress(
      latest?.etcd.members.find(({ name }) => name === memberName) ?? { peerUrls: [] },
    )?.replaceAll(/[[\]]/g, '') ??
    memberName;
  const etcdMembers = members.filter(({ isApiServerOnly }) => isApiServerOnly !== true);
  const { kind, variables } = etcdMembers[0] ?? members[0]!;
  const unitDistribution = latest && (isKubernetesSnapshot(latest) ? 'kubeadm' : 'etcd');
  const { store } = clusterInStore;
  const memberNames = [...etcdMembers.map(({ name }) => name), ...listMembersNotAmongHosts(members)];
  const ssh = memberNames.map(findDestination);
  const apiServers = listApiServerNames(hosts).map(findDestination);
  const description = await describeStore(store);
  const savedAddress = await withExplicitEndpoint(toSavedAddress(address, store.storage.url));
  const secondAddress =
    secondStore &&
    (detectStorageKind(secondStore.address) === 'local'
      ? toFolderPath(secondStore.address)
      : await withExplicitEndpoint(toSavedAddress(secondStore.address)));
  const first = {
    ...description,
    address: description.kind === 'local' ? description.address! : savedAddress,
    endpoint: undefined,
  };
  const sheet = formatRecoverySheet(first, cluster!, {
    hosts: ssh,
    apiServers,
    distribution: kind === 'systemd' ? unitDistribution : kind,
    restoreOptions: kind === undefined ? chooseRestoreOptions(latest) : undefined,
    secondStore:
      secondAddress === undefined
        ? undefined
        : { ...first, address: secondAddress, kind: detectStorageKind(secondAddress)! },
    isEtcdUnderSystemd: kind === 'systemd',
    keyOption: survey.keyOption,
    hostOptions: { member: options.member, sshProgram: options.sshProgram },
    setupOptions: {
      secondStore: secondAddress,
      ...(kind === undefined && toEndpointOptions(variables)),
      allowDelete: protection.isDeleteAllowed || undefined,
      hostCredentials: options.hostCredentials && path.basename(options.hostCredentials),
      secondStoreCredentials:
        options.secondStoreCredentials === undefined
          ? findParameter(hosts[0]!.access.secondAddress ?? '', 'profile') && 'SECOND_ACCESS_KEY_FILE'
          : path.basename(options.secondStoreCredentials),
    },
  });
  const name = `recovery-sheet-${cluster!.toLowerCase().replace(/[^a-z0-9._-]+/g, '-')}`;
  const file = path.resolve(`${name.slice(0, 63)}.txt`);
  await writeFile(file, `${sheet}\n`);
  const hostFiles = [savedAddress, secondAddress ?? '']
    .flatMap(listParameters)
    .flatMap(([, value]) => (value.includes(`${CONFIG_FOLDER}/`) ? value : []));
  if (hostFiles.length > 0)
    report.warn(
      `the recovery sheet needs ${formatNameList(hostFiles)}, which would be lost with this host. Keep copies with the sheet`,
    );
  // Without `--ssh`, this machine is one of the hosts, whose commands use its installation.
  if (options.ssh.length > 0)
    await rememberCluster({
      cluster: cluster!,
      store: savedAddress,
      secondStore: secondAddress,
      storeId: store.id,
      ssh,
      apiServers,
      installation: { atMs: Date.now(), store: toPortableAddress(hosts[0]!.access.address), memberNames },
    }).catch((error: unknown) =>
      report.warn(
        `this machine could not remember the cluster, so use the commands of the recovery sheet: ${describeError(error)}`,
      ),
    );
  return file;
}

/** `restore` takes the name and the URLs of a single member from the snapshot. Several members must be named. */
function chooseRestoreOptions(
  latest: SnapshotSummary | undefined,
): NonNullable<SheetFacts['restoreOptions']> {
  const voters = latest?.etcd.members.filter(({ name, learner }) => name !== '' && !learner) ?? [];
  if (voters.length <= 1) return {};
  const initialCluster = formatInitialCluster(new Map(voters.map(({ name, peerUrls }) => [name, peerUrls])));
  return { name: voters[0]!.name, initialCluster };
}
