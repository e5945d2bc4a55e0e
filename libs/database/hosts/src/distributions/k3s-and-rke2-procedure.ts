import path from 'node:path';
import { formatShellCommand } from '@etcd-kloset/errors';
import { type EmbeddingServer } from '../host-member.ts';
import { findReachableAddress, type Handover, type HandoverRequest, type HandoverStep } from './handover.ts';
import { RANCHER_TITLES, type RancherKind, SERVICES } from './k3s-and-rke2-layout.ts';

const THIS_SERVER = 'this server';
const OTHER_SERVERS = 'every other server';

/**
 * K3s and RKE2 restore with a server flag, and the server then exits. The other servers rejoin without their
 * data. A server with neither data nor a `server:` line, typically the first of a cluster, would start a
 * separate cluster (k3s, pkg/etcd/etcd.go, Start).
 */
export function buildRancherProcedure(kind: RancherKind, request: HandoverRequest): Handover {
  const { member } = request;
  const { server } = member;
  const { id, time } = request.snapshot;
  const isK3s = kind === 'k3s';
  const systemdUnitName = path.posix.basename(SERVICES[kind], '.service');
  const dataDir = findDataDir(kind, request);
  const serverDir = `${dataDir}/server`;
  const databaseDir = `${serverDir}/db`;
  const snapshotFolder = `${databaseDir}/snapshots`;
  const snapshotFileName = `etcd-kloset-${time.slice(0, 19).replaceAll(':', '-')}-${id}`;
  const dataDirFlags = dataDir === `/var/lib/rancher/${kind}` ? [] : [`--data-dir=${dataDir}`];
  const buildClusterResetStep = (...extraArguments: readonly string[]): HandoverStep => ({
    title: extraArguments.length === 0 ? 'Reset the cluster to this server' : 'Restore the snapshot',
    on: 'first',
    where: THIS_SERVER,
    command: formatShellCommand([...buildResetCommand(kind, server, dataDirFlags), ...extraArguments]),
    why: `${RANCHER_TITLES[kind]} makes this server the only member, reports that it can be restarted without the flag, and exits. ${describeResetFlags(kind, server)}`,
  });
  // etcd and the API server are part of the K3s process. In RKE2 they are pods, which survive when its unit
  // stops.
  const stopCommand = isK3s
    ? 'systemctl stop k3s'
    : formatShellCommand([
        ...(dataDirFlags.length === 0 ? [] : ['env', `RKE2_DATA_DIR=${dataDir}`]),
        path.posix.join(path.posix.dirname(server?.command?.program ?? kind), 'rke2-killall.sh'),
      ]);
  const stopSteps = ([THIS_SERVER, OTHER_SERVERS] as const).map((where): HandoverStep => ({
    title: where === THIS_SERVER ? 'Stop the server' : 'Stop the other servers',
    on: where === THIS_SERVER ? 'first' : 'others',
    where,
    command: stopCommand,
    why: `A server that keeps running with the old data would conflict with the restored one.${
      isK3s
        ? ''
        : ' `systemctl stop` leaves etcd and the API server running, so this command stops all pods on the host.'
    }`,
  }));
  // The file's name sorts last, because the last file takes precedence.
  const overrideFile = `${server?.configFile ?? `/etc/rancher/${kind}/config.yaml`}.d/zz-restored.yaml`;
  const overrideLines = [
    `server: https://${findReachableAddress(member) ?? 'RESTORED'}:${server?.joinPort ?? (isK3s ? 6443 : 9345)}`,
    `token-file: ${JSON.stringify(`${serverDir}/token`)}`,
  ];
  const rejoinSteps: HandoverStep[] = [
    {
      title: 'Start the server',
      on: 'first',
      where: THIS_SERVER,
      command: `systemctl start ${systemdUnitName}`,
      why: 'The cluster now runs with one server. If it has no other servers, the recovery is complete.',
    },
    {
      title: 'Move the old data aside',
      on: 'others',
      where: OTHER_SERVERS,
      command: formatShellCommand(['mv', databaseDir, `${databaseDir}.before-${id}`]),
      why: 'A server can join as a new member only without its old data. Never do this on the server that was restored.',
    },
    {
      title: 'Point the other servers at the restored one',
      on: 'others',
      where: OTHER_SERVERS,
      command: `${formatShellCommand(['mkdir', '-p', path.posix.dirname(overrideFile)])} && ${formatShellCommand(['printf', '%s\\n', ...overrideLines])} > ${formatShellCommand([overrideFile])}`,
      why:
        'The first server of a cluster has no server URL. Without one, it would start an empty cluster, and agents would connect to it. With one, it joins' +
        (isK3s ? ', even with --cluster-init.' : '.'),
    },
    {
      title: 'Start the other servers',
      on: 'others',
      where: OTHER_SERVERS,
      command: `systemctl start ${systemdUnitName}`,
      why: 'Start them one at a time. Each copies the data when it joins. A --server flag in a unit overrides the file, so first start the server that the flag names, or change the flag if that server is lost.',
    },
    {
      title: 'Remove the temporary configuration',
      on: 'others',
      where: OTHER_SERVERS,
      command: formatShellCommand(['rm', overrideFile]),
      why: "A server that has joined no longer needs the file, which would override later changes to the server's configuration.",
    },
  ];
  return {
    folder: snapshotFolder,
    file: snapshotFileName,
    needs: [
      {
        path: `${serverDir}/token`,
        what: 'the server token from the time of the backup, which encrypts the certificates in the snapshot; on a new host, pass it with --token',
      },
    ],
    // The reset writes the files in cred/ from the bootstrap data in the snapshot.
    restoresEncryptionConfig: member.apiServer?.encryptionConfig?.startsWith(`${serverDir}/cred/`) ?? true,
    commands: [
      ...stopSteps,
      // Without --etcd-s3=false, a server that stores snapshots in S3 would look for the path there.
      buildClusterResetStep(
        `--cluster-reset-restore-path=${snapshotFolder}/${snapshotFileName}`,
        '--etcd-s3=false',
      ),
      ...rejoinSteps,
    ],
    withoutBackup: [...stopSteps, buildClusterResetStep(), ...rejoinSteps],
    source: isK3s ? 'K3s documentation: k3s etcd-snapshot' : 'RKE2 documentation: Backup and Restore',
  };
}

