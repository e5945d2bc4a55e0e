/* Finds out what a host has: its etcd member, and an earlier installation. It runs on the host, and changes nothing. */
import { hostname } from 'node:os';
import path from 'node:path';
import { isKlosetError, type Probe } from '@etcd-kloset/errors';
import { connectEtcd, type EtcdClient, type Member } from '@etcd-kloset/etcd';
import {
  existsOnHost,
  findApiServer,
  findCertificatesFolder,
  type HostMember,
  listHostFolder,
  listOtherEtcdMembers,
  type Variables,
  CONFIG_FILES,
  CONFIG_FOLDER,
  readOptionalFile,
  DISTRIBUTIONS,
  isAttachPreset,
} from '@etcd-kloset/hosts';
import {
  buildHostConnection,
  type HostContext,
  inspectHost,
  isMemberOfCluster,
  isSameMember,
  readConfiguredVariables,
} from '@etcd-kloset/recover';
import { SetupError } from './errors.ts';
import { findProgramPath, compareInstalledWithRunning, type ProgramState } from './installed-program.ts';
import { type EtcdLoad } from './store-growth.ts';
import { listUnitNames, UNIT_FOLDER } from './units.ts';

/** The names of the files that the store's address refers to begin with this. */
export const STORE_FILE_PREFIX = 'store-';

export interface Installation {
  readonly hostname: string;
  readonly program: { readonly path: string; readonly state: ProgramState };
  /** The content of the files in the configuration folder that `setup` manages, by their names. */
  readonly files: Readonly<Record<string, string>>;
  /** Units that have one of our names, but belong to another program. */
  readonly foreignUnits: readonly string[];
}

export interface ClusterMember {
  readonly name: string;
  /** Undefined for an etcd that only its endpoints describe. `name` is then the host name, and `memberNames` is empty. */
  readonly kind: HostMember['kind'] | undefined;
  /** Set for a control-plane host whose etcd runs on other hosts. `name` is then its host name. */
  readonly isApiServerOnly?: boolean;
  readonly clusterId: string;
  /** The names of all members, sorted. */
  readonly memberNames: readonly string[];
  /** The detected settings that the host's configuration lacks. */
  readonly variables: Variables;
  /** Undefined unless the host has a member that reports its status. */
  readonly load?: EtcdLoad | undefined;
}

export interface MemberRequest {
  readonly selector: string | undefined;
  /** They replace the variables of the host's configuration. */
  readonly variables?: Variables;
  /** They are added to those variables. If they are set, the host needs no member of its own. */
  readonly endpointVariables?: Variables | undefined;
}

/** @throws SetupError `setup.unsupported-host` */
export async function inspectInstallation(context: HostContext): Promise<Installation> {
  const { hostFileSystem } = context;
  if (!(await existsOnHost(hostFileSystem, '/run/systemd/system'))) {
    throw new SetupError('setup.unsupported-host', 'systemd is not running', {
      advice:
        'Name the etcd hosts with --ssh. For hosts without systemd, see the guide for your distribution.',
    });
  }
  const foreignUnits = [];
  for (const name of listUnitNames('member').filter((each) => each.endsWith('.service'))) {
    const unitFileText = await readOptionalFile(path.join(hostFileSystem.root, UNIT_FOLDER, name));
    if (unitFileText?.includes('etcd-kloset') === false) foreignUnits.push(name);
  }
  return {
    hostname: hostname(),
    program: { path: findProgramPath(), state: await compareInstalledWithRunning(context) },
    files: await readConfigFiles(context),
    foreignUnits,
  };
}

export function isManagedFileName(name: string): boolean {
  return (
    Object.values<string>(CONFIG_FILES).includes(name) ||
    (name.startsWith(STORE_FILE_PREFIX) && !name.includes('/'))
  );
}

/** Names the variables of another host that must be detected again: its endpoints, its preset, and TLS files that this host lacks. */
export async function listForeignVariables(
  { hostFileSystem }: HostContext,
  variables: Variables,
): Promise<string[]> {
  const select = (options: string): string[] =>
    Object.keys(variables).filter((name) => new RegExp(`^(ETCDCTL|ETCD_KLOSET)_(${options})$`).test(name));
  const tlsNames = select('CACERT|CERT|KEY');
  const exists = await Promise.all(tlsNames.map((name) => existsOnHost(hostFileSystem, variables[name]!)));
  return [...select('ENDPOINTS|ATTACH_PRESET'), ...(exists.includes(false) ? tlsNames : [])];
}

