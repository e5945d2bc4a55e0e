/* The second store, to which the hosts copy each snapshot with `copy`. It has the keys of the first. */
import { UsageError } from '@etcd-kloset/errors';
import { type Cluster, clusterByName, findNewestSnapshot, type SnapshotSummary } from '@etcd-kloset/kloset';
import { describeRetrievalWait } from '@etcd-kloset/restore';
import {
  findParameter,
  listParameters,
  redactUrl,
  toPortableAddress,
  withExplicitEndpoint,
  withParameters,
} from '@etcd-kloset/storage';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { type SetupCheck } from './check-hosts.ts';
import { type ChosenStore, findOwnAddress, requireAddressForHosts } from './choose-store.ts';
import { SetupError } from './errors.ts';
import { type Host } from './hosts.ts';
import { type Session } from './session.ts';
import { SECOND_STORE_VARIABLE } from './store-access.ts';
import { toFolderPath } from './store-address.ts';
import { serviceName } from './units.ts';

/** With these variables, a host re-encrypts its copies for a store that the owner key of the sheet does not open. */
const OTHER_KEY_VARIABLE = /^ETCD_KLOSET_TO_\w+_FILE$/;

export interface SecondStore {
  /** This machine's address. */
  readonly address: string;
  /** A `kept` store is that of the hosts. This run does not open it, so that its outage cannot prevent other changes. */
  readonly state: 'new' | 'exists' | 'kept';
}

/** @returns undefined if the hosts get no second store */
export async function planSecondStore(
  { session, address: firstAddress, survey }: ChosenStore,
  hosts: readonly Host[],
): Promise<SecondStore | undefined> {
  const address = session.options.secondStore;
  if (address === undefined) {
    const host = hosts.find(({ variables }) => variables[SECOND_STORE_VARIABLE]);
    if (host === undefined || Object.keys(host.variables).some((name) => OTHER_KEY_VARIABLE.test(name)))
      return undefined;
    const hostAddress = host.variables[SECOND_STORE_VARIABLE]!;
    const ownAddress = await findOwnAddress(session, hostAddress);
    // If the hosts need a profile to tell two access keys apart, the `copy` of the recovery sheet may need one too.
    const isRemembered = (await session.recallAddress(toPortableAddress(hostAddress))) !== undefined;
    const profile = listParameters(hostAddress).filter(
      ([name]) => name === 'profile' && !isRemembered && findParameter(ownAddress, name) === undefined,
    );
    return {
      address: withParameters(ownAddress, [...listParameters(ownAddress), ...profile]),
      state: 'kept',
    };
  }
  requireAddressForHosts(session, address, '--second-store');
  const [first, second] = [await describeLocation(firstAddress), await describeLocation(address)];
  if (first.startsWith(second) || second.startsWith(first))
    throw new UsageError(
      '--store and --second-store are the same place, or one contains the other.',
      'Give two separate locations, ideally with different providers.',
    );
  const id = await session.findStoreId(address);
  if (id !== undefined && survey !== undefined && id !== survey.keys?.ring.store)
    throw new SetupError('setup.conflict', `${redactUrl(address)} is a store with other keys than --store`, {
      advice:
        'Give an empty location to --second-store. If the first store is lost, fill it again as the recovery sheet says.',
    });
  return { address, state: id === undefined ? 'new' : 'exists' };
}

/** Returns the server and the path of an address, with a slash at the end. */
async function describeLocation(address: string): Promise<string> {
  if (detectStorageKind(address) === 'local') return `${toFolderPath(address)}/`;
  const explicit = await withExplicitEndpoint(address);
  const server = ['endpoint', 'account'].map((name) => findParameter(explicit, name));
  return `${server.join(' ')} ${redactUrl(explicit).replace(/\/*$/, '/')}`;
}

/** Returns the line of the plan. */
export function describeSecondStore({ address, state }: SecondStore): string {
  const wait = describeRetrievalWait(address);
  return [
    `${toPortableAddress(address)} (${state})`,
    'it gets a copy after each snapshot and a daily check, and the hosts delete no backups there',
    ...(wait === undefined ? [] : [`its data is usually readable ${wait} after a request`]),
  ].join('; ');
}

/** Verifies from this machine that the hosts have copied a snapshot. It reads no chunk, so it never waits for cold storage. */
export function testSecondStore(
  session: Session,
  { address }: SecondStore,
  { store, ring }: Cluster,
  { id, cluster }: SnapshotSummary,
): Promise<Omit<SetupCheck, 'name'>> {
  return session.withSecondStore(address, store, async (secondStore) =>
    (await findNewestSnapshot(clusterByName(secondStore, ring, cluster), (each) => each.id === id))
      ? { status: 'passed', detail: `the second store has snapshot ${id}` }
      : {
          status: 'failed',
          detail: `the second store lacks snapshot ${id}`,
          remedy: `See \`journalctl -u ${serviceName('backup')} -u ${serviceName('maintenance')}\` on the hosts.`,
        },
  );
}
