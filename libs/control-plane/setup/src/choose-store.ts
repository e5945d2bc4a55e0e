/* Decides which store `setup` uses, and whether the hosts can back up to its address. */
import path from 'node:path';
import { askUntilAccepted, formatNameList, UsageError } from '@etcd-kloset/errors';
import {
  findFrozenClass,
  findParameter,
  isFileParameter,
  listParameters,
  redactUrl,
  toPortableAddress,
  withParameters,
} from '@etcd-kloset/storage';
import { detectStorageKind, REMOTE_BACKENDS } from '@etcd-kloset/storage/backends';
import { rethrowWithPolicy } from './host-policy.ts';
import { type HostRole } from './host-settings.ts';
import { hasStoreConfigured, type Host } from './hosts.ts';
import { Objections } from './objections.ts';
import { type Session, type StoreSurvey } from './session.ts';
import { withObjectLockParameter } from './store-address.ts';

export interface ChosenStore {
  /** The session, with an address from the prompt as its `--store`. */
  readonly session: Session;
  readonly address: string;
  /** Undefined after an objection. */
  readonly survey: StoreSurvey | undefined;
}

/** Asks for the address if neither the options nor the hosts have one, until the store can be inspected. */
export async function chooseStore(
  session: Session,
  hosts: readonly Host[],
  role: HostRole,
  objections: Objections,
): Promise<ChosenStore> {
  const { options, ask } = session;
  if (options.store !== undefined || hosts.some(hasStoreConfigured))
    return inspectStore(session, hosts, role, objections);
  const chosenStore = await askUntilAccepted(
    objections.isEmpty ? ask : undefined,
    'Store, such as s3://etcd-backups/prod?region=eu-central-1: ',
    async (store) => {
      const objectionsToAnswer = new Objections();
      const sessionWithStore = { ...session, options: { ...options, store } };
      const answer = await inspectStore(sessionWithStore, hosts, role, objectionsToAnswer);
      objectionsToAnswer.throwIfAny();
      return answer;
    },
  );
  if (chosenStore !== undefined) return chosenStore;
  throw new UsageError(
    '--store is missing.',
    'Give --store STORE, such as s3://etcd-backups/prod?region=eu-central-1.',
  );
}

async function inspectStore(
  session: Session,
  hosts: readonly Host[],
  role: HostRole,
  objections: Objections,
): Promise<ChosenStore> {
  const { options } = session;
  const address = withLockOfHosts(
    options.store ??
      (await findOwnAddress(session, requireCommonVariableValue(hosts, 'ETCD_KLOSET_STORE', '--store')!)),
    hosts,
  );
  const frozenClass = role === 'member' ? findFrozenClass(address) : undefined;
  if (frozenClass !== undefined)
    objections.add(
      new UsageError(
        `The first store cannot have chunk-class=${frozenClass}, because every restore would wait for hours.`,
        'Give --store without that parameter. To keep a copy in cold storage, give another address with it to --second-store.',
      ),
    );
  const survey = await objections.collect(() => {
    if (options.store !== undefined || detectStorageKind(address) === 'local')
      requireAddressForHosts(session, address, '--store');
    const mayCreate = options.store !== undefined && options.retentionOnly !== true;
    return session
      .surveyStore(address, { mayCreate })
      .catch((error: unknown) => rethrowWithPolicy(session, address, error));
  });
  return { session, address, survey };
}

/** @throws UsageError if the address depends on something of this machine that cannot be copied to the hosts */
export function requireAddressForHosts({ options }: Session, address: string, flag: string): void {
  const kind = detectStorageKind(address);
  if (kind === 'local' && options.ssh.length > 0)
    throw new UsageError(
      `With --ssh, ${flag} cannot be a folder, because this machine and every host must reach it.`,
      `Run the command on each host without --ssh, or give an address with one of these schemes: ${REMOTE_BACKENDS.map(({ scheme }) => `${scheme}://`).join(', ')}.`,
    );
  const hasHostKey = ['fingerprint', 'known-hosts'].some(
    (name) => findParameter(address, name) !== undefined,
  );
  if (kind === 'sftp' && !hasHostKey)
    throw new UsageError(
      `The hosts cannot use your known hosts for ${flag}.`,
      'Give an address such as sftp://USER@HOST/PATH?known-hosts=FILE. That file is copied to the hosts.',
    );
}

/**
 * Turns a host's address into this machine's. The files and the profile are those that this machine remembers. If it
 * is the host itself, it uses the host's files.
 */
export async function findOwnAddress(
  { options, recallAddress }: Session,
  hostAddress: string,
): Promise<string> {
  const portable = toPortableAddress(hostAddress);
  if (options.ssh.length > 0) return (await recallAddress(portable)) ?? portable;
  const files = listParameters(hostAddress)
    .filter(([name]) => isFileParameter(name))
    .map(([name, file]) => [name, path.join(options.hostRoot ?? '', file)] as const);
  return withParameters(portable, [...listParameters(portable), ...files]);
}

/** Keeps the terms of Object Lock that the hosts already use for this store, unless the address has its own. */
function withLockOfHosts(address: string, hosts: readonly Host[]): string {
  const lockParameters = hosts
    .flatMap(({ variables }) => variables['ETCD_KLOSET_STORE'] ?? [])
    .filter((each) => redactUrl(each) === redactUrl(address))
    .flatMap((each) => findParameter(each, 'lock') ?? []);
  return findParameter(address, 'lock') === undefined && lockParameters.length > 0
    ? withObjectLockParameter(address, lockParameters[0])
    : address;
}

export function requireCommonVariableValue(
  hosts: readonly Host[],
  variable: string,
  flag: string,
): string | undefined {
  const distinctValues = new Set(hosts.flatMap(({ variables }) => variables[variable] || []));
  if (distinctValues.size <= 1) return [...distinctValues][0];
  throw new UsageError(
    `The hosts differ in ${variable}: ${formatNameList([...distinctValues])}.`,
    `Choose one with ${flag}.`,
  );
}
