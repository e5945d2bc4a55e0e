/* Gives the hosts their own access to the stores. */
import { readFile } from 'node:fs/promises';
import { decodeText, UsageError } from '@etcd-kloset/errors';
import { CONFIG_FILES, CONFIG_FOLDER } from '@etcd-kloset/hosts';
import {
  type AddressParameter,
  findParameter,
  isFileParameter,
  listParameters,
  toSavedAddress,
  withExplicitEndpoint,
  withParameters,
} from '@etcd-kloset/storage';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { parseCredentialsFile, resolveS3Access } from '@etcd-kloset/storage/s3-access';
import { AZURE_SECRET_VARIABLES, findCopiedCredentials } from './copied-credentials.ts';
import {
  askForCredentials,
  CREDENTIAL_PARAMETER,
  type HostCredentials,
  readGivenCredentials,
} from './host-credentials.ts';
import { type Host } from './hosts.ts';
import { STORE_FILE_PREFIX } from './inspect-host.ts';
import { type Session } from './session.ts';
import { toFolderPath, withObjectLockParameter } from './store-address.ts';

export const SECOND_STORE_VARIABLE = 'ETCD_KLOSET_TO';

const FIRST = {
  variable: 'ETCD_KLOSET_STORE',
  option: 'hostCredentials',
  filePrefix: STORE_FILE_PREFIX,
} as const;
const SECOND = {
  variable: SECOND_STORE_VARIABLE,
  option: 'secondStoreCredentials',
  filePrefix: `${STORE_FILE_PREFIX}second-`,
} as const;
type StoreSlot = typeof FIRST | typeof SECOND;

