import { hash } from 'node:crypto';
import {
  clusterPrefix,
  deletionListName,
  newTimestampedId,
  parseObjectName,
} from '../format/object-names.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { decodeNeededObjects, encodeNeededObjects } from '../objects/snapshot-record.ts';
import {
  verifySignedObject,
  parseSignedObject,
  signObject,
  buildUnsignedObject,
} from '../objects/signed-object.ts';
import { type Cluster, MAX_DELETION_LIST_BYTES } from '../cluster/cluster-folder.ts';
import { isObjectError } from '../errors.ts';
import { putObject, readObject } from '../store/read-object.ts';
import { isIdleFlagId } from './idle-flags.ts';

type Folder = Pick<Cluster, 'store' | 'id'>;

/** The most objects in one deletion list. */
const MAX_LIST_ENTRIES = 100_000;

/**
 * Returns the list entry for a snapshot record that is about to be deleted. It looks like an empty table, so
 * that older versions ignore it.
 */
export function buildDeletionEntryForRecord(snapshotId: string): NeededObject {
  return { kind: 'table', digest: hash('sha256', snapshotId, 'hex'), size: 0 };
}

/**
 * Writes a signed deletion list: the objects that no record needs, or will need once this prune has deleted
 * its records. Even an empty list is useful, because it signals that a prune is running.
 *
 * @throws `key.needs-keeper`; StorageError
 */
export async function putDeletionList(
  cluster: Cluster,
  objects: readonly NeededObject[],
  now: Date,
): Promise<void> {
  const { ring, id: clusterId } = cluster;
  await putDeletionListsInBatches(cluster, objects, now, (id, body) =>
    signObject(ring, clusterId, { magic: 'KLD', kind: 'doomed', id }, body),
  );
}

/**
 * Writes an unsigned deletion list, which needs no key. It never causes a deletion, but it restarts the grace
 * period of its objects.
 *
 * @throws StorageError
 */
export async function restartGracePeriod(
  folder: Folder,
  objects: readonly NeededObject[],
  now: Date,
): Promise<void> {
  await putDeletionListsInBatches(folder, objects, now, (_, body) => buildUnsignedObject('KLD', body));
}

async function putDeletionListsInBatches(
  { store, id: clusterId }: Folder,
  objects: readonly NeededObject[],
  now: Date,
  sign: (id: string, body: Uint8Array) => Uint8Array[],
): Promise<void> {
  for (let start = 0; start === 0 || start < objects.length; start += MAX_LIST_ENTRIES) {
    const id = newTimestampedId(now);
    await putObject(
      store,
      deletionListName(clusterId, id),
      sign(id, encodeNeededObjects(objects.slice(start, start + MAX_LIST_ENTRIES))),
    );
  }
}

/** Returns the id of each deletion list and when it was written, by the store's clock. */
export async function listDeletionListTimes(
  { store, id: clusterId }: Folder,
  signal?: AbortSignal,
): Promise<ReadonlyMap<string, Date>> {
  const listTimesById = new Map<string, Date>();
  for await (const { name, modified } of store.storage.list(`${clusterPrefix(clusterId)}doomed/`, {
    signal,
  })) {
    const { kind, id } = parseObjectName(name);
    if (kind === 'doomed') listTimesById.set(id, modified);
  }
  return listTimesById;
}

interface DeletionList {
  readonly written: Date;
  readonly objects: readonly NeededObject[];
  readonly isSigned: boolean;
}

/** The contents of a cluster's deletion lists, as of the last call to `refresh`. */
export class DeletionLists {
  readonly #cluster: Cluster;
  readonly #warn: (sentence: string) => void;
  readonly #lists = new Map<string, DeletionList | undefined>();
  /** For each object, the time of the newest list that names it, and of the newest signed one. */
  #listTimesByObject = new Map<string, { last: Date; signed?: Date }>();

  constructor(cluster: Cluster, warn: (sentence: string) => void) {
    this.#cluster = cluster;
    this.#warn = warn;
  }

  /** @param listedTimes the lists that exist now. New ones are read, and deleted ones are dropped */
  async refresh(listedTimes: ReadonlyMap<string, Date>): Promise<void> {
    for (const id of this.#lists.keys()) if (!listedTimes.has(id)) this.#lists.delete(id);
    for (const [id, writtenAt] of listedTimes) {
      if (!this.#lists.has(id) && !isIdleFlagId(id)) this.#lists.set(id, await this.#readList(id, writtenAt));
    }
    this.#listTimesByObject = new Map();
    for (const list of this.#lists.values()) {
      for (const { digest } of list?.objects ?? []) {
        const { written: writtenAt, isSigned } = list!;
        const { last: lastListedAt = writtenAt, signed: signedAt } =
          this.#listTimesByObject.get(digest) ?? {};
        this.#listTimesByObject.set(digest, {
          last: writtenAt > lastListedAt ? writtenAt : lastListedAt,
          signed: isSigned && (signedAt === undefined || writtenAt > signedAt) ? writtenAt : signedAt,
        });
      }
    }
  }

  /**
   * Returns the start of an object's grace period, which is the time of the newest list that names it.
   * Undefined if no signed list names it.
   *
   * @param modified when the object was written. Lists from before that time refer to an earlier upload
   */
  getGracePeriodStart(digest: string, modified: Date): Date | undefined {
    const { last: lastListedAt, signed: signedAt } = this.#listTimesByObject.get(digest) ?? {};
    return signedAt === undefined || signedAt <= modified ? undefined : lastListedAt;
  }

  /**
   * Returns the lists written before `before` that are obsolete: `isStillPending` (still pending deletion) is false
   * for all of their objects.
   */
  findObsoleteListIds(
    before: Date,
    isStillPending: (object: NeededObject, writtenAt: Date) => boolean,
  ): string[] {
    return [...this.#lists].flatMap(([id, list]) =>
      list !== undefined &&
      list.written <= before &&
      !list.objects.some((object) => isStillPending(object, list.written))
        ? [id]
        : [],
    );
  }

  async #readList(id: string, writtenAt: Date): Promise<DeletionList | undefined> {
    const { ring, store, id: clusterId } = this.#cluster;
    const name = deletionListName(clusterId, id);
    const objectKind = { magic: 'KLD', kind: 'doomed', id } as const;
    try {
      return await readObject(store, name, MAX_DELETION_LIST_BYTES, (bytes) => {
        const objects = decodeNeededObjects(parseSignedObject('KLD', bytes, name).body, name);
        try {
          verifySignedObject(ring, clusterId, objectKind, bytes, name);
          return { written: writtenAt, objects, isSigned: true };
        } catch (error) {
          // An unsigned list is accepted, because it can only postpone deletions.
          if (!isObjectError(error)) throw error;
          return { written: writtenAt, objects, isSigned: false };
        }
      });
    } catch (error) {
      if (!isObjectError(error)) throw error;
      this.#warn(`${name} is ignored: ${(error as Error).message}`);
      return undefined;
    }
  }
}

/** Reads a deletion list without a key. The signature is not verified, so the list may be forged. */
export async function readUnverifiedDeletionList(
  { store, id: clusterId }: Folder,
  id: string,
): Promise<NeededObject[]> {
  const name = deletionListName(clusterId, id);
  return readObject(store, name, MAX_DELETION_LIST_BYTES, (bytes) =>
    decodeNeededObjects(parseSignedObject('KLD', bytes, name).body, name),
  );
}