export async function readConfigFiles({ hostFileSystem }: HostContext): Promise<Record<string, string>> {
  const textByFileName: Record<string, string> = {};
  for (const name of await listHostFolder(hostFileSystem, CONFIG_FOLDER)) {
    if (!isManagedFileName(name)) continue;
    textByFileName[name] =
      (await readOptionalFile(path.join(hostFileSystem.root, CONFIG_FOLDER, name))) ?? '';
  }
  return textByFileName;
}

/**
 * Detects the host's member, and connects to it as the units will.
 *
 * @throws SetupError `setup.unsupported-host`, `setup.conflict`; HostError; EtcdError
 */
export async function inspectMember(
  context: HostContext,
  { selector, variables, endpointVariables }: MemberRequest,
): Promise<ClusterMember> {
  const { report, signal } = context;
  const {
    member,
    journal: recoveryJournal,
    joinState,
  } = await inspectHost(context, {
    member: selector,
    isUndo: false,
  });
  const configuredVariables = {
    ...(variables ?? (await readConfiguredVariables(context.hostFileSystem))),
    ...endpointVariables,
  };
  if (member === undefined && endpointVariables !== undefined)
    return inspectEndpoints(context, configuredVariables, endpointVariables);
  const apiServer = member === undefined ? await findApiServer(context.hostFileSystem) : undefined;
  if (apiServer !== undefined) return inspectApiServer(context, apiServer, configuredVariables);
  if (member === undefined || !DISTRIBUTIONS[member.kind].supportsSetup) {
    throw new SetupError(
      'setup.unsupported-host',
      'no etcd of kubeadm, k3s, RKE2 or a systemd unit was found',
      {
        advice:
          'Name the hosts that run etcd with --ssh. For any other etcd, such as one in a container, give --endpoints. OpenShift and Talos have their own guides.',
      },
    );
  }
  if (
    joinState !== undefined ||
    recoveryJournal?.state === 'under way' ||
    recoveryJournal?.state === 'undoing'
  )
    throw new SetupError('setup.unsupported-host', 'a recovery is under way', {
      advice: 'Finish or undo it first.',
    });
  const detectedVariables = await detectValuesForUnsetVariables(context, member, configuredVariables);
  const environment = { ...configuredVariables, ...detectedVariables };
  const client = await connectEtcd({
    ...(await buildHostConnection(context, environment)),
    signal,
  });
  try {
    const members = (await client.members()).filter(({ name }) => name !== '');
    requireChosenMember(
      member,
      await isMemberOfCluster(context, member, { clusterId: client.clusterId, members }),
    );
    for (const other of await listOtherEtcdMembers(context.hostFileSystem, member))
      report.warn(
        `this installation does not back up the second etcd on this host, ${other}. ${SECOND_ETCD_ADVICE}`,
      );
    const ownMember = members.find((each) => isSameMember(each, member))!;
    return {
      name: ownMember.name,
      kind: member.kind,
      clusterId: client.clusterId,
      memberNames: members.map(({ name }) => name).sort(),
      variables: { ...endpointVariables, ...detectedVariables },
      load: await readLoad(client, ownMember),
    };
  } finally {
    client.close();
  }
}

async function inspectEndpoints(
  context: HostContext,
  configured: Variables,
  variables: Variables,
): Promise<ClusterMember> {
  const client = await connectEtcd({
    ...(await buildHostConnection(context, configured)),
    signal: context.signal,
  });
  try {
    const load = await readLoad(client, (await client.members())[0]!);
    return {
      name: hostname(),
      kind: undefined,
      clusterId: client.clusterId,
      memberNames: [],
      variables,
      load,
    };
  } finally {
    client.close();
  }
}

/** The load serves only an estimate, so `setup` continues without it. */
async function readLoad(client: EtcdClient, member: Member): Promise<EtcdLoad | undefined> {
  try {
    const { dbSizeInUse } = await client.status(member);
    return { databaseBytes: dbSizeInUse, writes: await client.readWriteTotals(member) };
  } catch (error) {
    if (isKlosetError(error)) return undefined;
    throw error;
  }
}