/** The profile in the hosts' credentials file for a second store that needs another access key than the first. */
const SECOND_PROFILE = 'second-store';
const SECOND_PROFILE_SECTION = /^\[second-store\]\n[^[]*/m;

const AWS_KEY_VARIABLES = [
  'AWS_ACCESS_KEY_ID',
  'AWS_SECRET_ACCESS_KEY',
  'AWS_SESSION_TOKEN',
  'AWS_PROFILE',
  'AWS_SHARED_CREDENTIALS_FILE',
];

export interface StoreAccess {
  /** The addresses on the host. */
  readonly address: string;
  readonly secondAddress?: string | undefined;
  /** The files in the configuration folder that the addresses or the AWS SDK need. */
  readonly files: Readonly<Record<string, string>>;
  /** An undefined variable is removed. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Where the credentials of the first store come from. A folder has none. */
  readonly origin: 'kept' | 'given' | undefined;
}

/** One store as a host reaches it. */
type HostStore = Pick<StoreAccess, 'address' | 'files' | 'variables'>;

/** What this run changes about one store. An undefined field keeps what the hosts have. */
interface StoreChange {
  /** The store as the hosts reach it, without credentials. */
  readonly location: HostStore | undefined;
  readonly credentials: HostCredentials | undefined;
}

/**
 * A configured host keeps its credentials unless the operator gives others, and a new host gets those of a configured host.
 * If neither applies, the operator is asked for them.
 *
 * @param address this machine's address of the store
 * @returns the access of each host
 */
export async function planStoreAccess(
  session: Session,
  address: string,
  hosts: readonly Host[],
): Promise<StoreAccess[]> {
  const firstChange = await planFirstStore(session, address, hosts);
  const secondChange = await planSecondStore(session, address, hosts);
  return hosts.map((host): StoreAccess => {
    const candidates = [host, ...hosts];
    const first = applyChange(FIRST, firstChange, candidates)!;
    const second = applyChange(SECOND, secondChange, candidates);
    const access = {
      address: withObjectLockParameter(first.address, findParameter(address, 'lock')),
      secondAddress: second?.address,
      files: { ...first.files, ...second?.files },
      // A store that keeps its credentials still needs the variables that the other store's new ones would remove.
      variables: firstChange.credentials
        ? { ...first.variables, ...second?.variables }
        : { ...second?.variables, ...first.variables },
      origin: detectStorageKind(address) === 'local' ? undefined : firstChange.credentials ? 'given' : 'kept',
    } as const;
    return withAccessKeys(access, [firstChange, secondChange], candidates);
  });
}

async function planFirstStore(
  session: Session,
  address: string,
  hosts: readonly Host[],
): Promise<StoreChange> {
  const location = session.options.store === undefined ? undefined : await copyLocation(address, FIRST);
  const given = await readGivenCredentials(session, FIRST.option, address);
  if (given !== undefined || detectStorageKind(address) === 'local') return { location, credentials: given };
  const isKept =
    location === undefined || findHostWithCredentials(hosts, FIRST, location.address) !== undefined;
  const copyReason = isKept ? await findCopiedCredentials(session, address, hosts) : undefined;
  if (isKept && copyReason === undefined) return { location, credentials: undefined };
  return { location, credentials: await askForCredentials(session, FIRST.option, address, copyReason) };
}

async function planSecondStore(
  session: Session,
  firstAddress: string,
  hosts: readonly Host[],
): Promise<StoreChange> {
  const address = session.options.secondStore;
  const given = await readGivenCredentials(
    session,
    SECOND.option,
    address ?? keepStore(hosts, SECOND)?.address,
  );
  if (address === undefined) return { location: undefined, credentials: given };
  const location = await copyLocation(address, SECOND);
  if (given !== undefined || detectStorageKind(address) === 'local') return { location, credentials: given };
  const hasCredentials =
    isS3(firstAddress) && isS3(address)
      ? sharesAccessKey(firstAddress, address) || findSecondProfile(hosts) !== undefined
      : findHostWithCredentials(hosts, SECOND, location.address) !== undefined;
  return {
    location,
    credentials: hasCredentials ? undefined : await askForCredentials(session, SECOND.option, address),
  };
}

/** Unless they get a second access key, the hosts use one for two S3 stores if this machine does. */
export function sharesAccessKey(firstAddress: string, secondAddress: string): boolean {
  const [first, second] = [firstAddress, secondAddress].map(
    (each) => findParameter(each, 'profile') ?? 'default',
  );
  return isS3(firstAddress) && isS3(secondAddress) && first === second;
}

function isS3(address = ''): boolean {
  return detectStorageKind(address) === 's3';
}

/** S3 never sends its secret. A password or a token is kept only for the account that it belongs to. */
function findHostWithCredentials(hosts: readonly Host[], slot: StoreSlot, address: string): Host | undefined {
  if (isS3(address)) return findHostWithS3(hosts);
  const identifyAccount = (each: string, variables: Host['variables']): string => {
    const { protocol, username, host } = new URL(each);
    const account = findParameter(each, 'account') ?? variables['AZURE_STORAGE_ACCOUNT'];
    return JSON.stringify([protocol, username, host, findParameter(each, 'endpoint') ?? account]);
  };
  return hosts.find(({ variables }) => {
    const installed = variables[slot.variable] ?? '';
    return (
      URL.canParse(installed) && identifyAccount(installed, variables) === identifyAccount(address, variables)
    );
  });
}

function findHostWithS3(hosts: readonly Host[]): Host | undefined {
  return hosts.find(({ variables }) => isS3(variables[FIRST.variable]) || isS3(variables[SECOND.variable]));
}

function findSecondProfile(hosts: readonly Host[]): string | undefined {
  return SECOND_PROFILE_SECTION.exec(findHostWithS3(hosts)?.files[CONFIG_FILES.s3Credentials] ?? '')?.[0];
}

/** Combines a store's location with its credentials for Azure or SFTP. @returns undefined if there is no such store */
function applyChange(
  slot: StoreSlot,
  { location, credentials }: StoreChange,
  hosts: readonly Host[],
): HostStore | undefined {
  const store = location ?? keepStore(hosts, slot);
  if (store === undefined || isS3(store.address) || detectStorageKind(store.address) === 'local')
    return store;
  if (location === undefined && credentials === undefined) return store;
  const source =
    credentials === undefined
      ? keepStore([findHostWithCredentials(hosts, slot, store.address)!], slot)!
      : toCredentialSource(slot, store.address, credentials);
  const isCredential = ([name]: AddressParameter): boolean => CREDENTIAL_PARAMETER.test(name);
  const own = listParameters(store.address).filter((parameter) => !isCredential(parameter));
  const added = listParameters(source.address).filter(isCredential);
  return {
    address: withParameters(store.address, [...own, ...added]),
    files: { ...pickNamedFiles(store.files, own), ...pickNamedFiles(source.files, added) },
    variables: { ...store.variables, ...source.variables },
  };
}

function toCredentialSource(
  { filePrefix }: StoreSlot,
  address: string,
  { parameter, text }: HostCredentials,
): HostStore {
  const fileName = `${filePrefix}credentials`;
  return {
    address: withParameters(
      address,
      parameter === undefined ? [] : [[parameter, `${CONFIG_FOLDER}/${fileName}`]],
    ),
    files: { [fileName]: text },
    variables: detectStorageKind(address) === 'azblob' ? removeVariables(AZURE_SECRET_VARIABLES) : {},
  };
}

/** Adds the AWS credentials file. Its default profile is for the first S3 store. */
function withAccessKeys(
  access: StoreAccess,
  [first, second]: readonly [StoreChange, StoreChange],
  hosts: readonly Host[],
): StoreAccess {
  const { address, secondAddress = '' } = access;
  if (!isS3(address) && !isS3(secondAddress)) return access;
  const keptSection = isS3(secondAddress) ? findSecondProfile(hosts) : undefined;
  const isSecondKeySeparate = isS3(address) || keptSection !== undefined;
  const given = isS3(address) ? first.credentials : isSecondKeySeparate ? undefined : second.credentials;
  const configuredHost = findHostWithS3(hosts);
  const text = given?.text ?? configuredHost!.files[CONFIG_FILES.s3Credentials] ?? '';
  const keyText = text.replace(SECOND_PROFILE_SECTION, '');
  const givenSecond = isS3(secondAddress) && isSecondKeySeparate ? second.credentials : undefined;
  const section = givenSecond === undefined ? keptSection : formatSecondProfile(givenSecond);
  return {
    ...access,
    ...(section !== undefined && {
      secondAddress: withParameters(secondAddress, [
        ...listParameters(secondAddress).filter(([name]) => name !== 'profile'),
        ['profile', SECOND_PROFILE],
      ]),
    }),
    files: {
      ...access.files,
      [CONFIG_FILES.s3Credentials]:
        section === undefined ? keyText : keyText.replace(/[^\n]$/, '$&\n') + section,
    },
    variables: {
      ...access.variables,
      // These variables would take precedence over a new credentials file.
      ...(given === undefined
        ? pickVariables(configuredHost!.variables, /^AWS_/)
        : removeVariables(AWS_KEY_VARIABLES)),
    },
  };
}

function formatSecondProfile({ text }: HostCredentials): string {
  if (parseCredentialsFile(text) !== undefined) return text.replace('default', SECOND_PROFILE);
  throw new UsageError(
    '--second-store-credentials has no access key.',
    'Give a file with an access key. Without the option, the hosts use the credentials of the first store, such as their instance role.',
  );
}

/** Returns the store of the first host that has one in this slot, with the files and the variables that it needs. */
function keepStore(hosts: readonly Host[], { variable }: StoreSlot): HostStore | undefined {
  const host = hosts.find(({ variables }) => variables[variable]);
  if (host === undefined) return undefined;
  const address = host.variables[variable]!;
  return {
    address,
    files: pickNamedFiles(host.files, listParameters(address)),
    variables:
      detectStorageKind(address) === 'azblob' ? pickVariables(host.variables, /^AZURE_STORAGE_/) : {},
  };
}

function pickNamedFiles(
  files: HostStore['files'],
  parameters: readonly AddressParameter[],
): HostStore['files'] {
  return Object.fromEntries(
    Object.entries(files).filter(([name]) =>
      parameters.some(([, value]) => value === `${CONFIG_FOLDER}/${name}`),
    ),
  );
}

function pickVariables(variables: StoreAccess['variables'], pattern: RegExp): StoreAccess['variables'] {
  return Object.fromEntries(
    Object.entries(variables).filter(([name, value]) => pattern.test(name) && value !== undefined),
  );
}

function removeVariables(names: readonly string[]): StoreAccess['variables'] {
  return Object.fromEntries(names.map((name) => [name, undefined]));
}

/**
 * Adds what this machine takes from its settings to an address, leaves out its credentials, and points the address at copies
 * of its other files.
 */
async function copyLocation(given: string, { filePrefix }: StoreSlot): Promise<HostStore> {
  if (detectStorageKind(given) === 'local') return { address: toFolderPath(given), files: {}, variables: {} };
  const { address, caCertificates } = isS3(given)
    ? await resolveS3Access(given)
    : { address: await withExplicitEndpoint(given), caCertificates: undefined };
  const files: Record<string, string> = {};
  const parameters: AddressParameter[] = [];
  for (const [name, value] of listParameters(toSavedAddress(address))) {
    if (CREDENTIAL_PARAMETER.test(name)) continue;
    const fileName = `${filePrefix}${name}-${Object.keys(files).length + 1}`;
    if (isFileParameter(name))
      files[fileName] = name === 'ca-file' ? caCertificates! : decodeText(await readFile(value));
    parameters.push([name, fileName in files ? `${CONFIG_FOLDER}/${fileName}` : value]);
  }
  return { address: withParameters(address, parameters), files, variables: {} };
}
