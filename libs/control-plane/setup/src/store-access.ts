/* Gives the hosts their own access to the store. */
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { UsageError } from '@etcd-kloset/errors';
import { CONFIG_FILES, CONFIG_FOLDER } from '@etcd-kloset/hosts';
import { readSecretFile } from '@etcd-kloset/kloset';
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
import {
  type AddressParameter,
  findParameter,
  listParameters,
  withObjectLockParameter,
  withParameters,
} from './store-address.ts';

const FILE_PARAMETER = /-file$|^identity$|^known-hosts$/;
const AZURE_VARIABLE = /^AZURE_STORAGE_(ACCOUNT|KEY|SAS_TOKEN|CONNECTION_STRING)$/;
const AWS_KEY_VARIABLES = [
  'AWS_ACCESS_KEY_ID',
  'AWS_SECRET_ACCESS_KEY',
  'AWS_SESSION_TOKEN',
  'AWS_PROFILE',
  'AWS_SHARED_CREDENTIALS_FILE',
];

export interface StoreAccess {
  /** The address on the host. */
  readonly address: string;
  /** The files in the configuration folder that the address or the AWS SDK needs. */
  readonly files: Readonly<Record<string, string>>;
  /** An undefined variable is removed. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly origin: 'kept' | 'given' | 'this machine';
}

/**
 * A configured host keeps its credentials unless `--host-credentials` replaces them, so that a later run never replaces
 * restricted credentials with the operator's own. A new host gets the credentials of a configured host.
 *
 * @param address this machine's address of the store
 * @returns the access of each host
 */
export async function planStoreAccess(
  { options, environment, report }: Session,
  address: string,
  hosts: readonly Host[],
): Promise<StoreAccess[]> {
  const storageKind = detectStorageKind(address);
  if (options.hostCredentials !== undefined && storageKind !== 's3') {
    throw new UsageError(
      '--host-credentials is for S3 stores.',
      "For other stores, name the file with the credentials in the store's address.",
    );
  }
  const configuredHosts = hosts.filter(({ variables }) => {
    const configuredStoreAddress = variables['ETCD_KLOSET_STORE'];
    return configuredStoreAddress !== undefined && detectStorageKind(configuredStoreAddress) === storageKind;
  });
  const operatorAccess =
    storageKind === 's3' ? await resolveS3AddressAndKeys(address) : { address, credentials: undefined };
  const addressAndFilesToCopy =
    options.store === undefined ? undefined : await readFilesAndRewriteAddress(operatorAccess.address);
  const givenCredentialsFile =
    options.hostCredentials && (await readSecretFile(options.hostCredentials, 'credentials file'));
  if (givenCredentialsFile) givenCredentialsFile.warnings.forEach(report.warn);

  return hosts.map((host): StoreAccess => {
    const templateHost = configuredHosts.includes(host) ? host : configuredHosts[0];
    const pickFromTemplateHost = (part: 'files' | 'variables', pattern: RegExp): Record<string, string> =>
      pickEntriesByKeyPattern(templateHost?.[part] ?? {}, pattern);
    const addressAndFiles = addressAndFilesToCopy ?? {
      address: templateHost!.variables['ETCD_KLOSET_STORE']!,
      files: pickFromTemplateHost('files', new RegExp(`^${STORE_FILE_PREFIX}[\\w-]+$`)),
    };
    const storeAddressOnHost = withObjectLockParameter(
      addressAndFiles.address,
      findParameter(address, 'lock'),
    );
    if (storageKind !== 's3') {
      const operatorAzureVariables =
        addressAndFilesToCopy !== undefined && storageKind === 'azblob'
          ? pickEntriesByKeyPattern(environment, AZURE_VARIABLE)
          : {};
      const variables = { ...pickFromTemplateHost('variables', AZURE_VARIABLE), ...operatorAzureVariables };
      return {
        address: storeAddressOnHost,
        files: addressAndFiles.files,
        variables,
        origin: addressAndFilesToCopy ? 'this machine' : 'kept',
      };
    }
    const withCredentials = (credentialsFileText: string): Pick<StoreAccess, 'address' | 'files'> => ({
      address: storeAddressOnHost,
      files: { ...addressAndFiles.files, [CONFIG_FILES.s3Credentials]: credentialsFileText },
    });
    if (givenCredentialsFile) {
      const text = toCredentialsFile(givenCredentialsFile.text, options.hostCredentials);
      requireLongLivedCredentials(parseCredentialsFile(text)?.sessionToken === undefined);
      // Remove the AWS key variables, because they would take precedence over the credentials file.
      const awsVariablesToUnset = Object.fromEntries(AWS_KEY_VARIABLES.map((name) => [name, undefined]));
      return {
        ...withCredentials(text),
        variables: awsVariablesToUnset,
        origin: 'given',
      };
    }
    if (templateHost !== undefined) {
      const credentialsFileText = templateHost.files[CONFIG_FILES.s3Credentials] ?? '';
      return {
        ...withCredentials(credentialsFileText),
        variables: pickFromTemplateHost('variables', /^AWS_/),
        origin: 'kept',
      };
    }
    requireLongLivedCredentials(operatorAccess.credentials !== undefined);
    return {
      ...withCredentials(formatCredentialsFile(operatorAccess.credentials!)),
      variables: {},
      origin: 'this machine',
    };
  });
}

function pickEntriesByKeyPattern(
  record: Readonly<Record<string, string | undefined>>,
  pattern: RegExp,
): Record<string, string> {
  return Object.fromEntries(
    Object.entries(record).flatMap(([name, value]) =>
      pattern.test(name) && value !== undefined ? [[name, value]] : [],
    ),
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

/** Reads the files that an address names, and points the address at their copies on a host. */
async function readFilesAndRewriteAddress(address: string): Promise<Pick<StoreAccess, 'address' | 'files'>> {
  const storageKind = detectStorageKind(address);
  if (storageKind === 'local')
    return {
      address: address.startsWith('file:') ? fileURLToPath(address) : path.resolve(address),
      files: {},
    };
  const hasAnyParameter = (...names: string[]): boolean =>
    names.some((name) => findParameter(address, name) !== undefined);
  if (
    storageKind === 'sftp' &&
    !(hasAnyParameter('identity', 'password-file') && hasAnyParameter('fingerprint', 'known-hosts'))
  ) {
    throw new UsageError(
      'The hosts cannot use your SSH agent, your SSH configuration or your known hosts for the store.',
      'Give an address such as sftp://USER@HOST/PATH?identity=FILE&known-hosts=FILE. Both files are copied to the hosts.',
    );
  }
  const textByHostFileName: Record<string, string> = {};
  const rewrittenParameters: AddressParameter[] = [];
  for (const [name, value] of listParameters(address)) {
    const hostFileName = `${STORE_FILE_PREFIX}${name}-${Object.keys(textByHostFileName).length + 1}`;
    if (FILE_PARAMETER.test(name)) textByHostFileName[hostFileName] = await readFile(value, 'utf8');
    rewrittenParameters.push([
      name,
      hostFileName in textByHostFileName ? `${CONFIG_FOLDER}/${hostFileName}` : value,
    ]);
  }
  return { address: withParameters(address, rewrittenParameters), files: textByHostFileName };
}
