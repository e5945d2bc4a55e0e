/* Gives the engine its hosts: this machine, or those of `--ssh`. The rest of the engine treats both alike. */
import path from 'node:path';
import { formatNameList, UsageError } from '@etcd-kloset/errors';
import { RecoverError } from '../errors.ts';
import { describeOperator } from '../host/host-lock.ts';
import { createHostOperations, type HostOperations } from '../host/host-operations.ts';
import { type HostFacts } from '../host/inspect-host.ts';
import { runOnAll } from '../run-on-all.ts';
import {
  type ConnectedHosts,
  type UnreachableHost,
  unreachableError,
  withSshHosts,
} from '../ssh/connect-to-hosts.ts';
import { type Session } from './session.ts';

export interface Host extends HostFacts {
  /** The ssh destination, or {@link THIS_HOST}. */
  readonly name: string;
  readonly operations: HostOperations;
}

export interface Hosts {
  /** At least one, in the order given. */
  readonly hosts: readonly Host[];
  readonly unreachable: readonly UnreachableHost[];
}

const THIS_HOST = 'this host';

/** Connects to the hosts, locks them unless they are only checked, inspects them, and runs `work`. */
export function withInspectedHosts<Result>(
  session: Session,
  work: (hosts: Hosts, apiServerHosts: readonly Host[]) => Promise<Result>,
): Promise<Result> {
  const { options, report, signal, waitNotices } = session;
  const lockInspectAndRunWork = async ({
    hosts,
    unreachable,
  }: ConnectedHosts<HostOperations>): Promise<Result> => {
    if (options.check !== true) await lockHosts(session, hosts);
    const isApiServer = ({ name }: { name: string }): boolean => options.apiServers.includes(name);
    if (hosts.every(isApiServer)) throw unreachableError(unreachable);
    if (unreachable.some(isApiServer) && options.check !== true)
      throw unreachableError(unreachable.filter(isApiServer));
    const inspected = await runOnAll(session, hosts, (host) => inspectRecoveryHost(session, host));
    return work(
      { hosts: inspected.filter((host) => !isApiServer(host)), unreachable },
      inspected.filter(isApiServer),
    );
  };
  if (session.isLocal) {
    const localOperations = createLocalOperations(session);
    return lockInspectAndRunWork({
      hosts: [{ name: THIS_HOST, operations: localOperations }],
      unreachable: [],
    }).finally(localOperations.unlock);
  }
  const sshOptions = {
    agentCommand: 'recover-agent',
    programArchive: options.sshProgram,
    hostRoot: options.hostRoot ?? '/',
    mayPrompt: session.ask !== undefined,
    report,
    signal,
    waits: waitNotices,
  };
  return withSshHosts(
    [...options.ssh, ...options.rejoin, ...options.apiServers],
    sshOptions,
    lockInspectAndRunWork,
  );
}

function createLocalOperations({
  options,
  report,
  ask,
  signal,
  waitNotices,
  buildConnection,
}: Session): HostOperations {
  const operations = createHostOperations({
    hostFileSystem: { root: path.resolve(options.hostRoot ?? '/') },
    report: {
      note: report.note,
      warn: report.warn,
      waitingFor: (subject) => waitNotices.setWaitSubject(THIS_HOST, subject),
    },
    ask,
    buildConnection,
    signal,
  });
  return new Proxy(operations, {
    get: (_, name: keyof HostOperations) => (argument: never) =>
      // Start the operation only after `trackHostWork` has registered it, because it may immediately report what it is waiting for.
      waitNotices.trackHostWork<unknown>(
        THIS_HOST,
        Promise.resolve().then<unknown>(() => operations[name](argument)),
      ),
  });
}

export async function inspectRecoveryHost(
  { options }: Session,
  { name, operations }: Pick<Host, 'name' | 'operations'>,
): Promise<Host> {
  const { distribution, member, initialAdvertisePeerUrls, dataDir, walDir } = options;
  const memberOptions = {
    distribution,
    member,
    name: options.name,
    initialAdvertisePeerUrls,
    dataDir,
    walDir,
  };
  return {
    name,
    operations,
    ...(await operations.inspectHost({ ...memberOptions, isUndo: options.undo === true })),
  };
}

async function lockHosts(session: Session, hosts: ConnectedHosts<HostOperations>['hosts']): Promise<void> {
  const hostIdentifiers =
    hosts.length === 1 ? [] : await runOnAll(session, hosts, ({ operations }) => operations.identify());
  const duplicateHosts = hosts.filter(
    (_, at) => hostIdentifiers.filter((identity) => identity === hostIdentifiers[at]).length > 1,
  );
  if (duplicateHosts.length > 0)
    throw new UsageError(
      `${formatNameList(duplicateHosts.map(({ name }) => name))} are the same host.`,
      'Name each host once.',
    );
  const operatorDescription = describeOperator(process.env);
  await runOnAll(session, hosts, ({ operations }) => operations.lock(operatorDescription));
}

/**
 * With `--yes`, requires `--drop-other-members` to leave hosts out, because such a host may still run the old
 * cluster.
 *
 * @throws RecoverError `recover.not-agreed`
 */
export function requireConsentToExcludeHosts({ options }: Session, missing: readonly string[]): void {
  if (
    missing.length === 0 ||
    options.yes !== true ||
    options.dropOtherMembers === true ||
    options.dryRun === true
  )
    return;
  throw new RecoverError(
    'recover.not-agreed',
    `${formatNameList(missing)} would be left out, and --yes alone does not confirm that`,
    {
      advice:
        'Nothing was changed. Make them reachable and name them in --ssh. If they are off and stay off, add --drop-other-members.',
    },
  );
}

export function noMemberError({ name, role, cause }: Host): RecoverError {
  const [problem, advice] = {
    'api-server': [
      'runs an API server, but no etcd',
      'Name the etcd hosts in --ssh, and this host in --api-servers.',
    ],
    worker: ['is a node without etcd', 'Name only control-plane hosts.'],
    blank: ['is a blank host', 'Join it with `kubeadm join --control-plane`.'],
    unknown: [
      'has neither etcd nor kubeadm',
      cause ?? 'Name only hosts that run etcd as a static pod or a systemd unit.',
    ],
    member: [],
  }[role];
  return new RecoverError('recover.no-member', `${name} ${problem}`, { advice });
}

export function isKubernetesHost({ member }: Pick<Host, 'member'>): boolean {
  return member !== undefined && (member.kind !== 'systemd' || member.apiServer !== undefined);
}
