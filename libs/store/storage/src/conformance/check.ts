import { createHash } from 'node:crypto';
import assert from 'node:assert/strict';
import { type ListOptions, type ObjectInfo, type Storage, type StorageCapabilities } from '../storage.ts';
import { type StorageErrorCode, isStorageError } from '../storage-error.ts';

/** An empty location on a real server or disk, for one check. */
export interface StoragePlace {
  /** Opens another client for this location. The suite closes the clients that it opens. */
  open(): Promise<Storage>;
  /** The URL and environment variables with which another process can open this location. */
  readonly address: { readonly url: string; readonly env?: Readonly<Record<string, string>> };
  /** Returns the permission bits of an object. Required for backends that claim `readOnlyObjects`. */
  readonly readPermissionBits?: (name: string) => Promise<number>;
  /** How many writers are killed in mid-put. Default: 3. */
  readonly kills?: number;
  /** The number of objects in the large listing. Default: 1,050. It only needs to exceed one page. */
  readonly many?: number;
  /**
   * The number of concurrent requests. Default: 120. It only needs to exceed the client's connection limit.
   */
  readonly crowd?: number;
  /** The number of concurrent clients. Default: 20. */
  readonly clients?: number;
  remove(): Promise<void>;
}

export type PlaceFactory = () => Promise<StoragePlace>;

export interface Check {
  /** A sentence that describes the required behaviour. */
  readonly title: string;
  /** The check is skipped for backends that lack any of these capabilities. */
  readonly needs?: readonly (keyof StorageCapabilities)[];
  /** The check starts processes that open the location by its address. */
  readonly startsProcesses?: true;
  run(context: CheckContext): Promise<void>;
}

interface CheckContext {
  readonly testLocation: StoragePlace;
  readonly storage: Storage;
  readonly capabilities: StorageCapabilities;
  /** Opens another client for the same location. */
  readonly openClient: () => Promise<Storage>;
}

/** Runs one check in a new location. Throws if the storage fails it. */
export async function runCheck(
  check: Check,
  factory: PlaceFactory,
  capabilities: StorageCapabilities,
): Promise<void> {
  const testLocation = await factory();
  const openedClients: Storage[] = [];
  const openTrackedClient = async (): Promise<Storage> => {
    const storage = await testLocation.open();
    openedClients.push(storage);
    return storage;
  };
  try {
    await check.run({
      testLocation,
      storage: await openTrackedClient(),
      capabilities,
      openClient: openTrackedClient,
    });
  } finally {
    for (const storage of openedClients) await storage.close();
    await testLocation.remove();
  }
}

/** Fails unless the promise rejects with a `StorageError` of this code. */
export async function assertRejectsWithCode(
  code: StorageErrorCode,
  promise: Promise<unknown>,
): Promise<void> {
  await assert.rejects(promise, (error: unknown) => {
    assert.ok(isStorageError(error), `expected a StorageError, not ${String(error)}`);
    assert.equal(error.code, code);
    return true;
  });
}

export async function listObjectInfos(
  storage: Storage,
  prefix: string,
  options?: ListOptions,
): Promise<ObjectInfo[]> {
  const infos: ObjectInfo[] = [];
  for await (const info of storage.list(prefix, options)) infos.push(info);
  return infos;
}

export async function listNames(storage: Storage, prefix: string, options?: ListOptions): Promise<string[]> {
  return (await listObjectInfos(storage, prefix, options)).map(({ name }) => name);
}

/** Compares bytes without printing megabytes when they differ. */
export function assertSameBytes(actual: Uint8Array, expected: Uint8Array, subject: string): void {
  assert.equal(actual.byteLength, expected.byteLength, `the length of ${subject}`);
  assert.ok(Buffer.compare(actual, expected) === 0, `the bytes of ${subject}`);
}

/** The bytes that a racing writer stores under a name. The content identifies the writer. */
export function bytesForRacingWriter(id: string, name: string): Buffer {
  const fillPattern = createHash('sha256').update(`${id} ${name}`).digest();
  return Buffer.alloc(64 * 1024, fillPattern);
}
