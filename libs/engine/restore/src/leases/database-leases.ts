/* The leases in a member's database file. */
import { createEmptyFields, parseCanonicalKeyValue, readMainRevision } from '@etcd-kloset/mvcc';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { buildBumpedRow } from '../bump-revision.ts';
import { copyRows, rewriteDatabase, withDatabase } from '../data-dir/rewrite-database.ts';
import { isKeyBucket } from '../file-layout.ts';
import { isLeaseBucket } from '../lease-rows.ts';
import { LeaseExpiry } from './lease-expiry.ts';

/** @throws BoltError; SnapshotOperationError `restore.opaque` */
export function readDatabaseLeases(file: string, ageSeconds: number): Promise<LeaseExpiry> {
  return withDatabase(file, (database) => {
    const buckets = [...database.buckets()];
    const leaseRows = copyRows(buckets.find(({ name }) => isLeaseBucket(name))?.rows() ?? []);
    const expiry = new LeaseExpiry(leaseRows, ageSeconds);
    if (leaseRows.length === 0) return expiry;
    for (const { value } of buckets.find(({ name }) => isKeyBucket(name))?.rows() ?? []) {
      const { key, lease } = parseKeyAndLease(value);
      expiry.recordKeyLease(key, lease);
    }
    return expiry;
  });
}

/** Removes the expired leases and all rows of their keys from a copy of a database. Its revision stays the same. */
export async function endLeasesInDatabase(file: string, ageSeconds: number): Promise<void> {
  const expiry = await readDatabaseLeases(file, ageSeconds);
  const expiredKeys = new Set(Array.from(expiry.iterateExpiredKeys(), (key) => key.toString('latin1')));
  if (expiredKeys.size === 0) return;
  await rewriteDatabase(file, function* (bucket, rows) {
    if (!isKeyBucket(bucket)) {
      for (const row of rows) if (!isLeaseBucket(bucket) || !expiry.isLeaseRowExpired(row)) yield row;
      return;
    }
    let lastRevision = 0;
    let lastKeptRevision = 0;
    for (const row of rows) {
      lastRevision = readMainRevision(row.key, 0);
      if (expiredKeys.has(Buffer.from(parseKeyAndLease(row.value).key).toString('latin1'))) continue;
      lastKeptRevision = lastRevision;
      yield row;
    }
    if (lastKeptRevision < lastRevision) yield buildBumpedRow(lastRevision);
  });
}

function parseKeyAndLease(value: Uint8Array): { readonly key: Uint8Array; readonly lease: bigint } {
  const fields = createEmptyFields();
  // A revision bump leaves an empty row.
  if (value.length > 0 && !parseCanonicalKeyValue(value, 0, value.length, fields))
    throw new SnapshotOperationError('restore.opaque', 'some rows are not in the encoding that etcd writes');
  return { key: value.subarray(fields.keyStart, fields.keyEnd), lease: fields.lease };
}
