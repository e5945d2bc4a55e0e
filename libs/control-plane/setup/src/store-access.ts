/* Gives the hosts their own access to the stores. */
import { readFile } from 'node:fs/promises';
import { decodeText, UsageError } from '@etcd-kloset/errors';
import { CONFIG_FILES, CONFIG_FOLDER } from '@etcd-kloset/hosts';
import { readSecretFile } from '@etcd-kloset/kloset';
import {
  type AddressParameter,
  findParameter,
  isFileParameter,
  listParameters,
  type S3Credentials,
  toSavedAddress,
  withExplicitEndpoint,
  withParameters,
} from '@etcd-kloset/storage';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import {
  formatCredentialsFile,
  parseCredentialsFile,
  resolveS3AddressAndKeys,
  toCredentialsFile,
} from '@etcd-kloset/storage/s3-access';
import { SetupError } from './errors.ts';
import { type Host } from './hosts.ts';
import { STORE_FILE_PREFIX } from './inspect-host.ts';
import { type Session } from './session.ts';
import { toFolderPath, withObjectLockParameter } from './store-address.ts';

export const SECOND_STORE_VARIABLE = 'ETCD_KLOSET_TO';
const STORE_VARIABLE = 'ETCD_KLOSET_STORE';

/** The profile in the hosts' credentials file for a second store that needs another access key than the first. */
const SECOND_PROFILE = 'second-store';
const SECOND_PROFILE_SECTION = /^\[second-store\]\n[^[]*/m;

const AZURE_VARIABLE = /^AZURE_STORAGE_(ACCOUNT|KEY|SAS_TOKEN|CONNECTION_STRING)$/;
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
  /** Where the access key for S3 comes from, or without one, the credentials of the first store. */
  readonly origin: 'kept' | 'given' | 'this machine';
}

/** One store as a host reaches it. */
interface HostStore extends Pick<StoreAccess, 'address' | 'files' | 'variables'> {
  /** This machine's access key for an S3 store that an option names. Undefined if the key expires. */
  readonly ownKey?: S3Credentials | undefined;
}

/**
 * A configured host keeps its credentials unless `--host-credentials` replaces them, so that a later run never replaces
 * restricted credentials with the operator's own. A new host gets the credentials of a configured host.
 *
 * @param address this machine's address of the store
 * @returns the access of each host
 */
export async function planStoreAccess(
  session: Session,
  address: string,
  hosts: readonly Host[],
): Promise<StoreAccess[]> {
  const { store, secondStore } = session.options;
  requireKeyForSecondStore(session, address, hosts);
  const givenFirst =
    store === undefined ? undefined : await copyForHosts(session, address, STORE_FILE_PREFIX);
  const givenSecond =
    secondStore === undefined
      ? undefined
      : await copyForHosts(session, secondStore, `${STORE_FILE_PREFIX}second-`);
  const secondProfile = secondStore && findSecondStoreProfile(address, secondStore);
  const givenSection = secondProfile && formatSecondProfile(secondProfile, givenSecond!.ownKey);
  const givenKeyText = await readHostCredentials(session);

  return hosts.map((host): StoreAccess => {
    const candidates = [host, ...hosts];
    const first = givenFirst ?? keepStore(candidates, STORE_VARIABLE)!;
    const second = givenSecond ?? keepStore(candidates, SECOND_STORE_VARIABLE);
    const stores = second === undefined ? [first] : [first, second];
    const access = {
      address: withObjectLockParameter(first.address, findParameter(address, 'lock')),
      secondAddress: givenSection
        ? withParameters(second!.address, [...listParameters(second!.address), ['profile', SECOND_PROFILE]])
        : second?.address,
      files: { ...first.files, ...second?.files },
      variables: {
        ...(stores.some((each) => detectStorageKind(each.address) === 'azblob') &&
          pickVariables(findHostWithKind(candidates, 'azblob')?.variables ?? {}, AZURE_VARIABLE)),
        ...second?.variables,
        ...first.variables,
      },
    };
    const s3Store = stores.find((each) => detectStorageKind(each.address) === 's3');
    if (s3Store === undefined) {
      if (givenKeyText === undefined) return { ...access, origin: givenFirst ? 'this machine' : 'kept' };
      throw new UsageError(
        '--host-credentials is for S3 stores.',
        "For other stores, name the file with the credentials in the store's address.",
      );
    }
    const configuredHost = findHostWithKind(candidates, 's3');
    const { text, variables, origin } = chooseAccessKey(givenKeyText, configuredHost, s3Store.ownKey);
    const keptSection = SECOND_PROFILE_SECTION.exec(configuredHost?.files[CONFIG_FILES.s3Credentials] ?? '');
    const section = (givenSecond === undefined ? keptSection?.[0] : givenSection) ?? '';
    const keyText = text.replace(SECOND_PROFILE_SECTION, '');
    return {
      ...access,
      files: {
        ...access.files,
        [CONFIG_FILES.s3Credentials]: section === '' ? keyText : keyText.replace(/[^\n]$/, '$&\n') + section,
      },
      variables: { ...access.variables, ...variables },
      origin,
    };
  });
}

