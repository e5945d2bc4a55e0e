/* The parts of a recovery sheet that say how to reach the stores, and what to do if the first one is lost. */
import { formatNameList, suggestCommand } from '@etcd-kloset/errors';
import { findParameter, isFileParameter, listParameters } from '@etcd-kloset/storage';
import { STORAGE_BACKENDS } from '@etcd-kloset/storage/backends';
import { describeRetrievalWait } from '../thaw/estimate.ts';
import { listStoreAccessSetupCommands, type StoreDescription } from './command-arguments.ts';

/** The parameters that supply the credentials, which then need not be in the environment. */
const CREDENTIAL_PARAMETER = /^(profile|identity|(password|account-key|sas-token|connection-string)-file)$/;

function namesCredentials({ address = '' }: StoreDescription): boolean {
  return listParameters(address).some(([name]) => CREDENTIAL_PARAMETER.test(name));
}

/** Says what a machine needs to open a store. */
export function describeCredentials(store: StoreDescription): string {
  const { address = '', kind } = store;
  const { credentials } = STORAGE_BACKENDS[kind];
  const profile = findParameter(address, 'profile');
  const files = listParameters(address).flatMap(([name, file]) => (isFileParameter(name) ? file : []));
  return [
    ...(profile === undefined ? [] : [`${credentials}, in the AWS profile ${profile}`]),
    ...(namesCredentials(store) ? [] : [credentials]),
    ...(files.length === 0
      ? []
      : [
          `${formatNameList(files)} (keep a copy outside the cluster, and put it at that path before step 1)`,
        ]),
  ].join('; ');
}

export function listSignInCommands(...stores: StoreDescription[]): string[] {
  return [
    ...new Set(stores.flatMap((each) => (namesCredentials(each) ? [] : listStoreAccessSetupCommands(each)))),
  ];
}

/** The first store is filled again, so that the numbered steps apply unchanged, and later backups do not go to cold storage. */
export function describeLostStoreProcedure(
  first: StoreDescription,
  second: StoreDescription,
): { action: string; commands: string[]; hints: string[] } {
  const [to, from] = [first.address!, second.address!];
  const wait = describeRetrievalWait(from);
  const thawOptions = wait === undefined ? {} : { thaw: 'standard', thawWait: true };
  return {
    action:
      'If the store is lost, fill it again from the second store, and then begin with step 1. The writes after the last hourly copy are lost:',
    commands: [
      ...listSignInCommands(first, second),
      suggestCommand('init', [to], { copyKeysFrom: from }),
      suggestCommand('copy', [], { from, to, storeId: first.id, ...thawOptions }),
    ],
    hints: [
      wait === undefined
        ? 'To recover sooner, first follow steps 1 and 2 with the address of the second store.'
        : `The second store is in cold storage, so the copy must wait. Its data is usually readable ${wait}.`,
      'If the location of the store is unavailable or not empty, replace its address with another one, here and in every step.',
    ],
  };
}
