/* Releases up to 0.7 gave the hosts the operator's own S3 or Azure credentials, unless an option named others. */
import { CONFIG_FILES } from '@etcd-kloset/hosts';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { findOwnSecretAccessKey } from '@etcd-kloset/storage/s3-access';
import { type Host } from './hosts.ts';
import { type Session } from './session.ts';

export const AZURE_SECRET_VARIABLES = [
  'AZURE_STORAGE_KEY',
  'AZURE_STORAGE_SAS_TOKEN',
  'AZURE_STORAGE_CONNECTION_STRING',
];

/**
 * Says which host has this machine's credentials for a store although the operator has not chosen them. Without `--ssh`, this
 * machine is the host, and uses the host's credentials.
 *
 * @param address this machine's address of the store
 */
export async function findCopiedCredentials(
  { options, environment }: Session,
  address: string,
  hosts: readonly Host[],
): Promise<string | undefined> {
  const candidates = hosts.filter(
    ({ settings }) => settings !== undefined && settings.hasChosenCredentials !== true,
  );
  if (options.ssh.length === 0 || candidates.length === 0) return undefined;
  const kind = detectStorageKind(address);
  const ownKey = kind === 's3' ? await findOwnSecretAccessKey(address) : undefined;
  const host = candidates.find(({ files, variables }) =>
    kind === 'azblob'
      ? AZURE_SECRET_VARIABLES.some((name) => variables[name] && variables[name] === environment[name])
      : ownKey !== undefined &&
        files[CONFIG_FILES.s3Credentials]?.includes(`aws_secret_access_key = ${ownKey}\n`),
  );
  return host && `${host.name} has a copy of this machine's credentials for the store, and needs its own`;
}