/** Connects to etcd as the host's API server does. The endpoints follow the API server's, which a recovery can change. */
async function inspectApiServer(
  context: HostContext,
  apiServer: NonNullable<Awaited<ReturnType<typeof findApiServer>>>,
  configured: Variables,
): Promise<ClusterMember> {
  const { etcdServers, clientTls } = apiServer;
  const certificatesFolder = await findCertificatesFolder(context.hostFileSystem);
  if (!(await existsOnHost(context.hostFileSystem, certificatesFolder)))
    throw new SetupError(
      'setup.unsupported-host',
      `this host has an API server, but neither etcd nor ${certificatesFolder}`,
      {
        advice: "Leave it out, and keep your own copy of the API server's keys outside the cluster.",
      },
    );
  const variables = {
    ...(await detectValuesForUnsetVariables(
      context,
      { kind: 'kubeadm', clientUrls: etcdServers, tls: clientTls[0], apiServer },
      configured,
    )),
    ETCDCTL_ENDPOINTS: etcdServers.join(','),
  };
  const client = await connectEtcd({
    ...(await buildHostConnection(context, { ...configured, ...variables })),
    signal: context.signal,
  });
  try {
    const memberNames = (await client.members()).flatMap(({ name }) => name || []).sort();
    return {
      name: hostname(),
      kind: 'kubeadm',
      isApiServerOnly: true,
      clusterId: client.clusterId,
      memberNames,
      variables,
    };
  } finally {
    client.close();
  }
}

const SECOND_ETCD_ADVICE =
  'To protect a second etcd, schedule `etcd-kloset backup` with its own --store, --cluster, --key-file and --endpoints';

/** Otherwise the backups would hold the data of another etcd under this cluster's name. */
function requireChosenMember({ unit, configuredIn }: HostMember, isMember: Probe): void {
  if (isMember.answer === 'yes') return;
  const chosen = unit ?? configuredIn;
  throw new SetupError(
    'setup.conflict',
    isMember.answer === 'no'
      ? `this host's backup settings lead to another etcd than ${chosen}`
      : `it is unknown whether this host's backup settings lead to ${chosen}: ${isMember.reason}`,
    {
      advice: `Nothing was changed. \`setup\` protects one etcd per host. ${SECOND_ETCD_ADVICE}. If the settings are outdated, correct the endpoints in ${CONFIG_FOLDER}/${CONFIG_FILES.variables}.`,
    },
  );
}

/** The administrator's own connection settings and preset stay. */
async function detectValuesForUnsetVariables(
  { hostFileSystem }: HostContext,
  { kind, clientUrls, tls, apiServer }: Pick<HostMember, 'kind' | 'clientUrls' | 'tls' | 'apiServer'>,
  configured: Variables,
): Promise<Variables> {
  const isSet = (option: string): boolean =>
    Boolean(configured[`ETCDCTL_${option}`] ?? configured[`ETCD_KLOSET_${option}`]);
  const [endpoint] = clientUrls;
  const hasKubeadmFiles =
    (kind === 'kubeadm' || apiServer !== undefined) &&
    (await existsOnHost(hostFileSystem, await findCertificatesFolder(hostFileSystem)));
  const attachPreset =
    hasKubeadmFiles && DISTRIBUTIONS[kind].ownRestore === undefined
      ? 'kubeadm'
      : kind !== 'kubeadm' && isAttachPreset(kind)
        ? kind
        : undefined;
  const needsDetectedTlsFiles = endpoint?.startsWith('https:') === true && !isSet('CACERT') && !isSet('CERT');
  return {
    ...(attachPreset !== undefined && !isSet('ATTACH_PRESET') && { ETCD_KLOSET_ATTACH_PRESET: attachPreset }),
    ...(endpoint !== undefined && !isSet('ENDPOINTS') && { ETCDCTL_ENDPOINTS: endpoint }),
    ...(needsDetectedTlsFiles &&
      tls !== undefined && {
        ETCDCTL_CACERT: tls.caFile,
        ETCDCTL_CERT: tls.certFile,
        ETCDCTL_KEY: tls.keyFile,
      }),
  };
}
