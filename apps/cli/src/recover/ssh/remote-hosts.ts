import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { CliError } from '../../cli-error.ts';
import { type Invocation } from '../../commands/command.ts';
import { type recoverOptions } from '../../commands/recover.ts';
import { type Report } from '../../output/report.ts';
import { UsageError } from '../../usage-error.ts';
import { formatNameList } from '../checks/check-result.ts';
import { SshConnection } from './connection.ts';
import { type HostOperations } from './host-operations.ts';
import { type HostFacts } from './inspect-host.ts';
import { createProgramFinder } from './program-archive.ts';

export type RecoverInvocation = Invocation<typeof recoverOptions>;

export interface RemoteHost extends HostFacts {
  /** The ssh destination. */
  readonly name: string;
  readonly run: HostOperations;
}

export interface UnreachableHost {
  readonly name: string;
  /** The error message of ssh. */
  readonly reason: string;
}

export interface RemoteHosts {
  /** At least one, in the order given. */
  readonly hosts: readonly RemoteHost[];
  readonly unreachable: readonly UnreachableHost[];
}

/** Failures of a login without prompts that a person at the terminal can resolve. */
const NEEDS_PROMPT = /Permission denied|Host key verification failed|Connection closed by UNKNOWN/;

/**
 * Connects to the hosts, inspects them, runs `work`, and disconnects.
 *
 * @param locks whether to keep every other `recover` off these hosts meanwhile
 * @throws CliError `recover.unreachable` if no host can be reached
 */
export async function withRemoteHosts<T>(
  { options, report, ask, signal }: RecoverInvocation,
  names: readonly string[],
  { locks }: { readonly locks: boolean },
  work: (remote: RemoteHosts) => Promise<T>,
): Promise<T> {
  const connections = new Map<string, SshConnection>();
  const failures = new Map<string, string>();
  const findProgram = createProgramFinder(options.sshProgram);
  const connect = async (name: string, mayPrompt: boolean): Promise<void> => {
    try {
      const hostRoot = options.hostRoot ?? '/';
      connections.set(
        name,
        await SshConnection.open(name, { findProgram, hostRoot, mayPrompt, report, signal }),
      );
    } catch (error) {
      if (!isKlosetError(error) || error.code !== 'recover.unreachable') throw error;
      failures.set(name, error.message);
    }
  };
  try {
    // Prompts of several ssh processes would mix on the terminal, so logins that need one follow one by one.
    await runOnAll(names, report, (name) => connect(name, false));
    for (const name of ask === undefined ? [] : names) {
      if (NEEDS_PROMPT.test(failures.get(name) ?? '')) await connect(name, true);
    }
    const unreachable = names
      .filter((name) => !connections.has(name))
      .map((name) => ({ name, reason: failures.get(name)! }));
    if (connections.size === 0) throw unreachableError(unreachable, 'Nothing was changed.');
    const { distribution, member, dataDir, walDir } = options;
    const given = { distribution, member, dataDir, walDir };
    const inspect = (): Promise<RemoteHost[]> =>
      runOnAll(
        names.flatMap((name) => connections.get(name) ?? []),
        report,
        async ({ name, run }) => ({ name, run, ...(await run.inspectHost(given)) }),
      );
    if (locks) {
      requireDistinctHosts(
        await runOnAll([...connections.values()], report, async ({ name, run }) => ({
          name,
          identity: await run.identify(),
        })),
      );
      await runOnAll([...connections.values()], report, ({ run }) => run.lock());
    }
    return await work({ hosts: await inspect(), unreachable });
  } finally {
    await Promise.all([...connections.values()].map((connection) => connection.close()));
  }
}

function requireDistinctHosts(hosts: readonly { readonly name: string; readonly identity: string }[]): void {
  for (const same of Map.groupBy(hosts, ({ identity }) => identity).values()) {
    if (same.length > 1)
      throw new UsageError(
        `${formatNameList(same.map(({ name }) => name))} are the same host.`,
        'Name each host once.',
      );
  }
}

export function unreachableError(hosts: readonly UnreachableHost[], advice: string): CliError {
  const reasons = hosts.map(({ name, reason }) => `${name} (${reason})`);
  return new CliError('recover.unreachable', `cannot reach ${formatNameList(reasons)}`, {
    advice: `${advice} Check that \`ssh ${hosts[0]!.name}\` works.`,
  });
}

/** Runs `work` for all items at once and waits for all of them, even if one fails. Throws the first failure and reports the others. */
export async function runOnAll<Item, Result>(
  items: readonly Item[],
  report: Pick<Report, 'warn'>,
  work: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const settled = await Promise.allSettled(items.map(work));
  const errors = settled.flatMap((each): unknown[] => (each.status === 'rejected' ? [each.reason] : []));
  if (errors.length === 0) return settled.map((each) => (each as PromiseFulfilledResult<Result>).value);
  for (const error of errors.slice(1))
    report.warn(isKlosetError(error) ? error.message : describeError(error));
  throw errors[0];
}

/** One step of a plan. All hosts finish it before any host begins the next. */
export interface Phase {
  readonly what: string;
  readonly act: () => Promise<unknown>;
}

export function formatPhases(phases: readonly Phase[]): string {
  return ['What will be done:', ...phases.map(({ what }, at) => `  ${at + 1}. ${what}`)].join('\n');
}

export async function runPhases(
  { report, signal }: Pick<RecoverInvocation, 'report' | 'signal'>,
  phases: readonly Phase[],
): Promise<void> {
  for (const [at, { what, act }] of phases.entries()) {
    signal.throwIfAborted();
    report.note(`step ${at + 1} of ${phases.length}: ${what}`);
    await act();
  }
}

/**
 * With `--yes`, requires `--drop-other-members` to leave hosts out, because such a host may still run the old
 * cluster.
 *
 * @throws CliError `recover.not-agreed`
 */
export function requireConsentToExclude({ options }: RecoverInvocation, missing: readonly string[]): void {
  if (
    missing.length === 0 ||
    options.yes !== true ||
    options.dropOtherMembers === true ||
    options.dryRun === true
  )
    return;
  throw new CliError(
    'recover.not-agreed',
    `${formatNameList(missing)} would be left out, and --yes alone does not confirm that`,
    {
      advice:
        'Nothing was changed. Make them reachable and name them in --ssh. If they are off and stay off, add --drop-other-members.',
    },
  );
}

export function noMemberError({ name, role, cause }: RemoteHost): CliError {
  const [what, advice] = {
    'api-server': [
      'runs an API server, but no etcd',
      'Name the etcd hosts, and stop the API servers by hand first.',
    ],
    worker: ['is a node without etcd', 'Name only control-plane hosts.'],
    blank: ['is a blank host', 'Join it with `kubeadm join --control-plane`.'],
    unknown: [
      'has neither etcd nor kubeadm',
      cause ?? 'Name only hosts that run etcd as a static pod or a systemd unit.',
    ],
    member: [],
  }[role];
  return new CliError('recover.no-member', `${name} ${what}`, { advice });
}
