import { formatNameList, isKlosetError } from '@etcd-kloset/errors';
import { RecoverError } from '../errors.ts';
import { runOnAll } from '../run-on-all.ts';
import { type ConnectOptions, SshConnection } from './connection.ts';
import { createProgramArchiveProvider } from './program-archive.ts';

export interface UnreachableHost {
  readonly name: string;
  /** The error message of ssh. */
  readonly reason: string;
}

export interface ConnectedHosts<Operations> {
  /** The connected hosts, in the order given. There is at least one. `name` is the ssh destination. */
  readonly hosts: readonly { readonly name: string; readonly operations: Operations }[];
  readonly unreachable: readonly UnreachableHost[];
}

export interface SshOptions extends Omit<ConnectOptions, 'findProgram'> {
  /** The release archive for the hosts. Default: a copy of the running program. */
  readonly programArchive: string | undefined;
}

/** Errors of a batch-mode ssh login that the operator can resolve by answering a prompt. */
const NEEDS_PROMPT = /Permission denied|Host key verification failed|Connection closed by UNKNOWN/;

/**
 * Copies the program to the hosts, starts its agent on each as root, runs `work`, and disconnects.
 *
 * @throws RecoverError `recover.unreachable` if no host can be reached
 */
export async function withSshHosts<Operations extends object, Result>(
  names: readonly string[],
  { programArchive, ...options }: SshOptions,
  work: (connected: ConnectedHosts<Operations>) => Promise<Result>,
): Promise<Result> {
  const connectionsByHost = new Map<string, SshConnection<Operations>>();
  const failureMessageByHost = new Map<string, string>();
  const getArchiveForPlatform = createProgramArchiveProvider(programArchive);
  const connectToHost = async (name: string, mayPrompt: boolean): Promise<void> => {
    try {
      connectionsByHost.set(
        name,
        await SshConnection.open(name, { ...options, findProgram: getArchiveForPlatform, mayPrompt }),
      );
    } catch (error) {
      if (!isKlosetError(error) || error.code !== 'recover.unreachable') throw error;
      failureMessageByHost.set(name, error.message);
    }
  };
  try {
    // Prompts of several ssh processes would mix on the terminal, so first connect to all hosts without prompts, and
    // then retry those that need a prompt one at a time.
    await runOnAll(options, names, (name) => connectToHost(name, false));
    for (const name of options.mayPrompt ? names : []) {
      if (NEEDS_PROMPT.test(failureMessageByHost.get(name) ?? '')) await connectToHost(name, true);
    }
    const unreachableHosts = names
      .filter((name) => !connectionsByHost.has(name))
      .map((name) => ({ name, reason: failureMessageByHost.get(name)! }));
    if (connectionsByHost.size === 0) throw unreachableError(unreachableHosts);
    return await work({
      hosts: names.flatMap((name) => connectionsByHost.get(name) ?? []),
      unreachable: unreachableHosts,
    });
  } finally {
    await Promise.all([...connectionsByHost.values()].map((connection) => connection.close()));
  }
}

export function unreachableError(hosts: readonly UnreachableHost[]): RecoverError {
  const reasons = hosts.map(({ name, reason }) => `${name} (${reason})`);
  return new RecoverError('recover.unreachable', `cannot reach ${formatNameList(reasons)}`, {
    advice: `Nothing was changed. Check the host's name and the user, and that \`ssh ${hosts[0]!.name}\` works.`,
  });
}
