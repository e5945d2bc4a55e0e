import { type Probe } from '@etcd-kloset/errors';

/**
 * The interface of all storage backends. A storage holds named byte strings and does not interpret them.
 *
 * Every failure is a `StorageError`, except that an aborted request rejects with the signal's reason. Methods
 * may be called with any concurrency; each backend limits what it actually runs at once. Names are checked by
 * `assertObjectName` and prefixes by `assertPrefix`.
 */
export interface Storage {
  /** The canonical address, for messages. It never contains a password. */
  readonly url: string;

  readonly capabilities: StorageCapabilities;

  /** Set for a read-only view of the storage as it was at this time. See `viewAsOf`. */
  readonly asOf?: Date | undefined;

  /** Server properties detected during use. Only S3 has them. */
  readonly server?: StorageServer | undefined;

  /** Access to cold storage: S3 storage classes and Azure's archive tier. */
  readonly cold?: ColdObjects | undefined;

  /** Protection against deletion: S3 Object Lock and Azure immutability policies. */
  readonly lock?: ObjectLock | undefined;

  /** Access to overwritten and deleted objects on S3 and Azure with versioning. */
  readonly versions?: ObjectVersions | undefined;

  /** Access to the rules by which S3 and Azure delete or move objects of a certain age. */
  readonly lifecycle?: Lifecycle | undefined;

  /**
   * Stores an object unless the name is taken. It never overwrites.
   *
   * The put is atomic: no reader ever sees a partial object, whatever happens to the writer. The object is
   * durable when the promise resolves, even with `exists` (see `capabilities.durableFolders`). If several
   * writers race for a name, exactly one gets `created`. A put can be repeated after any failure; at worst it
   * finds its own earlier object and returns `exists`.
   *
   * @param parts the object's bytes in order. They are not modified, and must not change until the promise
   * settles.
   */
  put(
    name: string,
    parts: Uint8Array | readonly Uint8Array[],
    options?: RequestOptions,
  ): Promise<'created' | 'exists'>;

  /**
   * Reads an object, or exactly the bytes of `range`. The caller owns the returned buffer.
   *
   * Throws `storage.not-found`, `storage.bad-range` if the range is not entirely inside the object, or
   * `storage.too-large` if the result would exceed `maxBytes`.
   */
  get(name: string, range?: ByteRange, options?: GetOptions): Promise<Buffer>;

  /** Returns an object's metadata, or undefined if it does not exist. */
  stat(name: string, options?: RequestOptions): Promise<ObjectInfo | undefined>;

  /**
   * Lists the objects under `prefix`, which is empty or ends with `/`, in byte order of their names. Objects
   * added or deleted during the listing may or may not appear. Partly written objects never do.
   */
  list(prefix: string, options?: ListOptions): AsyncIterable<ObjectInfo>;

  /**
   * Lists the names of the folders directly under `prefix` in byte order, without reading their contents. An
   * empty folder may or may not appear.
   */
  folders(prefix: string, options?: RequestOptions): Promise<string[]>;

  /** Deletes an object durably. Deleting a missing object succeeds. */
  delete(name: string, options?: OnlyVersionOptions): Promise<void>;

  /** Removes the folder of a prefix if it is empty. Only file systems keep empty folders. */
  readonly removeEmptyFolder?: ((prefix: string, options?: RequestOptions) => Promise<void>) | undefined;

  /** Returns the time on the store's clock, to detect clock skew. It may need write permission. */
  now(): Promise<Date>;

  /** Waits for running operations and closes the connections. Later calls fail. */
  close(): Promise<void>;
}

/** The guarantees that a backend gives. The conformance suite tests each one that it claims. */
export interface StorageCapabilities {
  /** Acknowledged objects survive a power failure. False if folders cannot be flushed (SFTP, some mounts). */
  readonly durableFolders: boolean;
  /** `put` never overwrites, even in a race. False if the server has no conditional put. */
  readonly exclusivePut: boolean;
  /** Objects are stored read-only (mode 0444) to guard against accidents. */
  readonly readOnlyObjects: boolean;
}

export interface StorageServer {
  /** Where requests go, such as `https://s3.example.com:9000`. Undefined before the first request. */
  readonly endpoint: string | undefined;
  /** True if the endpoint comes from the environment or a profile instead of the address. */
  readonly isOverridden: boolean;
  /** The checksum with which the server verifies uploads. Undefined until detected. */
  readonly comparesBy: 'sha-256' | 'md5' | undefined;
}

export interface ObjectInfo {
  readonly name: string;
  /** In bytes. */
  readonly size: number;
  /** When the object was written, according to the store's clock. */
  readonly modified: Date;
  /**
   * The server's name for the storage class. Undefined for the default class, or if the backend has no
   * classes.
   */
  readonly storageClass?: string | undefined;
}

