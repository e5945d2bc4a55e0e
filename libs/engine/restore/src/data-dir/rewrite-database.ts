/* Changes a copy of etcd's database that does not come straight from the store. */
import { createHash } from 'node:crypto';
import { writeFileSync, createReadStream } from 'node:fs';
import { open, rename, rm, stat } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { BoltFile, BoltPlanner, BoltWriter, createCachedFileSource } from '@etcd-kloset/bbolt';
import { type PlainBucketRow } from '@etcd-kloset/kloset';
import { readMainRevision } from '@etcd-kloset/mvcc';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import {
  buildBumpedRow,
  computeBumpedRevision,
  isMetaBucket,
  withScheduledCompaction,
} from '../bump-revision.ts';
import { isKeyBucket } from '../file-layout.ts';

export async function withDatabase<Result>(
  file: string,
  read: (database: BoltFile) => Result,
): Promise<Result> {
  const handle = await open(file, 'r');
  try {
    return read(BoltFile.open(createCachedFileSource(handle.fd, (await handle.stat()).size)));
  } finally {
    await handle.close();
  }
}

/** The reader may reuse the memory of a row when it reads the next one. */
export function copyRows(rows: Iterable<PlainBucketRow>): PlainBucketRow[] {
  return Array.from(rows, ({ key, value }) => ({ key: Buffer.from(key), value: Buffer.from(value) }));
}

/**
 * Replaces a database file. The new file has no checksum at its end.
 *
 * @param editRows is called twice for each bucket, in name order, and must return the same rows both times
 */
export async function rewriteDatabase(
  file: string,
  editRows: (bucket: Uint8Array, rows: Iterable<PlainBucketRow>) => Iterable<PlainBucketRow>,
): Promise<void> {
  const plan = await withDatabase(file, (database) => {
    const planner = new BoltPlanner({ pageSize: database.meta.pageSize });
    for (const bucket of database.buckets()) {
      planner.startBucket(bucket.name, bucket.sequence);
      for (const { key, value } of editRows(bucket.name, bucket.rows()))
        planner.addRow(key.length, value.length);
    }
    return planner.finish();
  });
  const newFile = `${file}.new`;
  const output = await open(newFile, 'wx', 0o600);
  try {
    await withDatabase(file, (database) => {
      const writer = new BoltWriter(plan, (bytes) => writeFileSync(output.fd, bytes));
      for (const bucket of database.buckets()) {
        writer.startBucket(bucket.name);
        for (const { key, value } of editRows(bucket.name, bucket.rows())) writer.writeRow(key, value);
      }
      writer.finish();
    });
    await rename(newFile, file);
  } finally {
    await output.close();
    await rm(newFile, { force: true });
  }
}

/** Bumps the revision for a release of etcdutl or etcdctl that has no `--bump-revision`. */
export function bumpRevisionInDatabase(file: string, bumpRevision: number): Promise<void> {
  let lastRevision = 0;
  return rewriteDatabase(file, function* (bucket, rows) {
    if (isKeyBucket(bucket)) {
      for (const row of rows) {
        lastRevision = readMainRevision(row.key, 0);
        yield row;
      }
      yield buildBumpedRow(computeBumpedRevision(lastRevision, bumpRevision));
    } else if (isMetaBucket(bucket))
      yield* withScheduledCompaction(copyRows(rows), computeBumpedRevision(lastRevision, bumpRevision));
    else yield* rows;
  });
}

/** Verifies the SHA-256 at the end of a snapshot file, which etcdutl cannot do after a rewrite. */
export async function requireValidChecksum(file: string): Promise<void> {
  const checksumOffset = Math.max(1, (await stat(file)).size - 32);
  const hash = createHash('sha256');
  for await (const part of createReadStream(file, { end: checksumOffset - 1 })) hash.update(part as Buffer);
  if (hash.digest().equals(await buffer(createReadStream(file, { start: checksumOffset })))) return;
  throw new SnapshotOperationError('restore.not-equal', `${file} does not match its checksum`, {
    advice: 'Check the disk, and repeat the restore.',
  });
}