/** Without a host to inspect, the path of the attached token reveals a custom data directory. */
function findDataDir(kind: RancherKind, { member, snapshot }: HandoverRequest): string {
  // etcd's configuration is in server/db/etcd, even if its data is linked to another place.
  if (member.configuredIn !== undefined) return path.posix.resolve(member.configuredIn, '../../../..');
  const dataDir = snapshot.attachments
    .map(({ name }) => /^(.+)\/server\/token$/.exec(name)?.[1])
    .find(Boolean);
  return `/${dataDir ?? `var/lib/rancher/${kind}`}`;
}

/**
 * The reset registers the member under the address that its flags select, so it must be started like the unit. It refuses
 * to run with a server URL (k3s, pkg/cli/server/server.go), and the empty flag overrides one in the configuration files.
 */
function buildResetCommand(
  kind: RancherKind,
  server: EmbeddingServer | undefined,
  dataDirFlags: readonly string[],
): string[] {
  const { program = kind, flags = [], variables = [] } = server?.command ?? {};
  const assignments = variables
    .filter(([name]) => name !== `${kind.toUpperCase()}_URL`)
    .map(([name, value]) => `${name}=${value}`);
  return [
    ...(assignments.length === 0 ? [] : ['env', ...assignments]),
    program,
    'server',
    ...flags
      .filter(([name]) => !['server', 's'].includes(name))
      .map(([name, value]) => `${name.length === 1 ? '-' : '--'}${name}=${value}`),
    ...(flags.some(([name]) => ['data-dir', 'd'].includes(name)) ? [] : dataDirFlags),
    '--server=',
    '--cluster-reset',
  ];
}

function describeResetFlags(kind: RancherKind, server: EmbeddingServer | undefined): string {
  if (server === undefined)
    return `It also needs the flags and variables of ${SERVICES[kind]}, such as --node-ip. \`recover --ssh\` prints the command with them.`;
  if (server.command === undefined)
    return `No start command was found in ${SERVICES[kind]}. If the server is started with flags or variables, such as --node-ip, add them.`;
  const { secretNames } = server.command;
  return `The flags and variables are those of ${SERVICES[kind]}, without the server URL${
    secretNames.length === 0
      ? ''
      : ` and the secrets (${secretNames.join(', ')}). The server reads its token from its data directory`
  }.`;
}
