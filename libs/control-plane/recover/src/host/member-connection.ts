/* How `setup` and `recover` connect to the etcd member of a host. The host's password never leaves the host. */
import path from 'node:path';
import { describeError, formatShellCommand } from '@etcd-kloset/errors';
import { connectEtcd, type EtcdClient, type EtcdConnection, EtcdError } from '@etcd-kloset/etcd';
import {
  CONFIG_FILES,
  CONFIG_FOLDER,
  type HostFiles,
  parseEnvironmentFile,
  readOptionalFile,
  resolveHostPath,
  type Variables,
} from '@etcd-kloset/hosts';
import { pollUntil } from '@etcd-kloset/timing';
import { type HostContext } from '../host-context.ts';
import { type RecoverableMember } from './member-folders.ts';
import { isSameMember } from './members.ts';
import { resolveTlsPaths } from './probe-peer-ports.ts';

const POLL_MS = 250;
const VARIABLES_FILE = path.join(CONFIG_FOLDER, CONFIG_FILES.variables);
const FILE_VARIABLE = /^(ETCDCTL|ETCD_KLOSET)_(CACERT|CERT|KEY|PASSWORD_FILE)$/;

export const CONNECTION_SETTINGS_ADVICE = `Set ETCDCTL_USER and ETCD_KLOSET_PASSWORD_FILE, or ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY, in ${VARIABLES_FILE} on the host.`;

/** Errors which mean that etcd runs but rejects this client. Retrying does not help. */
export const CLIENT_REJECTED_CODES: ReadonlySet<string> = new Set([
  'etcd.tls',
  'etcd.auth',
  'etcd.permission-denied',
  'etcd.file',
  'etcd.bad-endpoint',
]);

export function isConnectionSettingsError({ code, context, failures }: EtcdError): boolean {
  // A failed handshake is not a refusal: a member that is starting or stopping drops connections.
  return (
    (CLIENT_REJECTED_CODES.has(code) && context['reason'] !== 'handshake') ||
    failures.some(isConnectionSettingsError)
  );
}

export function hasFailureReason({ context, failures }: EtcdError, reason: string): boolean {
  return context['reason'] === reason || failures.some((failure) => hasFailureReason(failure, reason));
}

/** Reads the variables with which the host takes its backups. A host without an installation has none. */
export async function readConfiguredVariables(files: HostFiles): Promise<Variables> {
  return parseEnvironmentFile((await readOptionalFile(resolveHostPath(files, VARIABLES_FILE).here)) ?? '');
}

/** Returns the connection that the host's commands make with these variables. */
export function buildHostConnection(
  { hostFileSystem, report, buildConnection }: HostContext,
  variables: Variables,
): Promise<EtcdConnection> {
  const localVariables = Object.entries(variables).map(([name, value]): [string, string] => [
    name,
    FILE_VARIABLE.test(name) && value !== '' ? resolveHostPath(hostFileSystem, value).here : value,
  ]);
  return buildConnection(Object.fromEntries(localVariables), report);
}

/** The hosts that have been warned about their configuration. A recovery connects many times. */
const warnedHosts = new WeakSet<HostFiles>();

/**
 * Lists the ways to connect to a member: with the host's configuration, and then with the detected certificate alone.
 * Both use the member's own URLs, because the configured endpoints can lead to another member or another cluster.
 */
export async function listMemberConnections(
  context: HostContext,
  member: RecoverableMember,
): Promise<EtcdConnection[]> {
  const { hostFileSystem, report, signal } = context;
  const detected = { endpoints: member.clientUrls, tls: resolveTlsPaths(hostFileSystem, member.tls), signal };
  try {
    const variables = await readConfiguredVariables(hostFileSystem);
    if (Object.keys(variables).length === 0) return [detected];
    // The backups already report the warnings about these variables.
    const quietContext = { ...context, report: { ...report, warn: () => undefined } };
    const {
      endpoints,
      tls = detected.tls,
      auth,
      hashTimeoutMs,
    } = await buildHostConnection(quietContext, variables);
    const configured = {
      endpoints: member.clientUrls.length > 0 ? member.clientUrls : endpoints,
      tls,
      auth,
      hashTimeoutMs,
      signal,
    };
    return auth === undefined && JSON.stringify(tls) === JSON.stringify(detected.tls)
      ? [configured]
      : [configured, detected];
  } catch (error) {
    if (!warnedHosts.has(hostFileSystem))
      report.warn(`the connection settings in ${VARIABLES_FILE} cannot be used: ${describeError(error)}`);
    warnedHosts.add(hostFileSystem);
    return [detected];
  }
}

