/* Reads etcd's users and its authentication setting from a snapshot, a snapshot file or a live cluster. */
import { open } from 'node:fs/promises';
import { BoltFile, createCachedFileSource } from '@etcd-kloset/bbolt';
import {
  type AuthUser,
  connectEtcd,
  decodeAuthUser,
  type EtcdConnection,
  EtcdError,
} from '@etcd-kloset/etcd';
import { type PlainBucket, type PlainBucketRow } from '@etcd-kloset/kloset';
import { type OpenedSnapshot, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { decodeUtf8, readNonKeyBuckets } from '../data-dir/read-members-and-alarms.ts';

export const AUTH_BUCKETS: readonly string[] = ['auth', 'authUsers', 'authRoles'];

type AuthRows = ReadonlyMap<string, readonly PlainBucketRow[]>;

export interface AuthState {
  readonly enabled: boolean;
  /** The authentication revision, which etcd increases whenever a user, a role or a password changes. */
  readonly revision: number;
  readonly users: readonly AuthUser[];
}

export type LiveAuthState =
  | { readonly status: 'enabled' | 'disabled'; readonly revision: number; readonly users: readonly string[] }
  /** etcd rejects the credentials, which it does only while authentication is enabled. */
  | { readonly status: 'enabled'; readonly revision?: undefined; readonly error: EtcdError }
  /** etcd is down, has no quorum, or cannot be asked. */
  | { readonly status: 'unknown'; readonly revision?: undefined; readonly error?: EtcdError };

/** Reads the authentication state of a snapshot, which requires the owner key. Returns undefined for an opaque snapshot. */
export async function readAuthState(snapshot: OpenedSnapshot): Promise<AuthState | undefined> {
  return snapshot.summary.encoding === 'opaque' ? undefined : parseAuthState(await readAuthRows(snapshot));
}

export async function readFileAuthState(file: string): Promise<AuthState> {
  await using handle = await open(file);
  const rowsByAuthBucket = new Map<string, PlainBucketRow[]>();
  for (const bucket of BoltFile.open(
    createCachedFileSource(handle.fd, (await handle.stat()).size),
  ).buckets()) {
    const name = decodeUtf8(bucket.name);
    if (!AUTH_BUCKETS.includes(name)) continue;
    rowsByAuthBucket.set(
      name,
      Array.from(bucket.rows(), ({ key, value }) => ({ key: Buffer.from(key), value: Buffer.from(value) })),
    );
  }
  return parseAuthState(rowsByAuthBucket);
}

export async function readLiveAuthState(connection: EtcdConnection): Promise<LiveAuthState> {
  try {
    const client = await connectEtcd(connection);
    const { enabled, ...otherFields } = await client.authStatus().finally(() => client.close());
    return { ...otherFields, status: enabled ? 'enabled' : 'disabled' };
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return isAuthOrPermissionError(error) ? { status: 'enabled', error } : { status: 'unknown', error };
  }
}

/** Whether etcd has refused a user's password or permissions. */
export function isAuthOrPermissionError({ code, context, failures }: EtcdError): boolean {
  if (code === 'etcd.auth')
    return context['reason'] === 'wrong-password' || context['reason'] === 'user-missing';
  return code === 'etcd.permission-denied' || failures.some(isAuthOrPermissionError);
}

/** Whether a database has the users, roles and passwords that the live cluster enforces now. */
export function matchesLiveAuthRevision(storedState: AuthState | undefined, live: LiveAuthState): boolean {
  return storedState?.enabled === true && storedState.revision === live.revision;
}

/**
 * Returns a snapshot that restores with the users, roles and authentication setting of another snapshot.
 *
 * @param source undefined restores no users, and leaves authentication off
 * @throws SnapshotOperationError `restore.opaque`
 */
export async function withAuthFromSnapshot(
  snapshot: OpenedSnapshot,
  source: OpenedSnapshot | undefined,
): Promise<OpenedSnapshot> {
  const opaqueSnapshot = [snapshot, source].find((each) => each?.summary.encoding === 'opaque');
  if (opaqueSnapshot !== undefined) {
    throw new SnapshotOperationError(
      'restore.opaque',
      `the users cannot be replaced, because snapshot ${opaqueSnapshot.summary.id} was stored without decoding`,
      { advice: 'Restore the snapshot with its own users.' },
    );
  }
  return { ...snapshot, authRows: source === undefined ? new Map() : await readAuthRows(source) };
}

/** Names the users, the roles and the setting in which two snapshots differ. Without `other`, it names all of them. */
export async function listAuthDifferences(
  snapshot: OpenedSnapshot,
  other: OpenedSnapshot | undefined,
): Promise<string[]> {
  const rows = await readAuthRows(snapshot);
  const otherRows: AuthRows = other === undefined ? new Map() : await readAuthRows(other);
  const listDifferingNames = (bucket: string, noun: string): string[] =>
    [
      ...Map.groupBy([...(rows.get(bucket) ?? []), ...(otherRows.get(bucket) ?? [])], ({ key }) =>
        decodeUtf8(key),
      ),
    ]
      .filter(
        ([, [first, second]]) => second === undefined || Buffer.compare(first!.value, second.value) !== 0,
      )
      .map(([name]) => `${noun} ${JSON.stringify(name.slice(0, 100))}`);
  const { enabled } = parseAuthState(rows);
  const differences = [
    ...(enabled === parseAuthState(otherRows).enabled
      ? []
      : [`authentication (turned ${enabled ? 'on' : 'off'})`]),
    ...listDifferingNames('authUsers', 'user'),
    ...listDifferingNames('authRoles', 'role'),
  ];
  const omittedCount = differences.length - MAX_DIFFERENCES_NAMED;
  return omittedCount > 0
    ? [...differences.slice(0, MAX_DIFFERENCES_NAMED), `and ${omittedCount} more`]
    : differences;
}

/** A RestoreRun keeps the warnings of its plan in its status, whose size is limited. */
const MAX_DIFFERENCES_NAMED = 50;

async function readAuthRows(snapshot: OpenedSnapshot): Promise<AuthRows> {
  return selectAuthRows(await readNonKeyBuckets(snapshot));
}

/** Reads from a database's buckets what etcd reports as its authentication status. */
export function findAuthSetting(buckets: readonly PlainBucket[]): Pick<AuthState, 'enabled' | 'revision'> {
  const { enabled, revision } = parseAuthState(selectAuthRows(buckets).set('authUsers', []));
  return { enabled, revision };
}

function selectAuthRows(buckets: readonly PlainBucket[]): Map<string, PlainBucket['rows']> {
  const bucketNameAndRowsPairs = buckets.map(({ name, rows }) => [decodeUtf8(name), rows] as const);
  return new Map(bucketNameAndRowsPairs.filter(([name]) => AUTH_BUCKETS.includes(name)));
}

/** The keys and encodings are those of etcd's server/storage/schema/auth.go. */
function parseAuthState(rows: AuthRows): AuthState {
  const findAuthValue = (name: string): Uint8Array | undefined =>
    rows.get('auth')?.find(({ key }) => decodeUtf8(key) === name)?.value;
  const encodedAuthRevision = findAuthValue('authRevision');
  return {
    enabled: findAuthValue('authEnabled')?.[0] === 1,
    revision:
      encodedAuthRevision?.length === 8 ? Number(Buffer.from(encodedAuthRevision).readBigUInt64BE()) : 0,
    users: (rows.get('authUsers') ?? []).map(({ value }) => decodeAuthUser(value)),
  };
}