/** Hosts whose first store needs no access key must not get that of the administrator because an option was left out. */
function requireKeyForSecondStore({ options }: Session, firstAddress: string, hosts: readonly Host[]): void {
  const { secondStore, hostCredentials } = options;
  if (secondStore === undefined || detectStorageKind(secondStore) !== 's3') return;
  const hasKey = detectStorageKind(firstAddress) === 's3' || findHostWithKind(hosts, 's3') !== undefined;
  if (hasKey || (hostCredentials ?? findParameter(secondStore, 'profile')) !== undefined) return;
  throw new UsageError(
    'The hosts have no access key for --second-store.',
    'Create one for that bucket alone, and give its file to --host-credentials. If the hosts have an instance role, give an empty file.',
  );
}

/** The hosts use one access key for two S3 stores if this machine does. @returns the profile of a second key */
export function findSecondStoreProfile(firstAddress: string, secondAddress: string): string | undefined {
  const addresses = [firstAddress, secondAddress];
  const [first, second] = addresses.map((address) => findParameter(address, 'profile') ?? 'default');
  return addresses.every((address) => detectStorageKind(address) === 's3') && first !== second
    ? second
    : undefined;
}

function formatSecondProfile(profile: string, key: S3Credentials | undefined): string {
  if (key !== undefined) return formatCredentialsFile(key).replace('default', SECOND_PROFILE);
  throw new SetupError(
    'setup.no-credentials',
    `the credentials of the AWS profile ${profile} are temporary, so the hosts cannot use them`,
    { advice: 'In --second-store, name a profile that has an access key.' },
  );
}

async function readHostCredentials({ options, report }: Session): Promise<string | undefined> {
  if (options.hostCredentials === undefined) return undefined;
  const { text, warnings } = await readSecretFile(options.hostCredentials, 'credentials file');
  warnings.forEach(report.warn);
  const credentialsFileText = toCredentialsFile(text, options.hostCredentials);
  requireLongLivedCredentials(parseCredentialsFile(credentialsFileText)?.sessionToken === undefined);
  return credentialsFileText;
}

/** @returns the text of the hosts' credentials file, and the variables that go with it */
function chooseAccessKey(
  givenText: string | undefined,
  configuredHost: Host | undefined,
  ownKey: S3Credentials | undefined,
): Pick<StoreAccess, 'variables' | 'origin'> & { readonly text: string } {
  if (givenText !== undefined) {
    // Remove the AWS key variables, because they would take precedence over the credentials file.
    const variables = Object.fromEntries(AWS_KEY_VARIABLES.map((name) => [name, undefined]));
    return { text: givenText, variables, origin: 'given' };
  }
  if (configuredHost !== undefined)
    return {
      text: configuredHost.files[CONFIG_FILES.s3Credentials] ?? '',
      variables: pickVariables(configuredHost.variables, /^AWS_/),
      origin: 'kept',
    };
  requireLongLivedCredentials(ownKey !== undefined);
  return { text: formatCredentialsFile(ownKey!), variables: {}, origin: 'this machine' };
}

function findHostWithKind(hosts: readonly Host[], kind: 's3' | 'azblob'): Host | undefined {
  return hosts.find(({ variables }) =>
    [STORE_VARIABLE, SECOND_STORE_VARIABLE].some((name) => detectStorageKind(variables[name] ?? '') === kind),
  );
}

/** Returns the store of the first host that has the variable, with the files that its address names. */
function keepStore(hosts: readonly Host[], variable: string): HostStore | undefined {
  const host = hosts.find(({ variables }) => variables[variable]);
  if (host === undefined) return undefined;
  const address = host.variables[variable]!;
  const files = Object.entries(host.files).filter(([name]) =>
    listParameters(address).some(([, value]) => value === `${CONFIG_FOLDER}/${name}`),
  );
  return { address, files: Object.fromEntries(files), variables: {} };
}

function pickVariables(variables: StoreAccess['variables'], pattern: RegExp): StoreAccess['variables'] {
  return Object.fromEntries(
    Object.entries(variables).filter(([name, value]) => pattern.test(name) && value !== undefined),
  );
}

function requireLongLivedCredentials(isLongLived: boolean): void {
  if (isLongLived) return;
  throw new SetupError(
    'setup.no-credentials',
    'the S3 credentials are temporary, so the hosts cannot use them',
    {
      advice:
        'Give a file with an access key to --host-credentials. If the hosts have an instance role, give an empty file.',
    },
  );
}

/** Adds what this machine takes from its settings to an address, and points the address at copies of its files. */
async function copyForHosts({ environment }: Session, given: string, filePrefix: string): Promise<HostStore> {
  const kind = detectStorageKind(given);
  if (kind === 'local') return { address: toFolderPath(given), files: {}, variables: {} };
  const { address, credentials } =
    kind === 's3'
      ? await resolveS3AddressAndKeys(given)
      : { address: await withExplicitEndpoint(given), credentials: undefined };
  const files: Record<string, string> = {};
  const parameters: AddressParameter[] = [];
  for (const [name, value] of listParameters(toSavedAddress(address))) {
    const fileName = `${filePrefix}${name}-${Object.keys(files).length + 1}`;
    if (isFileParameter(name)) files[fileName] = decodeText(await readFile(value));
    parameters.push([name, fileName in files ? `${CONFIG_FOLDER}/${fileName}` : value]);
  }
  return {
    address: withParameters(address, parameters),
    files,
    variables: kind === 'azblob' ? pickVariables(environment, AZURE_VARIABLE) : {},
    ownKey: credentials,
  };
}
