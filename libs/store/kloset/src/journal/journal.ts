/* A cluster's append-only journal of decisions and results. See docs/decisions/0065-the-journal.md. */
import { hash } from 'node:crypto';
import { hostname } from 'node:os';
import { isStorageError, type ObjectInfo } from '@etcd-kloset/storage';
import { mapConcurrently } from '@etcd-kloset/timing';
import type * as z from 'zod';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { readInheritedLock } from '../cluster/cluster-lock.ts';
import { isObjectError, KlosetStoreError, REPAIR_ADVICE } from '../errors.ts';
import { formatIdTime, journalPrefix, parseIdTime, parseObjectName } from '../format/object-names.ts';
import { type KeyRole } from '../keys/key-ring.ts';
import { arrivedAfterEpochEnd, usedRetiredKey } from '../keys/late-writes-with-retired-keys.ts';
import { listWithinMemoryLimit, putObject, readObject, SMALL_BYTES } from '../store/read-object.ts';
import { isDecisionEntry, isDecisionOrAuditEntry } from './entry-lifetimes.ts';
import { decodeEntry, encodeEntry } from './entry-object.ts';
import { withOldestValidEpoch } from '../keys/overlap.ts';

/** The module that interprets a type of entry also declares it. */
export interface JournalEntryType<Body> {
  /** Lower-case letters. It is part of the object's name, so it is not secret. */
  readonly name: string;
  readonly schema: z.ZodType<Body>;
}

/** What a listing shows of an entry. */
export interface JournalObject {
  /** `<time>-<type>-<digest>`. The journal is ordered by these ids. */
  readonly id: string;
  readonly type: string;
  /** The time in the id, which the writer took from the store's clock. */
  readonly time: Date;
  /** The storage's own timestamp. In a copy of the store, it is the time of the copy. */
  readonly storedAt: Date;
  /** Whether only an older version exists, behind a delete marker. */
  readonly isHidden: boolean;
}

export interface JournalEntry<Body> extends JournalObject {
  readonly epoch: number;
  /** The role that the entry's signatures prove. */
  readonly signer: KeyRole;
  /** The user, host or API caller, as the writer named it. */
  readonly actor: string;
  /** The cluster's name, if the writer knew it. It is not verified. */
  readonly clusterName?: string | undefined;
  readonly body: Body;
  /** Entries apply in the order of this text. It is the id, unless the entry follows one with a later name. */
  readonly order: string;
}

export function compareEntries(a: JournalEntry<unknown>, b: JournalEntry<unknown>): number {
  return a.order < b.order ? -1 : 1;
}

/**
 * How far an entry's time may be ahead of the storage's timestamp. It also bounds how long a write may take, so a reader
 * that continues an earlier listing starts this much before it.
 */
export const JOURNAL_TOLERANCE_MS = 5 * 60_000;

export const ENTRY_BYTES = { usual: SMALL_BYTES, most: 16 * 1024 * 1024 };
const DIGEST_DIGITS = 32;
const READ_CONCURRENCY = 16;
const ROLES_BY_STRENGTH: readonly KeyRole[] = ['writer', 'keeper', 'owner'];

export function isAtLeastAsStrong(role: KeyRole, other: KeyRole): boolean {
  return ROLES_BY_STRENGTH.indexOf(role) >= ROLES_BY_STRENGTH.indexOf(other);
}

/**
 * Appends an entry after all that were stored before this call. Concurrent writers never share a name.
 *
 * @returns the entry's id
 * @throws StorageError
 */