/**
 * Access to objects in cold storage classes. They must be retrieved ("thawed") before they can be read, which
 * creates a readable copy for some days.
 */
export interface ColdObjects {
  /** The storage class for new chunks, or undefined for the default class. */
  readonly chunkClass: string | undefined;
  /**
   * True if retrieval moves objects to a readable class permanently, so `days` is ignored. Default: false.
   */
  readonly staysThawed?: boolean | undefined;
  /** Whether objects in this class can always be read without retrieval. */
  isAlwaysReadableClass(storageClass: string | undefined): boolean;
  /**
   * Returns whether an object is currently readable or in cold storage, or undefined if it does not exist.
   */
  getRetrievalState(name: string, options?: VersionOptions): Promise<Warmth | undefined>;
  /**
   * Requests a readable copy. Repeating the request is safe: it reports a retrieval in progress, or extends
   * the lifetime of an existing copy.
   *
   * @throws StorageError `storage.denied`; `storage.no-such-tier` if the class does not support the tier;
   * `storage.throttled` if the tier currently has no capacity
   */
  thaw(
    name: string,
    parameters: ThawParameters,
    options?: VersionOptions,
  ): Promise<'asked' | 'under-way' | 'readable'>;
}

export type ThawTier = 'expedited' | 'standard' | 'bulk';

export interface ThawParameters {
  readonly tier: ThawTier;
  /** How many days the readable copy is kept. */
  readonly days: number;
}

/**
 * `hot` needs no retrieval, `frozen` does, `thawing` is being retrieved, and `thawed` is readable until its
 * copy expires.
 */
export type Warmth =
  | { readonly state: 'hot' | 'frozen' | 'thawing'; readonly storageClass: string | undefined }
  | { readonly state: 'thawed'; readonly storageClass: string | undefined; readonly until: Date | undefined };

/** Object locks, which the server enforces against all clients, including this one. */
export interface ObjectLock {
  /**
   * The lock that the store address sets on each new object, or undefined to rely on the bucket's default.
   */
  readonly requestedTerms: LockTerms | undefined;
  /** Locks the following new objects with these terms instead. */
  requestTerms(terms: LockTerms): void;
  /**
   * Reads the bucket's lock configuration and tests it: a briefly locked test object must be impossible to
   * delete.
   */
  verifyEnforcement(options?: RequestOptions): Promise<LockReport>;
  /** Returns the current lock of an object, or undefined if it is unlocked or does not exist. */
  getLock(name: string, options?: RequestOptions): Promise<LockState | undefined>;
  /**
   * Extends an object's lock, and never shortens it. This needs permission to set retention, which writers
   * may lack.
   */
  extend(name: string, until: Date, options?: ExtendLockOptions): Promise<void>;
}

interface ExtendLockOptions extends OnlyVersionOptions {
  /** The mode to use if the store's address names none. Default: `governance`. */
  readonly defaultMode?: LockTerms['mode'] | undefined;
}

export interface LockTerms {
  readonly mode: 'governance' | 'compliance';
  readonly days: number;
}

export interface LockState {
  /** `unknown` is a kind of lock that this version does not recognise. */
  readonly mode: 'governance' | 'compliance' | 'legal-hold' | 'event-hold' | 'unknown';
  /**
   * When the lock expires, or undefined for a hold. After an event hold is released, the server keeps the
   * object for a further period.
   */
  readonly until: Date | undefined;
}

export interface LockReport {
  /** Whether the bucket has Object Lock enabled. */
  readonly enabled: Probe;
  /** The bucket's default retention for new objects. */
  readonly byDefault: LockTerms | undefined;
  readonly versioned: Probe;
  /**
   * Whether the lock prevented a deletion. Undefined if the test was inconclusive, and `reason` then says
   * why.
   */
  readonly enforced: boolean | undefined;
  readonly reason: string | undefined;
}

