/* Gets the hosts' credentials for a store from the operator. The credentials of this machine are never a default. */
import { askUntilAccepted, suggestCommand, UsageError } from '@etcd-kloset/errors';
import { readSecretFile } from '@etcd-kloset/kloset';
import { findParameter, redactUrl, toPortableAddress } from '@etcd-kloset/storage';
import { detectStorageKind, type StorageKind } from '@etcd-kloset/storage/backends';
import { parseCredentialsFile, toCredentialsFile } from '@etcd-kloset/storage/s3-access';
import { SetupError } from './errors.ts';
import { type Session } from './session.ts';

const FLAGS = {
  hostCredentials: '--host-credentials',
  secondStoreCredentials: '--second-store-credentials',
} as const;

type CredentialsOption = keyof typeof FLAGS;

/** The parameters with which an Azure or SFTP address names its credentials. */
export const CREDENTIAL_PARAMETER =
  /^(identity|(passphrase|password|account-key|sas-token|connection-string)-file)$/;

export interface HostCredentials {
  /** The parameter that names their file in the address. S3 has none, and neither has a managed identity. */
  readonly parameter?: string;
  /** The content of the file on the hosts. */
  readonly text: string;
}

interface RemoteKind {
  readonly parse: (text: string, file: string) => HostCredentials;
  /** Returns the lines that say how to create the credentials. */
  readonly explain: (address: string) => string[];
}

const REMOTE_KINDS: Readonly<Record<Exclude<StorageKind, 'local'>, RemoteKind>> = {
  s3: { parse: parseAccessKey, explain: explainAccessKey },
  azblob: { parse: parseAzureSecret, explain: explainSasToken },
  sftp: { parse: parseSshSecret, explain: explainSshKey },
};

/** @returns undefined if the option is not given */
export async function readGivenCredentials(
  session: Session,
  option: CredentialsOption,
  address: string | undefined,
): Promise<HostCredentials | undefined> {
  const file = session.options[option];
  if (file === undefined) return undefined;
  const kind = findRemoteKind(address);
  if (kind !== undefined) return readCredentials(session, kind, file);
  throw new UsageError(
    `${FLAGS[option]} is given, but ${address === undefined ? 'there is no second store' : 'a folder needs no credentials'}.`,
    `${FLAGS.hostCredentials} is for --store, and ${FLAGS.secondStoreCredentials} for --second-store.`,
  );
}

/**
 * @param reason why the hosts need credentials
 * @throws SetupError `setup.no-credentials` without an answer
 */
export async function askForCredentials(
  session: Session,
  option: CredentialsOption,
  address: string,
  reason = `the hosts need credentials of their own for ${redactUrl(address)}`,
): Promise<HostCredentials> {
  const { options, report } = session;
  const kind = findRemoteKind(address)!;
  const instructions = kind.explain(address).join('\n');
  const ask = options.yes === true ? undefined : session.ask;
  if (ask !== undefined) report.explain(`${reason[0]!.toUpperCase()}${reason.slice(1)}. ${instructions}`);
  const answer = await askUntilAccepted(ask, "File with the hosts' credentials: ", (file) =>
    readCredentials(session, kind, file),
  );
  if (answer !== undefined) return answer;
  throw new SetupError('setup.no-credentials', reason, {
    advice: `${ask === undefined ? `${instructions}\n` : ''}Give the file to \`etcd-kloset setup\` with ${FLAGS[option]} FILE.`,
  });
}

function findRemoteKind(address: string | undefined): RemoteKind | undefined {
  const kind = address === undefined ? undefined : detectStorageKind(address);
  return kind === undefined || kind === 'local' ? undefined : REMOTE_KINDS[kind];
}

async function readCredentials(
  { report }: Session,
  kind: RemoteKind,
  file: string,
): Promise<HostCredentials> {
  const { text, warnings } = await readSecretFile(file, 'credentials file');
  warnings.forEach(report.warn);
  return kind.parse(text, file);
}

function parseAccessKey(given: string, file: string): HostCredentials {
  const text = toCredentialsFile(given, file);
  if (parseCredentialsFile(text)?.sessionToken === undefined) return { text };
  throw new SetupError(
    'setup.no-credentials',
    `the credentials in ${file} are temporary, so the hosts cannot use them`,
    {
      advice: 'Give a file with an access key. If the hosts have an instance role, give an empty file.',
    },
  );
}

function parseAzureSecret(given: string, file: string): HostCredentials {
  // Without `--output tsv`, the Azure CLI prints a token in quotes.
  const text = given.trim().replace(/^"(.*)"$/, '$1');
  if (text === '') return { text };
  if (/^\S*\b(AccountKey|SharedAccessSignature)=\S+$/.test(text))
    return { parameter: 'connection-string-file', text };
  if (/^\??([a-z]+=\S*&)?sig=\S+$/.test(text)) return { parameter: 'sas-token-file', text };
  if (/^[A-Za-z0-9+/]{40,}=*$/.test(text)) return { parameter: 'account-key-file', text };
  throw new UsageError(
    `${file} has no SAS token, connection string or account key.`,
    'Give a file with only one of them. If the hosts have a managed identity, give an empty file.',
  );
}

function parseSshSecret(text: string, file: string): HostCredentials {
  if (/^(-----BEGIN .*PRIVATE KEY-----|PuTTY-User-Key-File)/m.test(text))
    return { parameter: 'identity', text };
  const isPublicKeyOrJson = /^(ssh-\S+ AAAA|ecdsa-\S+ AAAA|\{\s*")/.test(text);
  if (/^.+$/.test(text.trim()) && !isPublicKeyOrJson) return { parameter: 'password-file', text };
  throw new UsageError(
    `${file} has neither a private SSH key nor a password.`,
    'Give a private key without a passphrase, or a file whose only line is the password.',
  );
}

function explainAccessKey(address: string): string[] {
  const printPolicy = suggestCommand('setup', [], { printPolicy: true, store: toPortableAddress(address) });
  return [
    'Create an access key that has only the IAM policy for this store. On AWS:',
    `  ${printPolicy} > policy.json`,
    '  aws iam create-user --user-name etcd-hosts',
    '  POLICY=$(aws iam create-policy --policy-name etcd-hosts --policy-document file://policy.json --query Policy.Arn --output text)',
    '  aws iam attach-user-policy --user-name etcd-hosts --policy-arn "$POLICY"',
    '  (umask 077 && aws iam create-access-key --user-name etcd-hosts --output json > hosts.json)',
    'docs/stores/create-bucket.md has the commands for other servers. If the hosts have an instance role, use an empty file.',
  ];
}

function explainSasToken(address: string): string[] {
  const account = findParameter(address, 'account') ?? 'ACCOUNT';
  const permissions = findParameter(address, 'lock') === undefined ? 'rcwdxl' : 'rcwdxli';
  return [
    'Create a SAS token for this container alone, and replace it before the date that you choose:',
    `  (umask 077 && az storage container generate-sas --account-name ${account} --name ${new URL(address).hostname} --permissions ${permissions} --expiry YYYY-MM-DD --https-only --output tsv > hosts.sas)`,
    'If the hosts have a managed identity, use an empty file.',
  ];
}

function explainSshKey(): string[] {
  return [
    "Create an SSH key, and add its public half, hosts.key.pub, to the authorized keys of the store's account only:",
    "  ssh-keygen -t ed25519 -N '' -C etcd-hosts -f hosts.key",
  ];
}
