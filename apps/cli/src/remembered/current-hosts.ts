/* Replaces the remembered hosts with the current ones, which the cluster's active host records in the store. */
import { formatNameList, isKlosetError } from '@etcd-kloset/errors';
import { clusterByName } from '@etcd-kloset/kloset';
import { readRoster, type Roster } from '@etcd-kloset/setup';
import { type Options } from '../options/option.ts';
import { type Environment, type ResolvedOptions } from '../options/resolve-options.ts';
import { type Report } from '../output/report.ts';
import { type CacheOptions } from '../store/cache-folder.ts';
import { isKeyCommandPseudoFile, isReusableKeyPath } from '../store/key-command.ts';
import { type GivenKeys } from '../store/open-keys-from-options.ts';
import { withStore } from '../store/with-store.ts';
import { listKeyFiles, type RememberedCluster } from './cluster-files.ts';

/** `recover --check`, `--undo` and `setup --check` work without the store, so they do not wait long for it. */
const TIMEOUT_MS = 15_000;
/** Any host can write the roster, so only plain names and addresses are passed to ssh. */
const HOST_PATTERN = /^[\w:][\w.:-]*$/;

interface Invocation extends ResolvedOptions<Options> {
  readonly words: readonly string[];
  readonly environment: Environment;
  readonly report: Report;
  readonly signal: AbortSignal;
}

/** Returns the value of `--ssh`. Its hosts that run no etcd member stay. */
export async function followRoster(entry: RememberedCluster, invocation: Invocation): Promise<string[]> {
  const otherHosts = (invocation.values['ssh'] as readonly string[]).filter(
    (host) => !entry.ssh.includes(host),
  );
  return [...otherHosts, ...(await readCurrentHosts(entry, invocation))];
}

/** Returns the ssh destinations of the etcd members. If the store cannot say, they are the remembered ones. */
async function readCurrentHosts(
  entry: RememberedCluster,
  { values, words, sourceOf, environment, report, signal }: Invocation,
): Promise<readonly string[]> {
  const options = {
    ...(values as unknown as GivenKeys & CacheOptions),
    store: (values['store'] as string | undefined) ?? entry.store,
    retryTimeout: 0,
  };
  const { keyFile, passphraseFile } = listKeyFiles(options);
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const keepRememberedHosts = (reason: string): readonly string[] => {
    report.note(`the remembered hosts may be outdated, because ${reason}`);
    return entry.ssh;
  };
  if (
    ![...keyFile, ...passphraseFile].every((file) => isReusableKeyPath(file) || isKeyCommandPseudoFile(file))
  )
    return keepRememberedHosts('a key from a pipe can be read only once');
  // The command opens the store again, and prints its messages then.
  const silentReport = { ...report, note: () => undefined, warn: () => undefined };
  try {
    const roster = await withStore(
      {
        options,
        words,
        sourceOf,
        environment,
        report: silentReport,
        signal: AbortSignal.any([signal, timeout]),
      },
      'read',
      (store, ring) => readRoster(clusterByName(store, ring, entry.cluster)),
    );
    const hosts = listCurrentHosts(entry, roster);
    if (hosts.join() !== entry.ssh.join())
      report.note(`etcd's members have changed, so the hosts are now ${formatNameList(hosts)}`);
    return hosts;
  } catch (error) {
    signal.throwIfAborted();
    if (timeout.aborted) return keepRememberedHosts('the store does not answer');
    if (!isKlosetError(error)) throw error;
    return keepRememberedHosts(`the store cannot be read: ${error.message}`);
  }
}

/** A remembered host keeps its destination. A new one gets the user of the others, and a name or an address as they do. */
export function listCurrentHosts(
  { ssh, installation }: Pick<RememberedCluster, 'ssh' | 'installation'>,
  { membership }: Pick<Roster, 'membership'>,
): readonly string[] {
  // After a total loss, the roster names the lost hosts until a new one has had its first round.
  if (membership === undefined || membership.sinceMs < (installation?.atMs ?? 0)) return ssh;
  const remembered = ssh.map((destination, index) => {
    const [, user = '', host = ''] = /^(.*@)?(.*)$/s.exec(destination)!;
    // k3s and RKE2 rename a member that rejoins, so its address identifies it too.
    const memberName =
      membership.members.find(({ address }) => address === host)?.name ??
      installation?.memberNames[index] ??
      membership.members.find(({ name }) => name === host)?.name;
    return { destination, user, host, memberName };
  });
  const model = remembered.find(({ memberName }) => memberName !== undefined);
  if (model === undefined) return ssh;
  const kept = remembered.filter(({ memberName }) =>
    membership.members.some(({ name }) => name === memberName),
  );
  const added = membership.members
    .filter(({ name }) => !kept.some(({ memberName }) => memberName === name))
    .map(({ name, address = name }) => (model.host === model.memberName ? name : address));
  if (!added.every((host) => HOST_PATTERN.test(host)) || kept.length + added.length === 0) return ssh;
  return [
    ...new Set([...kept.map(({ destination }) => destination), ...added.map((host) => model.user + host)]),
  ];
}