/** Access to overwritten and deleted objects that the server still keeps. */
export interface ObjectVersions {
  /** Lists all versions of an object, newest first, without delete markers. */
  list(name: string, options?: RequestOptions): Promise<readonly ObjectVersion[]>;
  /** Reads one version, like {@link Storage.get}. */
  get(
    name: string,
    version: string,
    options?: GetOptions & { readonly range?: ByteRange | undefined },
  ): Promise<Buffer>;
  /**
   * Lists the deleted objects under `prefix` that still have an older version, in byte order, with the
   * metadata of that newest version. `Storage.delete` leaves no versions, so these were deleted by another
   * client. Absent if the backend cannot list them.
   */
  readonly removed?:
    ((prefix: string, options?: DeletedListOptions) => Promise<readonly ObjectInfo[]>) | undefined;
  /**
   * Lists the versions and deletions of the objects whose names begin with `prefix`, in byte order. The prefix need not
   * end with `/`. The result is undefined if the server cannot list versions.
   *
   * @throws StorageError `storage.denied` if the credentials may not list versions
   */
  readonly history?:
    ((prefix: string, options?: HistoryOptions) => Promise<readonly ObjectHistory[] | undefined>) | undefined;
  /** Stores a new current version of an object, even if the name is taken. Use it only to undo an overwrite. */
  readonly putOver?:
    ((name: string, bytes: Uint8Array, options?: RequestOptions) => Promise<void>) | undefined;
}

export interface HistoryOptions extends ListOptions {
  /** Selects the objects to return, so that a long listing needs little memory. Default: all. */
  readonly filter?: ((history: ObjectHistory) => boolean) | undefined;
  /** Ends the listing after about this many versions, but not before it has an object to return. */
  readonly limit?: number | undefined;
}

export interface ObjectHistory {
  readonly name: string;
  /** Newest first. If none of them is current, the object is hidden. */
  readonly versions: readonly ListedVersion[];
  /** The times of the delete markers, newest first. Azure does not record them. */
  readonly deletions: readonly Date[];
}

export interface ListedVersion extends ObjectVersion, Pick<ObjectInfo, 'storageClass'> {
  /** Versions with the same tag have the same bytes. Versions with different tags may have them too. */
  readonly contentTag?: string | undefined;
}

interface DeletedListOptions extends RequestOptions {
  /** Throws `storage.denied` if the credentials may not list versions. Default: the list is then empty. */
  readonly failIfDenied?: boolean | undefined;
  /** The storage may leave out the names up to this one. */
  readonly after?: string | undefined;
}

export interface ObjectVersion {
  readonly version: string;
  /** In bytes. */
  readonly size: number;
  readonly modified: Date;
  /** Whether a plain read returns this version. False for all versions of a deleted object. */
  readonly isCurrent: boolean;
}

/** Access to the lifecycle rules by which the server deletes or moves objects automatically. */
export interface Lifecycle {
  /**
   * Returns the enabled rules that apply to this storage. Returns undefined if the credentials may not read
   * them, and on Azure, where only the management API has them.
   */
  readRules(options?: RequestOptions): Promise<readonly LifecycleRule[] | undefined>;
}

/** One action of a lifecycle rule. Actions on older versions are omitted. */
export interface LifecycleRule {
  /** The rule's name on the server. Several actions can share it. */
  readonly id: string;
  /** The action applies to objects with this name prefix and a size from `minBytes` to `maxBytes`. */
  readonly prefix: string;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly does: 'delete' | 'move';
  /** The target class of a move. */
  readonly storageClass?: string | undefined;
  /** Set if the target class archives objects depending on a bucket setting that could not be read. */
  readonly mayFreeze?: true;
  /** The object age in days at which the action applies, or 0 if the rule uses a fixed date. */
  readonly afterDays: number;
}

/** A range of bytes in an object. The length may be zero. */
export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

export interface RequestOptions {
  /** Aborting makes the request reject with the signal's reason as soon as it can stop safely. */
  readonly signal?: AbortSignal | undefined;
}

interface VersionOptions extends RequestOptions {
  /** A version id from {@link ObjectVersions.list}. Default: the current version. */
  readonly version?: string | undefined;
}

interface OnlyVersionOptions extends RequestOptions {
  /** The id of the object's only version, if the caller has just listed it. On S3, this saves a listing. */
  readonly onlyVersion?: string | undefined;
}

export interface ListOptions extends RequestOptions {
  /** Lists only names that sort after this one. Skipping the earlier ones costs almost nothing. */
  readonly after?: string | undefined;
}

export interface GetOptions extends RequestOptions {
  /** Rejects reads larger than this, so that a hostile store cannot exhaust memory. Default: no limit. */
  readonly maxBytes?: number | undefined;
}

export interface OpenOptions {
  /** Creates a missing folder, and tests that a new location can hold a store, as `init` does. Default: false. */
  readonly create?: boolean | undefined;
  /**
   * Provides S3 credentials. It is called before the first request, shortly before `expiration`, and when the
   * server rejects them.
   * Default: the environment, a profile or the machine's role. Other backends configure credentials in their
   * address.
   */
  readonly s3Credentials?: (() => Promise<S3Credentials>) | undefined;
}

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  /** When the credentials expire. */
  readonly expiration?: Date;
}