export async function appendJournalEntry<Body>(
  cluster: Cluster,
  type: JournalEntryType<Body>,
  body: Body,
  actor: string = cluster.actor ?? describeLocalUser(),
  epoch: 'oldest-valid' | 'newest' = 'oldest-valid',
): Promise<string> {
  const now = await cluster.store.storage.now();
  // Two writers can read the store's clock differently. An entry that is far ahead must not invalidate this one.
  const laterObjects = await listJournal(cluster, { since: now });
  const previous = laterObjects.findLast(
    ({ time }) => time.getTime() < now.getTime() + JOURNAL_TOLERANCE_MS / 2,
  );
  const timeAndType = `${formatIdTime(previous === undefined ? now : new Date(previous.time.getTime() + 1))}-${type.name}`;
  // If the store's clock was ahead and has been corrected, only this link shows which decision is the newer one.
  const follows = laterObjects
    .filter((each) => each.id > timeAndType && isDecisionEntry(each) && !isPostdated(each))
    .map(({ id }) => id);
  const ring = epoch === 'newest' ? cluster.ring : withOldestValidEpoch(cluster.ring, now);
  const bytes = encodeEntry({ ...cluster, ring }, timeAndType, {
    actor,
    cluster: cluster.name,
    body: type.schema.parse(body),
    follows: follows.length > 0 ? follows : undefined,
  });
  const id = `${timeAndType}-${computeDigest(bytes)}`;
  const name = journalPrefix(cluster.id) + id;
  await putObject(cluster.store, name, bytes);
  if (isDecisionOrAuditEntry({ type: type.name })) await lockEntry(cluster, name);
  return id;
}

/**
 * An address without `lock=` stores an entry unlocked, so an intruder could delete it before the next lock extension. A
 * failure is only a warning, because the entry already applies.
 */
async function lockEntry(cluster: Cluster, name: string): Promise<void> {
  const { storage, warn } = cluster.store;
  try {
    const lock = await readInheritedLock(cluster);
    if (lock !== undefined) await storage.lock!.extend(name, lock.until, { defaultMode: lock.mode });
  } catch (error) {
    if (!isStorageError(error)) throw error;
    warn?.(
      `a new journal entry is stored, but may be unlocked until the next \`etcd-kloset locks extend\`: ${error.message}`,
    );
  }
}

function describeLocalUser(): string {
  const user = process.env['SUDO_USER'] ?? process.env['USER'];
  return user === undefined ? hostname() : `${user}@${hostname()}`;
}

interface ListJournalOptions {
  /** Omits the entries before this time. */
  readonly since?: Date | undefined;
  /** Also lists the entries behind delete markers. Set it for any decision that can remove data. */
  readonly includeHidden?: boolean | undefined;
}