/** Returns etcdctl with the member's connection options. A kubeadm host has etcdctl only in etcd's container. */
export async function formatEtcdctlCommand(context: HostContext, member: RecoverableMember): Promise<string> {
  const { endpoints, tls: configuredTls, auth } = (await listMemberConnections(context, member))[0]!;
  const isInContainer = member.kind === 'kubeadm';
  const tls = isInContainer ? member.tls : configuredTls;
  const options = {
    endpoints: endpoints[0],
    cacert: tls?.caFile,
    cert: tls?.certFile,
    key: tls?.keyFile,
    user: auth?.user,
  };
  const command = formatShellCommand([
    'etcdctl',
    ...Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, value])),
  ]);
  // With a user, etcdctl asks for the password in a terminal.
  return isInContainer
    ? `crictl exec ${auth === undefined ? '' : '-it '}$(crictl ps -q --label io.kubernetes.pod.namespace=kube-system --name '^etcd$') ${command}`
    : command;
}

/**
 * Connects to this host's member. Returns the error if the member refuses the connection, does not answer within the retry
 * timeout, or if another etcd answers in its place.
 *
 * @param options.mayUseOtherMembers whether the client may also connect to the other members
 */
export async function connectToMemberOrReturnError(
  context: HostContext,
  { host }: { readonly host: RecoverableMember },
  {
    retryTimeoutMs,
    mayUseOtherMembers = false,
  }: { readonly retryTimeoutMs: number; readonly mayUseOtherMembers?: boolean },
): Promise<EtcdClient | EtcdError> {
  const { report, signal } = context;
  const connections = await listMemberConnections(context, host);
  let lastError: EtcdError | undefined;
  const tryConnect = async (): Promise<EtcdClient | EtcdError | undefined> => {
    let refusal: EtcdError | undefined;
    for (const connection of connections) {
      try {
        return await connectAndConfirmMember({ ...connection, onlyEndpoints: !mayUseOtherMembers }, host);
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof EtcdError)) throw error;
        lastError = error;
        report.waitingFor('etcd does not serve yet');
        // A connection without the user could succeed, and its later errors would hide the wrong password.
        if (hasFailureReason(error, 'wrong-password') || error.code === 'etcd.different-clusters')
          return error;
        if (!isConnectionSettingsError(error)) return undefined;
        refusal ??= error;
      }
    }
    return refusal;
  };
  return pollUntil(tryConnect, {
    intervalMs: POLL_MS,
    timeoutMs: retryTimeoutMs,
    onTimeout: () => lastError!,
    signal,
  });
}

async function connectAndConfirmMember(
  connection: EtcdConnection,
  member: RecoverableMember,
): Promise<EtcdClient> {
  const client = await connectEtcd(connection);
  try {
    requireListedMember(await client.members(), member, connection);
    return client;
  } catch (error) {
    client.close();
    throw error;
  }
}

/** @throws EtcdError `etcd.different-clusters` if the etcd that has answered does not have this member */
export function requireListedMember(
  listedMembers: readonly Pick<RecoverableMember, 'name' | 'peerUrls'>[],
  member: RecoverableMember,
  { endpoints }: EtcdConnection,
): void {
  if (listedMembers.some((listed) => isSameMember(listed, member))) return;
  throw new EtcdError(
    'etcd.different-clusters',
    `Another etcd than the member ${member.name} answers at ${endpoints.join(', ')}.`,
    {
      advice: 'If several members run on this host, select one with --member.',
    },
  );
}
