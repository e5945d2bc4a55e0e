import {
  openStorageWithRetry,
  withRetryWarnings,
  describeEndpointOverride,
  type Storage,
  type StorageServer,
} from '@etcd-kloset/storage';
import { type Report } from '../output/report.ts';
import { openPastStore } from './past-store.ts';

export interface StorageOptions {
  readonly report: Report;
  readonly signal: AbortSignal;
  /** Create the folder if it does not exist. */
  readonly create?: boolean;
  /** How long a failed request is retried. Default: that of `withRetry`. */
  readonly retryTimeoutMs?: number | undefined;
  /** Opens a read-only view of the store as it was at this time. */
  readonly asOf?: Date | undefined;
}

/** Opens the storage for the duration of `work`. Temporary failures are retried until the signal aborts. */
export async function withStorage<T>(
  url: string,
  storageOptions: StorageOptions,
  work: (storage: Storage) => Promise<T>,
): Promise<T> {
  const { asOf, report } = storageOptions;
  return withStoragePromise(url, storageOptions, async (opening) =>
    work(asOf === undefined ? await opening : await openPastStore(await opening, asOf, report)),
  );
}

/**
 * Like `withStorage`, but starts `work` while the connection to a possibly distant server is still being set
 * up.
 */
export async function withStoragePromise<T>(
  url: string,
  { report, signal, create: createsMissingFolder = false, retryTimeoutMs }: Omit<StorageOptions, 'asOf'>,
  work: (opening: Promise<Storage>) => Promise<T>,
): Promise<T> {
  const retryPolicy = withRetryWarnings(
    { signal, ...(retryTimeoutMs !== undefined && { giveUpAfterMs: retryTimeoutMs }) },
    report.warn,
  );
  const abortController = new AbortController();
  const storagePromise = openStorageWithRetry(
    url,
    { create: createsMissingFolder, signal: abortController.signal },
    retryPolicy,
  );
  storagePromise.catch(() => undefined);
  try {
    return await work(storagePromise);
  } finally {
    abortController.abort();
    const storage = await storagePromise.catch(() => undefined);
    const endpointOverrideNote = storage && describeEndpointOverride(storage);
    if (endpointOverrideNote !== undefined) report.note(endpointOverrideNote);
    await storage?.close();
  }
}

/** Call this after the first put, because the server's support for conditional writes is unknown before. */
export function warnIfNoConditionalWrites({ capabilities }: Storage, report: Pick<Report, 'warn'>): void {
  if (capabilities.exclusivePut) return;
  report.warn(
    'the server does not support conditional writes, so each write first checks that the object does not exist. Two simultaneous writes of the same name can overwrite each other. Backups are safe, because objects are named after their digests, but do not run `init` twice at the same time',
  );
}

/** Describes the storage server in `--json` output. Null for local storage. */
export type ServerDocument = {
  readonly endpoint: string | null;
  readonly comparesBy: StorageServer['comparesBy'] | null;
} | null;

/** Call this after the store was used, because the server's capabilities are unknown before. */
export function toServerCapabilitiesDocument({ server }: Pick<Storage, 'server'>): ServerDocument {
  if (server === undefined) return null;
  const { endpoint, comparesBy: uploadChecksumAlgorithm } = server;
  return { endpoint: endpoint ?? null, comparesBy: uploadChecksumAlgorithm ?? null };
}

export function formatServerCapabilities({
  endpoint,
  comparesBy: uploadChecksumAlgorithm,
}: NonNullable<ServerDocument>): string {
  const descriptionByChecksum = {
    'sha-256': 'verifies uploads with SHA-256',
    md5: "verifies uploads with MD5; downloads are verified against the store's digests",
  };
  const descriptionParts = [
    endpoint,
    uploadChecksumAlgorithm && descriptionByChecksum[uploadChecksumAlgorithm],
  ].filter((word) => word !== null && word !== undefined);
  return descriptionParts.join('; ');
}