/** Lists the journal, oldest first. This needs no key. @throws StorageError */
export async function listJournal(
  { store: { storage }, id }: Pick<Cluster, 'store' | 'id'>,
  { since, includeHidden = false }: ListJournalOptions = {},
): Promise<JournalObject[]> {
  const prefix = journalPrefix(id);
  const after = since && prefix + formatIdTime(since);
  const objects: JournalObject[] = [];
  const add = (info: ObjectInfo, isHidden: boolean): void => {
    const object = toJournalObject(info, isHidden);
    if (object !== undefined && +object.time >= +(since ?? 0)) objects.push(object);
  };
  for await (const info of listWithinMemoryLimit(storage, prefix, { after })) add(info, false);
  if (includeHidden)
    for (const info of (await storage.versions?.removed?.(prefix, { after })) ?? []) add(info, true);
  return objects.sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** @returns undefined unless the name is that of a journal entry */
export function toJournalObject(
  { name, modified }: ObjectInfo,
  isHidden: boolean,
): JournalObject | undefined {
  const { kind, id } = parseObjectName(name);
  const time = parseIdTime(id);
  return kind === 'journal' && +time >= 0
    ? { id, type: id.split('-')[1]!, time, storedAt: modified, isHidden }
    : undefined;
}

export interface JournalEntries<Body> {
  readonly entries: JournalEntry<Body>[];
  /** The entries that are corrupt, forged or from a newer key epoch. Any of them may have been a real decision. */
  readonly rejected: (JournalObject & { readonly error: Error & { readonly code: string } })[];
}

/** Reads those of the listed entries that have one type, in the order of the listing. @throws StorageError */
export async function readJournalEntries<Body>(
  cluster: Cluster,
  type: JournalEntryType<Body>,
  objects: readonly JournalObject[],
): Promise<JournalEntries<Body>> {
  const results = await mapConcurrently(
    objects.filter((object) => object.type === type.name),
    READ_CONCURRENCY,
    async (object) => {
      try {
        return await readEntry(cluster, type, object, objects);
      } catch (error) {
        if (!isObjectError(error)) throw error;
        return { ...object, error };
      }
    },
  );
  return {
    entries: results.filter((result) => 'body' in result),
    rejected: results.filter((result) => 'error' in result),
  };
}

async function readEntry<Body>(
  cluster: Cluster,
  type: JournalEntryType<Body>,
  object: JournalObject,
  objects: readonly JournalObject[],
): Promise<JournalEntry<Body>> {
  const { store, ring } = cluster;
  const name = journalPrefix(cluster.id) + object.id;
  const context = { object: name };
  if (isPostdated(object))
    throw new KlosetStoreError('object.malformed', `${name} is dated later than it was stored.`, { context });
  let storedAt = object.storedAt;
  // An overwritten or hidden decision still applies, so older versions are always read.
  const onRecovered: typeof store.onRecovered = (recovered) => {
    storedAt = recovered.modified;
    store.onRecovered?.(recovered);
  };
  const { epoch, signer, actor, body, follows, ...envelope } = await readObject(
    { ...store, onRecovered },
    name,
    ENTRY_BYTES,
    (bytes) => {
      requireIntactJournalEntry(bytes, name);
      return decodeEntry(cluster, object.id.slice(0, -DIGEST_DIGITS - 1), bytes, name);
    },
  );
  if (arrivedAfterEpochEnd(ring, epoch, object.time, signer === 'writer' ? undefined : 0))
    throw new KlosetStoreError('key.ended', `${name} was written with a key whose epoch had ended.`, {
      context,
    });
  const parsed = type.schema.safeParse(body);
  if (!parsed.success)
    throw new KlosetStoreError('object.malformed', `${name} is not a valid ${type.name} entry.`, { context });
  // Such an entry is either a late copy, or was backdated with a stolen key. It stays readable, but has no authority.
  const isRetired =
    signer === 'keeper' && usedRetiredKey(ring, epoch, { statedAt: object.time, arrivedAt: storedAt }, 0);
  const predecessor = follows && objects.findLast(({ id }) => id > object.id && follows.includes(id));
  const order = predecessor === undefined ? object.id : `${predecessor.id} ${object.id}`;
  return {
    ...object,
    storedAt,
    order,
    epoch,
    signer: isRetired ? 'writer' : signer,
    actor,
    clusterName: envelope.cluster,
    body: parsed.data,
  };
}

/** A postdated entry is invalid, because it would override the decisions that are made until its time. */
export function isPostdated({ time, storedAt }: JournalObject): boolean {
  return +time > +storedAt + JOURNAL_TOLERANCE_MS;
}

/** Reads an entry's bytes without a key, if necessary from an older version. @throws `object.missing`, `object.rotten` */
export function readEncryptedJournalEntry(
  { store, id }: Pick<Cluster, 'store' | 'id'>,
  entryId: string,
): Promise<Buffer> {
  const name = journalPrefix(id) + entryId;
  return readObject(
    { ...store, onRecovered: store.onRecovered ?? (() => undefined) },
    name,
    ENTRY_BYTES,
    (bytes) => {
      requireIntactJournalEntry(bytes, name);
      return bytes;
    },
  );
}

/** Verifies an entry's bytes against its name. This needs no key. @throws `object.rotten` */
export function requireIntactJournalEntry(bytes: Uint8Array, name: string): void {
  if (isIntactJournalEntry(bytes, name)) return;
  throw new KlosetStoreError('object.rotten', `${name} is damaged: its SHA-256 does not match its name.`, {
    advice: REPAIR_ADVICE,
    context: { object: name },
  });
}

export function isIntactJournalEntry(bytes: Uint8Array, name: string): boolean {
  return name.endsWith(computeDigest(bytes));
}

function computeDigest(bytes: Uint8Array): string {
  return hash('sha256', bytes, 'hex').slice(0, DIGEST_DIGITS);
}
