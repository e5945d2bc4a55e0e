import { type OpenOptions, type Storage } from './storage.ts';

export interface StorageBackend {
  /** The scheme of the backend's addresses, without the colon. */
  readonly scheme: string;
  readonly example: string;
  /** Whether the host of an address is a bucket or container, whose server is given by parameters. */
  readonly isBucket: boolean;
  /** What a recovery needs to read a store, as the recovery sheet describes it. */
  readonly credentials: string;
  /** The shell commands that give a machine access. The user fills in each `…`. */
  readonly signInCommands: readonly string[];
  /** Continues the sentence "To protect the backups, use". */
  readonly immutabilityAdvice: string;
  /** Imports the backend, so that programs load only the libraries of the backends that they use. */
  open(url: string, options: OpenOptions): Promise<Storage>;
}

/** Every backend, by its kind. Help texts, the configuration and the API are derived from this table. */
export const STORAGE_BACKENDS = {
  local: {
    scheme: 'file',
    example: 'file:///srv/backups/etcd',
    isBucket: false,
    credentials: 'none, but the folder must be readable when the cluster is down',
    signInCommands: [],
    immutabilityAdvice: 'an S3 bucket with Object Lock. A folder on this host is also lost with the host',
    open: async (url, options) => (await import('./local/open-local.ts')).openFileUrl(url, options),
  },
  s3: {
    scheme: 's3',
    example: 's3://bucket/prefix?region=eu-central-1',
    isBucket: true,
    credentials: 'an access key that can read the bucket',
    signInCommands: ['export AWS_ACCESS_KEY_ID=… AWS_SECRET_ACCESS_KEY=…'],
    immutabilityAdvice: 'a bucket with Object Lock',
    open: async (url, options) => (await import('./s3/s3-storage.ts')).openS3(url, options),
  },
  azblob: {
    scheme: 'azblob',
    example: 'azblob://container/prefix?account=NAME',
    isBucket: true,
    credentials: 'a key of the storage account',
    signInCommands: ['export AZURE_STORAGE_KEY=…'],
    immutabilityAdvice: 'a container with version-level immutability',
    open: async (url) => (await import('./azblob/azblob-storage.ts')).openAzblob(url),
  },
  sftp: {
    scheme: 'sftp',
    example: 'sftp://user@host/srv/backups',
    isBucket: false,
    credentials: 'an SSH key that the server accepts, in your SSH agent, and the server in known_hosts',
    signInCommands: [],
    immutabilityAdvice: 'an S3 bucket with Object Lock, or take snapshots of the file system on the server',
    open: async (url, options) => (await import('./sftp/open-sftp.ts')).openSftp(url, options),
  },
} as const satisfies Record<string, StorageBackend>;

export type StorageKind = keyof typeof STORAGE_BACKENDS;

/** The backends other than folders. */
export const REMOTE_BACKENDS: readonly StorageBackend[] = Object.values(STORAGE_BACKENDS).filter(
  ({ scheme }) => scheme !== 'file',
);

/** The kinds of address for a help text: `a folder, s3://…, azblob://… or sftp://…`. */
export const ADDRESS_FORMS = ['a folder', ...REMOTE_BACKENDS.map(({ scheme }) => `${scheme}://…`)]
  .join(', ')
  .replace(/, (?!.*,)/, ' or ');

/** Returns undefined for a plain path. A scheme needs two letters, so that a Windows drive letter is not one. */
export function parseScheme(address: string): string | undefined {
  return /^([a-z][a-z0-9+.-]+):/i.exec(address)?.[1]?.toLowerCase();
}

/** Returns the backend of a path or URL, or undefined for an unsupported scheme. */
export function detectStorageKind(address: string): StorageKind | undefined {
  const scheme = parseScheme(address) ?? 'file';
  return (Object.keys(STORAGE_BACKENDS) as StorageKind[]).find(
    (kind) => STORAGE_BACKENDS[kind].scheme === scheme,
  );
}

export function isBucketAddress(address: string): boolean {
  const kind = detectStorageKind(address);
  return kind !== undefined && STORAGE_BACKENDS[kind].isBucket;
}
